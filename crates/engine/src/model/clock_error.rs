//! Corrects timestamps that were recorded while the clock was ahead.

use crate::model::job::{Job, RareState};
use crate::model::key::{KeyEntry, TtlWindow};
use crate::time::{Millis, Timestamp};

/// Which timestamps were recorded while the clock was ahead, and by how much they are off.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ClockSkew {
    /// Every timestamp at or after this time is off by the given duration.
    Since(Timestamp, Millis),
    /// Every timestamp after this time, which is the current time, is off by its distance from it.
    After(Timestamp),
}

impl ClockSkew {
    pub(crate) fn offset_at(self, at: Timestamp) -> Millis {
        match self {
            ClockSkew::Since(since, by) if at >= since => by,
            ClockSkew::Since(..) => Millis(0),
            ClockSkew::After(now) => Millis(at.since(now).0.max(0)),
        }
    }

    /// Corrects the timestamp of a past event.
    fn correct_event(self, at: &mut Timestamp) {
        *at = at.minus(self.offset_at(*at));
    }

    /// Corrects a deadline that was computed at `decided`.
    fn correct_deadline(self, due: &mut Timestamp, decided: Timestamp) {
        *due = due.minus(self.offset_at(decided));
    }
}

impl Job {
    /// Returns the latest event time recorded in the job. Its `run_at` was computed at or before that time.
    pub(crate) fn last_event_at(&self) -> Timestamp {
        let rare = self.rare();
        let step = self.extra.timeline.last().map(|step| step.at);
        let attempt = rare.and_then(|rare| rare.failed_attempts.last()).map(|attempt| attempt.failed_at);
        let died = self.failure().map(|failure| failure.entered_at);
        let all = [Some(self.last_heartbeat), self.started_at, self.completed_at, step, attempt, died];
        all.into_iter().flatten().fold(self.created_at, Timestamp::max)
    }

    /// Corrects the job's timestamps. Returns the amount by which its latest event was off.
    pub(crate) fn correct_timestamps(&mut self, skew: ClockSkew) -> Millis {
        let touched = self.last_event_at();
        let by = skew.offset_at(touched);
        if by == Millis(0) {
            return by;
        }
        skew.correct_deadline(&mut self.run_at, touched);
        let times = [&mut self.created_at, &mut self.last_heartbeat];
        times
            .into_iter()
            .chain(&mut self.started_at)
            .chain(&mut self.completed_at)
            .for_each(|at| skew.correct_event(at));
        self.extra.timeline.iter_mut().for_each(|step| skew.correct_event(&mut step.at));
        if let Some(rare) = self.extra.rare.as_deref_mut() {
            rare.correct_timestamps(skew);
        }
        by
    }
}

impl RareState {
    pub(crate) fn correct_timestamps(&mut self, skew: ClockSkew) {
        if let Some(failure) = &mut self.failure {
            let retried =
                self.auto_retries.map_or(failure.entered_at, |retries| retries.last_at.max(failure.entered_at));
            failure.next_retry_at.iter_mut().for_each(|at| skew.correct_deadline(at, retried));
            failure.expires_at.iter_mut().for_each(|at| skew.correct_deadline(at, failure.entered_at));
            skew.correct_event(&mut failure.entered_at);
        }
        self.auto_retries.iter_mut().for_each(|retries| skew.correct_event(&mut retries.last_at));
        self.logs.iter_mut().for_each(|line| skew.correct_event(&mut line.at));
        for attempt in &mut self.failed_attempts {
            attempt.started_at.iter_mut().for_each(|at| skew.correct_event(at));
            skew.correct_event(&mut attempt.failed_at);
        }
    }
}

impl KeyEntry {
    /// Corrects the entry's timestamps. Returns whether any of them was off.
    pub(crate) fn correct_timestamps(&mut self, skew: ClockSkew) -> bool {
        // An extension restarts the TTL, so the window may have started after the key was registered.
        let window = self.ttl().zip(self.expires_at()).map(|(ttl, end)| (ttl, end, end.minus(ttl)));
        let start = window.map_or(self.registered_at, |(_, _, start)| start);
        if skew.offset_at(start.max(self.registered_at)) == Millis(0) {
            return false;
        }
        let mut stats = self.stats();
        if let Some((ttl, mut end, start)) = window {
            skew.correct_deadline(&mut end, start);
            self.window = TtlWindow::new(Some(ttl), Some(end));
        }
        skew.correct_event(&mut self.registered_at);
        stats.last.iter_mut().for_each(|last| skew.correct_event(&mut last.at));
        self.set_stats(stats);
        true
    }
}
