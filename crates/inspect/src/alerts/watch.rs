//! Finds alarms in the queues of any place, from looks at them every few seconds. It reads no clock.

use crate::api::view::{Alert, AlertCause, AlertedQueue};
use crate::text::words::{code, plural, span};
use onceover_engine::time::Millis;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

const MINUTE: i64 = 60_000;
/// So long jobs may be ready without a worker: workers are restarted now and then.
const UNSERVED_MAX: i64 = 2 * MINUTE;
const WAIT_MAX: i64 = 15 * MINUTE;
/// Failures of so long are compared with those of the hour before.
const LATELY: i64 = 5 * MINUTE;
const BEFORE: i64 = 60 * MINUTE;
/// They rise when there are so many at least, and so many times the usual number.
const FAILURES_MIN: u64 = 5;
const FAILURES_FACTOR: u64 = 3;
/// An alarm that comes back sooner is not told again.
const QUIET: i64 = 15 * MINUTE;
/// Queues that are named with one alarm in the app.
const NAMED_MAX: usize = 10;

impl AlertCause {
    pub(crate) const ALL: [AlertCause; 4] =
        [AlertCause::StuckKeys, AlertCause::NoWorker, AlertCause::FailuresRise, AlertCause::LongWait];

    /// As webhooks and the data file have it.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            AlertCause::StuckKeys => "stuck_keys",
            AlertCause::NoWorker => "no_worker",
            AlertCause::FailuresRise => "failures_rise",
            AlertCause::LongWait => "long_wait",
        }
    }

    pub(crate) fn title(self) -> &'static str {
        match self {
            AlertCause::StuckKeys => "Stuck keys",
            AlertCause::NoWorker => "No workers",
            AlertCause::FailuresRise => "High failure rate",
            AlertCause::LongWait => "Long wait time",
        }
    }
}

/// A queue at one look.
#[derive(Clone, Debug, Default)]
pub struct Vitals {
    pub queue: String,
    /// Jobs that could be taken now; none while it is paused.
    pub ready: u64,
    /// Since when one of them has been, in ms.
    pub ready_since: Option<i64>,
    pub has_worker: bool,
    /// Grows when jobs are taken.
    pub taken: u64,
    /// Grows by the jobs that fail for good.
    pub failed: u64,
    pub stuck_keys: u64,
}

/// What is remembered of a queue from look to look.
#[derive(Debug, Default)]
struct Past {
    taken: u64,
    failed: u64,
    unserved_since: Option<i64>,
    /// When so many had failed since the look before, oldest first.
    failures: VecDeque<(i64, u64)>,
    /// When each cause held last.
    held_at: BTreeMap<AlertCause, i64>,
}

/// Queues by cause.
pub type Raised = BTreeMap<AlertCause, Vec<AlertedQueue>>;

#[derive(Debug, Default)]
pub struct Watch {
    /// The first and the last look of those that followed one another closely.
    looks: Option<(i64, i64)>,
    queues: BTreeMap<String, Past>,
    standing: Raised,
    pub muted: BTreeSet<AlertCause>,
}

impl Watch {
    /// Returns what is new and not muted.
    pub fn look(&mut self, now: i64, queues: impl IntoIterator<Item = Vitals>) -> Raised {
        // Of a time in which nobody looked, or the clock jumped, nothing is known.
        let since = self.looks.filter(|(_, last)| (0..=LATELY).contains(&(now - last))).map(|(first, _)| first);
        let (mut known, mut new) = (std::mem::take(&mut self.queues), Raised::new());
        self.looks = Some((since.unwrap_or(now), now));
        self.standing.clear();
        for vitals in queues {
            let first = || Past { taken: vitals.taken, failed: vitals.failed, ..Past::default() };
            let mut past = known.remove(&vitals.queue).filter(|_| since.is_some()).unwrap_or_else(first);
            past.learn(now, &vitals);
            for cause in AlertCause::ALL {
                let Some(text) = past.says(cause, &vitals, now, now - since.unwrap_or(now)) else { continue };
                let queue = AlertedQueue { queue: vitals.queue.clone(), text };
                if !self.muted.contains(&cause) && past.held_at.insert(cause, now).is_none_or(|last| now - last > QUIET)
                {
                    new.entry(cause).or_default().push(queue.clone());
                }
                self.standing.entry(cause).or_default().push(queue);
            }
            self.queues.insert(vitals.queue, past);
        }
        new
    }

    /// Says that a queue which was not there at the last look is a new one, so that all its failures are news.
    pub fn count_from_zero(&mut self, queue: &str) {
        if !self.queues.contains_key(queue) {
            self.queues.insert(queue.to_owned(), Past::default());
        }
    }

    /// Returns a sentence that confirms it.
    pub fn mute(&mut self, cause: AlertCause, muted: bool) -> String {
        self.muted.retain(|other| *other != cause);
        self.muted.extend(muted.then_some(cause));
        format!("The “{}” alert is {}.", cause.title(), if muted { "muted" } else { "enabled" })
    }

