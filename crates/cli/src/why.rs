//! `onceoverd why`: says what an add with a key or job ID would do now, why, and how to fix that.

use crate::adds::time;
use onceover_actions::queue_name;
use onceover_actions::why::{Answer, ask, to_json};
use onceover_args::client::WhyOptions;
use onceover_backend::{Backend, Error, ErrorKind, QueueName, QueueSystem, System};
use onceover_connect::{AllQueues, ServerUrl};
use onceover_terminal::{self as terminal, Style, Text};
use onceover_views::api::view::{Diagnosis, Fix, FixAction, RecentAdd, Why};
use onceover_views::text::diagnosis::add_doubts;

/// Answers for each queue with this name, starting with those that are blocked.
pub async fn ask_all(server: &AllQueues, address: &ServerUrl, queue: &str, text: &str) -> Result<Vec<Answer>, Error> {
    let mut error = match ask_listed(server, address, queue, text).await {
        Err(error) if error.kind == ErrorKind::InvalidInput && server.system() == System::Onceover => error,
        answers => return answers,
    };
    // The queue was not found either way, so a failed read only shortens the message.
    let other_data = server.other_data().await.unwrap_or_default();
    // A key can outlive its BullMQ queue, whose name the broker then no longer knows.
    if (other_data.is_some() || !server.redis_queues(None).is_empty())
        && let Ok(answers) =
            ask_listed(server, address, &QueueSystem::BullMq { database: 0 }.local_id(queue.into()), text).await
    {
        return Ok(answers);
    }
    if let Some(other) = other_data.filter(|other| !error.message.contains(other)) {
        error.message += &format!(" {other}");
    }
    Err(error)
}

async fn ask_listed(server: &AllQueues, address: &ServerUrl, queue: &str, text: &str) -> Result<Vec<Answer>, Error> {
    let queues = server.for_read(queue).await?;
    let hidden = server.hidden_note(Some(queue));
    let mut answers = Vec::new();
    if !server.redis_queues(None).is_empty() && QueueSystem::split_typed(queue).0.is_none() {
        // Only the whole server can suggest a queue of the other library.
        queue_name::check(server, queue).await?;
    }
    let logged = server.logged_job_ids(queue).await?;
    for named in queues {
        let answer = ask(&named.backend, Some(address), &named.queue, text, &logged).await;
        let mut answer = answer.map_err(|error| match &hidden {
            Some(hidden) => Error::new(error.kind, format!("{error} {hidden}")),
            None => error,
        })?;
        add_doubts(&mut answer.why.diagnosis, hidden.as_slice());
        answers.push(answer);
    }
    answers.sort_by_key(|answer| !answer.why.diagnosis.blocked);
    Ok(answers)
}

pub async fn run(server: &AllQueues, address: &ServerUrl, options: &WhyOptions) -> Result<u8, Error> {
    let answers = ask_all(server, address, &options.queue, &options.key).await?;
    let answers: Vec<Why> = answers.into_iter().map(|answer| answer.why).collect();
    if options.json {
        match &answers[..] {
            // This keeps the order of the fields.
            [why] if server.redis_queues(Some(&options.queue)).is_empty() => terminal::print_json(why),
            _ => terminal::print_json(&to_json(&answers)),
        }
        return Ok(0);
    }
    for (index, why) in answers.iter().enumerate() {
        if answers.len() > 1 {
            let queue = QueueName { prefix: why.prefix.clone(), name: why.queue.clone() };
            terminal::print(Text::styled(Style::Strong, format!("{}Queue {queue}", if index > 0 { "\n" } else { "" })));
        }
        for (style, line) in lines(why, recent_lines(why.recent_adds.as_deref().unwrap_or_default())) {
            terminal::print(Text::styled(style, line));
        }
    }
    if answers.iter().any(has_command) {
        crate::print_secret_note(address);
    }
    Ok(0)
}

/// Formats recent adds, newest first. Consecutive adds with the same explanation share one line.
fn recent_lines(adds: &[RecentAdd]) -> Vec<String> {
    let mut lines = Vec::new();
    for same in adds.chunk_by(|newer, older| newer.why == older.why) {
        let repeats = match same {
            [_, .., oldest] => format!(" ({} times since {})", same.len(), time(oldest.at)),
            _ => String::new(),
        };
        lines.push(format!("{}  {}{repeats}", time(same[0].at), same[0].why));
    }
    lines
}

fn has_command(why: &Why) -> bool {
    why.also.iter().chain([&why.diagnosis]).flat_map(|diagnosis| &diagnosis.fixes).any(|fix| fix.command.is_some())
}

/// Formats an answer for people. `adds` has one line for each of its recent adds.
pub fn lines(why: &Why, adds: Vec<String>) -> Vec<(Style, String)> {
    let mut lines = diagnosis_lines(&why.diagnosis);
    if let Some(other) = &why.also {
        lines.push((Style::Strong, "\nThe same text is in use both as a key and as a job ID.\n".to_owned()));
        lines.extend(diagnosis_lines(other));
    }
    if let Some(late) = &why.late_duplicates {
        lines.extend([(Style::Strong, "\nLate duplicates:".to_owned()), (Style::Plain, format!("  {late}"))]);
    }
    lines.push((Style::Plain, String::new()));
    match &why.recent_adds {
        Some(found) if found.is_empty() && why.recent_adds_note.is_some() => {
            lines.push((Style::Plain, "No add with this key or job ID is known.".to_owned()))
        }
        Some(found) if found.is_empty() => {
            lines.push((Style::Plain, "No recent add is known to have had this key or job ID.".to_owned()))
        }
        Some(_) => lines.push((Style::Strong, "Recent adds, newest first:".to_owned())),
        None => {}
    }
    lines.extend(adds.into_iter().map(|add| (Style::Plain, format!("  {add}"))));
    lines.extend(why.recent_adds_note.clone().map(|note| (Style::Dim, note)));
    lines
}

fn diagnosis_lines(diagnosis: &Diagnosis) -> Vec<(Style, String)> {
    let style = match (diagnosis.stuck, diagnosis.blocked) {
        (true, _) => Style::Bad,
        (false, true) => Style::Warning,
        (false, false) if diagnosis.certain => Style::Good,
        (false, false) => Style::Warning,
    };
    let mut lines = vec![(style, diagnosis.title.clone()), (Style::Plain, diagnosis.explanation.clone())];
    for fix in &diagnosis.fixes {
        lines.push((Style::Strong, format!("\n{}", heading(fix))));
        lines.push((Style::Plain, format!("  {}", fix.effect)));
        lines.push(match &fix.command {
            Some(command) => (Style::Accent, format!("  {command}")),
            None => (Style::Dim, "  The key or ID cannot be passed on a command line. Use the app instead.".to_owned()),
        });
    }
    for (index, change) in diagnosis.prevention.iter().enumerate() {
        lines.push((Style::Strong, if index == 0 { "\nTo prevent this:" } else { "Or:" }.to_owned()));
        lines.push((Style::Plain, format!("  {}", change.text)));
        lines.push((Style::Accent, format!("  {}", change.code)));
    }
    lines
}

fn heading(fix: &Fix) -> &'static str {
    match fix.action {
        FixAction::Release => "To release the key:",
        FixAction::Remove => "To remove the job:",
        FixAction::Retry => "To retry the job:",
        FixAction::RetryChild => "To retry the failed child:",
    }
}
