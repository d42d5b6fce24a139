//! Formats counts for reports.

/// Joins the nonzero counts, as in `2 keys, 1 schedule and 3 queues with settings`. Returns `None` if all are zero.
pub(crate) fn counted(counts: &[(u64, &str)]) -> Option<String> {
    let counts = counts.iter().filter(|(count, _)| *count > 0);
    let text = onceover_backend::join_list(counts.map(|(count, noun)| plural(*count, noun)), "and");
    (!text.is_empty()).then_some(text)
}

fn plural(count: u64, noun: &str) -> String {
    match (count, noun.split_once(" with ")) {
        (1, _) => format!("1 {noun}"),
        (_, Some((head, rest))) => format!("{count} {head}s with {rest}"),
        (_, None) => format!("{count} {noun}s"),
    }
}
