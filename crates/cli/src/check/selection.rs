//! Applies `--queue`, `--exclude` and `--ignore`.

use onceover_args::check::CheckOptions;
use onceover_backend::{Queue, QueueIdentity, QueueName, QueueSystem};
use onceover_views::rows::finding::Code;

/// Returns the only queue to check, if that can be read without listing the others.
pub fn single_queue(options: &CheckOptions) -> Option<&str> {
    match &options.queues[..] {
        [name] if !name.contains('*') => Some(name),
        _ => None,
    }
}

pub fn is_selected(options: &CheckOptions, queue: &QueueName) -> bool {
    let is_any = |patterns: &[String]| patterns.iter().any(|pattern| matches(pattern, queue));
    (options.queues.is_empty() || single_queue(options).is_some() || is_any(&options.queues))
        && !is_any(&options.excluded)
}

pub fn is_ignored(options: &CheckOptions, code: Code, queue: &Queue) -> bool {
    // Without a list of workers, their absence shows in these codes.
    let may_lack_workers = queue.workers.is_none() && matches!(code, Code::NotMoving | Code::Unknown);
    let covers = |ignored: Code| {
        ignored == code
            || (ignored == Code::NoWorkers && may_lack_workers)
            || (ignored == Code::StuckJobId && code == Code::UnverifiedJobId)
    };
    options.ignored.iter().any(|(ignored, pattern)| {
        covers(*ignored) && pattern.as_ref().is_none_or(|pattern| matches(pattern, &queue.name))
    })
}

/// Compares a pattern with the queue's name, both with and without its prefix.
pub fn matches(pattern: &str, queue: &QueueName) -> bool {
    let unlabeled = QueueIdentity::parse(&queue.name).name;
    QueueSystem::selects(pattern, &queue.name)
        || [&queue.to_string(), &unlabeled.to_string(), &unlabeled.name].iter().any(|name| matches_text(pattern, name))
}

/// `*` stands for any text.
fn matches_text(pattern: &str, text: &str) -> bool {
    let Some((start, last)) = pattern.rsplit_once('*') else { return pattern == text };
    let mut parts = start.split('*');
    let mut rest = text.strip_prefix(parts.next().unwrap_or_default());
    for part in parts {
        rest = rest.and_then(|rest| Some(&rest[rest.find(part)? + part.len()..]));
    }
    rest.is_some_and(|rest| rest.ends_with(last))
}
