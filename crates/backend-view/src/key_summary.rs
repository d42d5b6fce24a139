//! What the Keys screen of a connection shows above its list.

use crate::cache::Cache;
use onceover_backend::{Key, KeyKind, Verdict};
use onceover_engine::time::Millis;
use onceover_views::api::view::{KeyScan, StuckKeys};
use onceover_views::text::key::stuck_rows;
use onceover_views::text::words::{count, plural, recent_period};

/// Summarizes the stuck keys, if there are any.
pub fn stuck(cache: &Cache) -> Option<StuckKeys> {
    let stuck = cache.flagged_keys(Key::is_stuck);
    let (mut keys, mut deduplicated, mut since) = (cache.limits.excess.stuck as u64, 0, i64::MAX);
    let (mut job_ids, mut releasable, mut can_expire) = (0, 0, false);
    for key in stuck {
        let stats = cache.stats_of(key);
        job_ids += u64::from(key.kind == KeyKind::JobId);
        releasable += u64::from(key.verdict() == Verdict::Stray);
        can_expire |= key.ttl_ms.is_some();
        (keys, deduplicated) = (keys + 1, deduplicated + stats.deduplicated);
        if stats.deduplicated > 0 {
            since = since.min(stats.since);
        }
    }
    let subject = match (keys - job_ids, job_ids) {
        (1.., 1..) => format!("{} stuck keys and job IDs", count(keys)),
        (keys, job_ids) => stuck_rows(keys, job_ids)?,
    };
    let (verb, ending) = (if keys == 1 { "is" } else { "are" }, if can_expire { "" } else { " and will never expire" });
    let title = format!("{subject} {verb} blocking new jobs{ending}.");
    let text = match deduplicated {
        0 => String::new(),
        _ => {
            let recent = recent_period(Millis(cache.now().saturating_sub(since)));
            let were = if deduplicated == 1 { "was" } else { "were" };
            format!("At least {} {were} blocked in the last {recent}.", plural(deduplicated, "add"))
        }
    };
    let part = (1..keys).contains(&releasable).then(|| format!("{} of them can be released now. ", count(releasable)));
    let text = part.unwrap_or_default() + &text;
    Some(StuckKeys { keys, releasable, title, text })
}

pub fn scan_status(cache: &Cache) -> KeyScan {
    let (scan, keys) = (&cache.scan, cache.keys.len() as u64);
    let percent = scan
        .total
        .filter(|total| *total > 0)
        .map(|total| u8::try_from((scan.scanned * 100 / total).min(100)).unwrap_or(100));
    let note = cache.missing_keys_note().filter(|_| scan.is_done).or_else(|| scan.note.clone());
    let text = match (note, scan.is_done, scan.total) {
        (Some(note), _, _) => note,
        (None, true, _) => format!("All keys checked ({}).", count(keys)),
        (None, false, Some(total)) if scan.scanned > 0 => {
            let scanned = count(scan.scanned.min(total));
            format!(
                "Scanning: {scanned} of {} Redis keys checked. Keys with recent duplicates are already listed.",
                count(total)
            )
        }
        (None, false, _) => "Scanning for keys…".to_owned(),
    };

    KeyScan { done: scan.is_done, doubtful: cache.doubtful_keys(), percent: percent.filter(|_| !scan.is_done), text }
}
