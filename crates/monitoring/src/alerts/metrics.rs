//! Formats a server's findings for Prometheus (docs/monitoring.md, "Prometheus").

use crate::alerts::monitor::Problem;
use onceover_broker::observe::prometheus::escaped;
use std::collections::BTreeMap;

/// The series of `onceover_finding`, errors first.
const SERIES_MAX: usize = 1_000;

fn header(name: &str, help: &str) -> String {
    format!("# HELP {name} {help}\n# TYPE {name} gauge\n")
}

/// Returns the gauges that say whether the findings can be trusted.
#[must_use]
pub fn status(is_up: bool, is_complete: bool) -> String {
    let mut page = header("onceover_server_up", "Whether the checked server responds.");
    page += &format!("onceover_server_up {}\n", u8::from(is_up));
    page += &header("onceover_check_incomplete", "Whether missing evidence may hide an error.");
    page + &format!("onceover_check_incomplete {}\n", u8::from(!is_complete))
}

pub(super) fn findings<'a>(problems: impl Iterator<Item = &'a Problem>) -> String {
    let mut totals = BTreeMap::from([("error", 0), ("warning", 0)]);
    let mut series: BTreeMap<_, u64> = BTreeMap::new();
    for problem in problems {
        for finding in &problem.findings {
            *totals.entry(finding.severity_name()).or_default() += 1;
            *series.entry((finding.severity_name(), finding.code, &problem.queue)).or_default() += finding.count;
        }
    }
    let mut page = header("onceover_findings", "Number of findings that are not muted.");
    for (severity, count) in totals {
        page += &format!("onceover_findings{{severity=\"{severity}\"}} {count}\n");
    }
    page += &header("onceover_finding", "Number of jobs, keys, runs or adds that a finding affects.");
    for ((severity, code, queue), count) in series.into_iter().take(SERIES_MAX) {
        let labels = format!("code=\"{}\",severity=\"{severity}\",queue=\"{}\"", code.as_str(), escaped(queue));
        page += &format!("onceover_finding{{{labels}}} {count}\n");
    }
    page
}