    /// One for each cause, as of the last look.
    pub fn alarms(&self) -> Vec<Alert> {
        let alarm = |cause| {
            let queues =
                self.standing.get(&cause).filter(|_| !self.muted.contains(&cause)).map_or(&[][..], Vec::as_slice);
            let (named, more) = queues.split_at(queues.len().min(NAMED_MAX));
            let (title, muted) = (cause.title().to_owned(), self.muted.contains(&cause));
            Alert { cause, title, muted, queues: named.to_vec(), more: more.len() as u64, unknown: None }
        };
        AlertCause::ALL.map(alarm).into()
    }
}

impl Past {
    fn learn(&mut self, now: i64, vitals: &Vitals) {
        let is_served = vitals.ready == 0 || vitals.has_worker || vitals.taken != self.taken;
        self.unserved_since = if is_served { None } else { self.unserved_since.or(Some(now)) };
        if vitals.failed > self.failed {
            self.failures.push_back((now, vitals.failed - self.failed));
        }
        self.failures.retain(|(at, _)| now - at < LATELY + BEFORE);
        (self.taken, self.failed) = (vitals.taken, vitals.failed);
    }

    /// The sentence of a cause, if it holds. The place has been `watched` for so long.
    fn says(&self, cause: AlertCause, vitals: &Vitals, now: i64, watched: i64) -> Option<String> {
        let queue = || code(&vitals.queue);
        match cause {
            AlertCause::StuckKeys => (vitals.stuck_keys > 0)
                .then(|| format!("{} has {} blocking new jobs.", queue(), plural(vitals.stuck_keys, "stuck key"))),
            AlertCause::NoWorker => (now - self.unserved_since? >= UNSERVED_MAX)
                .then(|| format!("{} has {} ready to run but no workers.", queue(), plural(vitals.ready, "job"))),
            AlertCause::FailuresRise => {
                let within =
                    |time| self.failures.iter().filter(|(at, _)| now - at < time).map(|(_, jobs)| jobs).sum::<u64>();
                let (lately, before) = (within(LATELY), (watched - LATELY).clamp(1, BEFORE));
                let usual = (within(LATELY + BEFORE) - lately) * LATELY.unsigned_abs() / before.unsigned_abs();
                (lately >= FAILURES_MIN.max(FAILURES_FACTOR * usual)).then(|| {
                    format!(
                        "{} in {} failed permanently in the last {}.",
                        plural(lately, "job"),
                        queue(),
                        span(Millis(LATELY))
                    )
                })
            }
            // Without a worker that is no news.
            AlertCause::LongWait => {
                (vitals.ready > 0 && self.unserved_since.is_none() && now - vitals.ready_since? >= WAIT_MAX)
                    .then(|| format!("A job in {} has been waiting for more than {}.", queue(), span(Millis(WAIT_MAX))))
            }
        }
    }
}

#[cfg(test)]
mod watch_tests {
    use super::*;

    /// What is told at which minute of two hours in which a queue is looked at once a minute.
    fn told(vitals: impl Fn(i64) -> Vitals) -> Vec<(i64, AlertCause)> {
        let mut watch = Watch::default();
        (0..120)
            .flat_map(|at| watch.look(at * MINUTE, [vitals(at)]).into_keys().map(move |cause| (at, cause)))
            .collect()
    }

    #[test]
    fn a_missing_worker_is_told_once_and_again_only_after_a_quiet_time() {
        let has_worker = |at| at == 10 || (30..60).contains(&at);
        let told = told(|at| Vitals { ready: 1, has_worker: has_worker(at), ..Vitals::default() });
        assert_eq!(told, [(2, AlertCause::NoWorker), (62, AlertCause::NoWorker)]);
    }

    #[test]
    fn a_long_wait_is_told_where_jobs_are_taken_and_not_where_nobody_works() {
        let waiting = Vitals { ready: 1, ready_since: Some(0), ..Vitals::default() };
        assert_eq!(told(|at| Vitals { taken: at.unsigned_abs(), ..waiting.clone() }), [(15, AlertCause::LongWait)]);
        assert_eq!(told(|_| waiting.clone()), [(2, AlertCause::NoWorker)]);
        assert_eq!(told(|_| Vitals { ready: 0, ..waiting.clone() }), []);
    }

    #[test]
    fn failures_are_measured_by_what_is_usual() {
        let failed = |at: i64| 1_000 + 2 * at + if at >= 50 { 15 } else { 0 } + if at >= 100 { 40 } else { 0 };
        let told = told(|at| Vitals { failed: failed(at).unsigned_abs(), ..Vitals::default() });
        assert_eq!(told, [(3, AlertCause::FailuresRise), (100, AlertCause::FailuresRise)]);
    }

    #[test]
    fn what_failed_while_nobody_looked_is_no_rise() {
        let mut watch = Watch::default();
        watch.look(0, [Vitals::default()]);
        assert_eq!(watch.look(600 * MINUTE, [Vitals { failed: 50, ..Vitals::default() }]), Raised::new());
    }
}
