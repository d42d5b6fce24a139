//! Counts in sentences.

/// `2 keys, 1 schedule and 3 queues with settings`, without those of which there are none. None when that leaves nothing.
pub(crate) fn counted(parts: &[(u64, &str)]) -> Option<String> {
    let parts = parts.iter().filter(|(count, _)| *count > 0);
    let parts: Vec<String> = parts.map(|(count, what)| plural(*count, what)).collect();
    Some(match parts.split_last()? {
        (last, []) => last.clone(),
        (last, others) => format!("{} and {last}", others.join(", ")),
    })
}

fn plural(count: u64, what: &str) -> String {
    match (count, what.split_once(" with ")) {
        (1, _) => format!("1 {what}"),
        (_, Some((thing, more))) => format!("{count} {thing}s with {more}"),
        (_, None) => format!("{count} {what}s"),
    }
}
