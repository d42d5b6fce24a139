//! Groups the active alerts by cause for notifications, webhooks and the overview, and decides which of them are new.

use crate::alerts::kinds::AlertKindExt;
use crate::alerts::log::OpenAlert;
use crate::alerts::monitor::MINUTE;
use onceover_views::api::view::{AlertCause, AlertKind, AlertedQueue};
use onceover_views::rows::finding::Finding;
use onceover_views::text::words::{code, plural, queue_name};
use std::collections::BTreeMap;

/// An alert that recurs within this period is not announced again.
const COOLDOWN: i64 = 15 * MINUTE;

pub type AlertsByCause = BTreeMap<AlertCause, Vec<AlertedQueue>>;

pub trait AlertCauseExt: Copy {
    /// Returns the name used in webhooks and in the database.
    fn as_str(self) -> &'static str;
    fn title(self) -> &'static str;

    fn main_kind(self) -> AlertKind;
}

impl AlertCauseExt for AlertCause {
    fn as_str(self) -> &'static str {
        self.main_kind().as_str()
    }

    fn title(self) -> &'static str {
        self.main_kind().label()
    }

    fn main_kind(self) -> AlertKind {
        match self {
            AlertCause::StuckKeys => AlertKind::StuckKeys,
            AlertCause::NoWorker => AlertKind::NoWorker,
            AlertCause::FailuresRise => AlertKind::FailuresRise,
            AlertCause::LongWait => AlertKind::LongWait,
            AlertCause::PostponedJobs => AlertKind::PostponedJobs,
            AlertCause::NoCompletions => AlertKind::NoCompletions,
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Notifications {
    pub active: AlertsByCause,
    /// When each cause was last active and not muted in a queue.
    last_active_at: BTreeMap<(AlertCause, String), i64>,
}

/// The alerts of one cause in one queue.
#[derive(Default)]
struct Group<'a> {
    findings: Vec<&'a Finding>,
    is_resumed: bool,
}

impl Notifications {
    /// Takes the alerts that are not muted, and returns those to announce. A resumed alert was announced before the interruption.
    pub fn update<'a>(&mut self, now: i64, alerts: impl Iterator<Item = &'a OpenAlert>) -> AlertsByCause {
        let mut raised = AlertsByCause::new();
        self.last_active_at.retain(|_, at| (0..=COOLDOWN).contains(&(now - *at)));
        for ((cause, queue), group) in groups(alerts.filter(|open| open.problem.is_urgent)) {
            if self.last_active_at.insert((cause, queue.to_owned()), now).is_none() && !group.is_resumed {
                raised.entry(cause).or_default().push(describe(queue, &group));
            }
        }
        raised
    }

    /// Lists the alerts that are not muted, without announcing them.
    pub fn list<'a>(&mut self, alerts: impl Iterator<Item = &'a OpenAlert>) {
        self.active.clear();
        for ((cause, queue), group) in groups(alerts) {
            self.active.entry(cause).or_default().push(describe(queue, &group));
        }
    }
}

fn groups<'a>(alerts: impl Iterator<Item = &'a OpenAlert>) -> BTreeMap<(AlertCause, &'a str), Group<'a>> {
    let mut groups = BTreeMap::<_, Group<'a>>::new();
    for OpenAlert { problem, is_resumed, .. } in alerts {
        let Some(cause) = problem.kind.cause() else { continue };
        let group = groups.entry((cause, &*problem.queue)).or_default();
        group.findings.extend(&problem.findings);
        group.is_resumed |= is_resumed;
    }
    groups
}

fn describe(queue: &str, group: &Group<'_>) -> AlertedQueue {
    let mut text = format!("Queue {}:", code(queue_name(queue)));
    if let Some(worst) = group.findings.iter().min_by_key(|finding| !finding.is_error) {
        text += &format!(" {} {}", worst.problem, worst.fix);
    }
    if group.findings.len() > 1 {
        text += &format!(" The queue has {}.", plural(group.findings.len() as u64 - 1, "similar alert"));
    }
    AlertedQueue { queue: queue.to_owned(), text }
}
