//! Prints the occurrences of cron patterns, for comparison with other programs. Each input line has a pattern, a time zone, and a start
//! and an end in seconds, separated by tabs. Each output line lists the occurrences after the start, up to and including the end.

use onceover_engine::time::Timestamp;
use onceover_engine::time::calendar::{Pattern, Zones};
use std::error::Error;
use std::fmt::Write as _;
use std::io::{BufRead as _, Write as _};

fn main() -> Result<(), Box<dyn Error>> {
    let (mut out, zones) = (std::io::stdout().lock(), Zones::default());
    for line in std::io::stdin().lock().lines() {
        let line = line?;
        let fields: Vec<&str> = line.split('\t').collect();
        let [text, zone, from, to] = fields[..] else { return Err(format!("not four fields: {line}").into()) };
        let pattern = Pattern::parse(text, Some(zone)).map_err(|reason| format!("{text}: {reason}"))?;
        let (from, to): (i64, i64) = (from.parse()?, to.parse()?);
        let mut found = String::new();
        let mut at = Timestamp(from * 1_000);
        while let Some(next) = pattern.next(at, &zones).filter(|next| next.0 <= to * 1_000) {
            write!(found, "{} ", next.0 / 1_000)?;
            at = next;
        }
        writeln!(out, "{}", found.trim_end())?;
    }
    Ok(())
}
