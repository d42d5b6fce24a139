//! A part of the log as a scenario of the playground: the adds as they came, once without and once under the rule.
//!
//! Time is made short so that one can watch: a window takes ten seconds at most, and what took longer takes as much less. A pause
//! that outlasts the window still does, but only just.

use crate::api::scenario::{LaneSpec, LaneStrategy, Scenario, ScriptAct, ScriptStep, WorkerSpec};
use crate::text::words::{code, duration, plural, span};
use crate::whatif::judge::{Group, Judgement};
use onceover_engine::time::Millis;
use std::cmp::Reverse;

/// Adds that are played, of the groups that tell most.
const ADDS_MAX: usize = 24;
/// Longest window, in ms.
const WINDOW_MS_MAX: i64 = 10_000;
/// Longest pause of a rule without a window, in ms.
const PAUSE_MS_MAX: i64 = 3_000;
/// How long a run goes on after its last job, in ms.
const AFTER_MS: u32 = 1_000;
/// How long a job takes, in ms: no shorter than can be seen, no longer than one waits for.
const WORK_MS: (i64, i64) = (200, 1_000);

/// The scenario; none when no add has a key, so that there is nothing to show.
pub fn of(judged: &Judgement) -> Option<Scenario> {
    let adds = interesting(judged);
    let first = *adds.first()?;
    let ttl = judged.rule.ttl.map(|ttl| ttl.0);
    // Without a window the job's time counts: it is shown as long as it may take.
    let counts = ttl.or(judged.guessed.lasted.map(|lasted| lasted.0)).unwrap_or(WINDOW_MS_MAX).max(1);
    let most = if ttl.is_some() { WINDOW_MS_MAX } else { WORK_MS.1 };
    let shorter = |time: i64| if counts <= most { time } else { time.saturating_mul(most) / counts };
    let pause_max = ttl.map_or(PAUSE_MS_MAX, |ttl| shorter(ttl) + 1_000);
    let at = |add: usize| judged.copied.adds[add].at;
    let mut at_ms = 0;
    let mut script = Vec::with_capacity(adds.len());
    for (place, add) in adds.iter().enumerate() {
        let pause = place.checked_sub(1).map_or(0, |before| shorter(at(*add).since(at(adds[before])).0));
        at_ms += milliseconds(pause.min(pause_max));
        // Equal data has one number.
        let same = adds[..place].iter().position(|before| !judged.parts.differ(*before, *add));
        let v = u32::try_from(same.unwrap_or(place)).unwrap_or(u32::MAX).saturating_add(1);
        let act = ScriptAct::Add { v, key: judged.keys[*add].clone(), queue: None };
        script.push(ScriptStep { at_ms, act, note: None });
    }
    let lasted = judged.guessed.lasted.map_or(WORK_MS.0, |lasted| shorter(lasted.0)).clamp(WORK_MS.0, WORK_MS.1);
    let worker = WorkerSpec { auto: true, duration_ms: milliseconds(lasted), fail_every: 0, lease_ms: 30_000 };
    // One worker takes all jobs of the lane without a rule.
    let work_ms = worker.duration_ms * u32::try_from(adds.len()).unwrap_or(u32::MAX);
    let queue = judged.copied.queue();
    Some(Scenario {
        id: "from-the-log".to_owned(),
        title: "From the add log".to_owned(),
        text: text(judged, adds.len(), counts > most),
        queue: queue.to_owned(),
        key: judged.keys[first].clone()?,
        lanes: vec![LaneSpec { strategy: LaneStrategy::None, ttl_ms: None, delay_ms: 0 }, lane(judged, shorter)],
        worker,
        script,
        length_ms: at_ms + work_ms + AFTER_MS,
    })
}

/// Adds of the groups that lose most data, then of the greatest, in the order in which they came.
fn interesting(judged: &Judgement) -> Vec<usize> {
    let mut groups: Vec<&Group> = judged.groups.iter().collect();
    groups.retain(|group| group.adds.first().is_some_and(|add| judged.keys[*add].is_some()));
    groups.sort_by_key(|group| (Reverse(group.other_data), Reverse(group.adds.len())));
    let mut adds: Vec<usize> = groups.iter().flat_map(|group| &group.adds).copied().take(ADDS_MAX).collect();
    adds.sort_unstable();
    adds
}

fn lane(judged: &Judgement, shorter: impl Fn(i64) -> i64) -> LaneSpec {
    let rule = &judged.rule;
    let strategy = match (rule.replace, rule.extend, rule.ttl) {
        (true, _, _) => LaneStrategy::Replace,
        (false, true, _) => LaneStrategy::Extend,
        (false, false, Some(_)) => LaneStrategy::Ttl,
        (false, false, None) => LaneStrategy::Plain,
    };
    LaneSpec { strategy, ttl_ms: rule.ttl.map(|ttl| milliseconds(shorter(ttl.0))), delay_ms: 0 }
}

fn text(judged: &Judgement, adds: usize, is_shorter: bool) -> Vec<String> {
    let queue = code(judged.copied.queue());
    let mut happens = format!("{} to {queue}, in the order received.", plural(adds as u64, "add"));
    if let Some(ttl) = judged.rule.ttl.filter(|_| is_shorter) {
        happens.push_str(&format!(" The {} TTL is scaled down to {}.", span(ttl), duration(Millis(WINDOW_MS_MAX))));
    }
    vec![happens, "The timeline shows which payloads run under the rule and which are discarded.".to_owned()]
}

fn milliseconds(time: i64) -> u32 {
    u32::try_from(time.max(0)).unwrap_or(u32::MAX)
}
