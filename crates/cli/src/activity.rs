//! `onceoverd activity`: lists the changes that were made through Onceover.

use crate::adds::table_time;
use crate::{FAILURE, note};
use onceover_actions::saved::text::released_keys;
use onceover_activity::{ActivityLog, Entry, Location, Outcome, Source};
use onceover_args::activity::ActivityOptions;
use onceover_backend::{QueueName, QueueSystem};
use onceover_connect::{ServerUrl, broker_address};
use onceover_terminal::{self as terminal, Style, Text};
use onceover_views::text::plan::joined;
use onceover_views::text::shell;

/// Prints the newest entries, and returns the exit code.
#[must_use]
pub fn list(options: &ActivityOptions) -> u8 {
    let log = ActivityLog::open(&options.location, options.database.as_deref(), Source::Cli);
    let entries = match log.entries() {
        Ok(entries) => entries,
        Err(message) => {
            terminal::error("onceoverd", &message);
            return FAILURE;
        }
    };
    let mut matching = entries.iter().filter(|entry| is_match(options, entry));
    let shown: Vec<&Entry> = matching.by_ref().take(options.limit).collect();
    if shown.is_empty() {
        let is_homeless = options.location == Location::UserFolder(None) && options.database.is_none();
        let empty = if is_homeless { "This user has no home folder. Pass --data." } else { "No changes were found." };
        note(log.notice().unwrap_or_else(|| empty.to_owned()));
    } else if options.json {
        shown.iter().for_each(terminal::print_json);
    } else {
        terminal::print_table(["TIME", "SOURCE", "SERVER", "OUTCOME", "CHANGE"], shown.into_iter().map(cells));
    }
    if matching.next().is_some() {
        note(format!("Showing the newest {}. Use --limit to list more.", options.limit));
    }
    0
}

fn is_match(options: &ActivityOptions, entry: &Entry) -> bool {
    let is_on =
        |server: &ServerUrl| ServerUrl::parse(&entry.server.address).is_ok_and(|url| url.is_same_server(server));
    options.queue.as_ref().is_none_or(|queue| is_in_queue(entry, queue)) && options.server.as_ref().is_none_or(is_on)
}

/// Compares queue names as other commands do: on Redis, a name without a prefix stands for that name under any prefix. On an Onceover
/// broker, a name without a library stands for that name in every library.
fn is_in_queue(entry: &Entry, wanted: &str) -> bool {
    let Some(queue) = entry.queue.as_deref() else { return false };
    let is_redis = || ServerUrl::parse(&entry.server.address).is_ok_and(|url| matches!(broker_address(&url), Ok(None)));
    let has_default_prefix = || wanted.split_once(':') == Some((QueueName::DEFAULT_PREFIX, queue));
    let has_same_name = || queue.strip_suffix(wanted).is_some_and(|prefix| prefix.ends_with(':'));
    queue == wanted || QueueSystem::selects(wanted, queue) || ((has_default_prefix() || has_same_name()) && is_redis())
}

fn cells(entry: &Entry) -> [Text; 5] {
    let style = match entry.outcome {
        Outcome::Done => Style::Plain,
        Outcome::Failed => Style::Bad,
        Outcome::Partial | Outcome::ReadOnly | Outcome::Unconfirmed => Style::Warning,
    };
    let detail = joined([entry.detail.clone(), released_keys(entry), saved_jobs_hint(entry)].into_iter().flatten());
    let detail = detail.map(|detail| format!(". {detail}")).unwrap_or_default();
    [
        table_time(entry.at).into(),
        entry.source.label().into(),
        entry
            .server
            .database
            .as_ref()
            .map_or_else(|| entry.server.address.clone(), |file| format!("local:{file}"))
            .into(),
        Text::styled(style, entry.outcome.label()),
        format!("{}{detail}", entry.summary).into(),
    ]
}

fn saved_jobs_hint(entry: &Entry) -> Option<String> {
    let address = &entry.server.address;
    let server = if address.starts_with("local:") { &[][..] } else { std::slice::from_ref(address) };
    let command = shell::flags_only("jobs", server, &[("change", entry.change.as_deref()?)])?;
    let port = if server.is_empty() { " (add --port unless that broker uses the default port)" } else { "" };
    Some(format!("To list the jobs that it deleted{port}: {command} --removed"))
}
