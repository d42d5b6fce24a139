//! A playground session: several lanes that share a simulated clock and a script.
//!
//! Each action reaches all lanes at the same simulated time, and events run at their scheduled times regardless of how
//! often the UI polls, so runs are reproducible. The clock advances only while the UI polls, and pauses when no events
//! are pending. The caller supplies the real time.

use super::lane::Lane;
use super::limits::{AUTO_PAUSE_MS, LINES_MAX, Limits, POLL_GAP_MAX, RECORDED_PAUSE_MS_MAX, SPEEDS, STEP_MS_MAX};
use super::payloads::Payloads;
use super::scenario::{validate_add, validate_worker};
use super::{builtin, differences};
use onceover_backend::Instant;
use onceover_engine::time::{Millis, Timestamp};
use onceover_explain::api::scenario::{Scenario, ScriptAction, ScriptStep, WorkerAction, WorkerSpec};
use onceover_explain::api::view::{LaneView, PlayClock, PlayLine, PlayRun, PlaygroundView};
use onceover_explain::text::words::exact_duration;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

pub struct Session {
    scenario: Scenario,
    payloads: Payloads,
    lanes: Vec<Lane>,
    now: i64,
    clock: PlayClock,
    speed: u32,
    note: Option<String>,
    /// Index of the next script step.
    script_index: usize,
    /// All actions so far, scripted and manual. The UI exports them when a run is shared.
    played: Vec<ScriptStep>,
    has_manual_actions: bool,
    adds: usize,
    newest_v: u32,
    lines: VecDeque<PlayLine>,
    total_lines: u64,
    /// Simulated time of the last logged event.
    last_event_at: i64,
    /// Includes the revisions of previous runs, so that the revision never decreases.
    base_revision: u64,
    polled_at: Instant,
    /// The event times of a recording that has been played to its end. A reset keeps them, so that the axis stays still.
    times: Option<Vec<i64>>,
}

impl Session {
    /// Creates a session at time zero. The scenario must already be validated.
    pub fn new(scenario: Scenario, base_revision: u64, at: Instant) -> Session {
        let payloads = Payloads::new(&scenario.payloads);
        let lane = |(index, spec): (usize, &_)| {
            Lane::new(u8::try_from(index).unwrap_or(u8::MAX), Clone::clone(spec), &scenario, payloads.clone())
        };
        let lanes = scenario.lanes.iter().enumerate().map(lane).collect();
        Session {
            scenario,
            payloads,
            lanes,
            now: 0,
            clock: PlayClock::Ready,
            speed: 1,
            note: None,
            script_index: 0,
            played: Vec::new(),
            has_manual_actions: false,
            adds: 0,
            newest_v: 0,
            lines: VecDeque::new(),
            total_lines: 0,
            last_event_at: 0,
            base_revision,
            polled_at: at,
            times: None,
        }
    }

    /// Advances the simulated clock by the real time elapsed since the last poll, multiplied by the speed.
    pub fn catch_up(&mut self, at: Instant) {
        let elapsed = at.saturating_duration_since(self.polled_at);
        if self.clock != PlayClock::Running || elapsed > POLL_GAP_MAX {
            self.polled_at = at;
        }
        if self.clock != PlayClock::Running {
            return;
        }
        let elapsed = elapsed.min(POLL_GAP_MAX);
        let ms = i64::try_from(elapsed.as_millis()).unwrap_or(0);
        // Consume whole milliseconds only, and leave the remainder for the next poll.
        self.polled_at = (self.polled_at + Duration::from_millis(elapsed.as_millis() as u64)).min(at);
        self.advance(self.after_pause() + ms * i64::from(self.speed));
    }

    /// Returns the time from which to play on. A recording skips its long pauses.
    fn after_pause(&self) -> i64 {
        let Some(end) = self.end().filter(|_| self.scenario.recording.is_some()) else { return self.now };
        self.now.max(self.next_deadline().unwrap_or(end).min(end) - RECORDED_PAUSE_MS_MAX)
    }

    pub fn polled_at(&self) -> Instant {
        self.polled_at
    }

    /// Starts or resumes the run, or restarts it if it has finished.
    pub fn run(&mut self, at: Instant) {
        match self.clock {
            PlayClock::Done => self.reset(at),
            PlayClock::Ready | PlayClock::Paused | PlayClock::Running => {}
        }
        self.set_clock(PlayClock::Running, None);
        self.polled_at = at;
    }

    pub fn pause(&mut self) {
        if self.clock == PlayClock::Running {
            self.set_clock(PlayClock::Paused, None);
        }
    }

    /// Advances to the next event and pauses.
    pub fn step(&mut self) {
        if self.clock == PlayClock::Done {
            return;
        }
        self.set_clock(PlayClock::Paused, None);
        let (before, limit) = (self.revision(), self.now + STEP_MS_MAX);
        if self.next_script_time().is_none() && !self.lanes.iter().any(Lane::has_pending_events) && self.end().is_none()
        {
            self.note = Some("No events are pending. Press Space to add a job.".to_owned());
            return;
        }
        while self.revision() == before {
            match self.next_deadline() {
                Some(next) if next <= self.end().unwrap_or(limit) => self.run_events_at(next),
                _ => break,
            }
        }
        if self.revision() != before {
            return;
        }
        match self.end() {
            Some(end) => self.finish(end),
            None => self.note = Some(format!("No events in the next {}.", exact_duration(Millis(STEP_MS_MAX)))),
        }
    }

    /// Returns to the previous event by repeating the script. A manual run cannot be repeated, so it stays as it is.
    pub fn step_back(&mut self, at: Instant) {
        if !self.scenario.is_scripted() || self.has_manual_actions {
            return;
        }
        let limit = if self.clock == PlayClock::Done { i64::MAX } else { self.now };
        let mut steps = 0;
        self.reset(at);
        self.step();
        while self.clock != PlayClock::Done && self.now < limit {
            steps += 1;
            self.step();
        }
        self.reset(at);
        for _ in 0..steps {
            self.step();
        }
    }

    /// Advances to the end of the script, if there is one.
    pub fn skip_to_end(&mut self) {
        if let Some(end) = self.end() {
            self.advance(end);
        }
    }

    /// Returns to time zero, keeping the scenario and the speed.
    pub fn reset(&mut self, at: Instant) {
        let kept = (self.speed, self.times.take());
        *self = Session::new(self.scenario.clone(), self.revision() + 1, at);
        (self.speed, self.times) = kept;
    }

    pub fn set_speed(&mut self, speed: u32) -> Result<(), String> {
        if !SPEEDS.contains(&speed) {
            return Err("speed: must be 1, 2 or 5".to_owned());
        }
        self.speed = speed;
        Ok(())
    }

    /// Sends an add to every lane, and starts the clock unless the user paused it.
    pub fn add(
        &mut self,
        v: Option<u32>,
        key: Option<String>,
        queue: Option<String>,
        at: Instant,
    ) -> Result<(), String> {
        let v = v.unwrap_or(self.newest_v.saturating_add(1));
        validate_add(v, key.as_deref(), queue.as_deref())?;
        let max = Limits::of(&self.scenario).steps;
        if self.adds >= max {
            return Err(format!("This run has reached the limit of {max} adds. Reset it to continue."));
        }
        self.act_manually(ScriptAction::Add { v, key, queue }, at);
        Ok(())
    }

    /// Performs a manual worker action in one lane, or in all lanes if `lane` is `None`.
    pub fn work(&mut self, lane: Option<u8>, what: WorkerAction, at: Instant) -> Result<(), String> {
        if lane.is_some_and(|lane| usize::from(lane) >= self.lanes.len()) {
            return Err(format!("lane: must be between 0 and {}", self.lanes.len() - 1));
        }
        self.act_manually(ScriptAction::Work { what, lane }, at);
        Ok(())
    }

    /// Changes the worker settings of all lanes.
    pub fn set_worker(&mut self, worker: WorkerSpec) -> Result<(), String> {
        validate_worker(&worker, Limits::of(&self.scenario)).map_err(|error| format!("worker.{error}"))?;
        let now = Timestamp(self.now);
        if self.scenario.worker != worker && builtin::is_reserved(&self.scenario.id) {
            // Our explanation describes a run with the previous settings. A user's text is kept.
            self.scenario.explanation.clear();
        }
        self.scenario.worker = worker.clone();
        self.lanes.iter_mut().for_each(|lane| lane.set_worker(now, worker.clone()));
        self.base_revision += 1;
        self.collect_lines();
        Ok(())
    }

    /// Returns the session's state, omitting the run if its revision equals `since`.
    pub fn view(&self, since: Option<u64>) -> PlaygroundView {
        let revision = self.revision();
        let run = (since != Some(revision)).then(|| {
            let is_explained = self.clock == PlayClock::Done && !self.has_manual_actions;
            let histories: Vec<_> = self.lanes.iter().map(Lane::history).collect();
            Box::new(PlayRun {
                scenario: self.scenario.clone(),
                played: if self.has_manual_actions { self.played.clone() } else { Vec::new() },
                newest_v: self.newest_v,
                lanes: self.lane_views(),
                lines: self.lines.iter().cloned().collect(),
                lines_dropped: self.total_lines - self.lines.len() as u64,
                explanation: if is_explained { self.scenario.explanation.clone() } else { Vec::new() },
                differences: differences::find(&histories, &self.played, &self.payloads),
                times: self.times.clone(),
            })
        });
        PlaygroundView { revision, clock: self.clock, t_ms: self.now, speed: self.speed, note: self.note.clone(), run }
    }

    pub fn lane_views(&self) -> Vec<LaneView> {
        self.lanes.iter().map(|lane| lane.view(&self.scenario.lanes)).collect()
    }

    /// Returns a counter that increases with every change.
    pub fn revision(&self) -> u64 {
        self.base_revision + self.lanes.iter().map(Lane::revision).sum::<u64>()
    }

    fn act_manually(&mut self, act: ScriptAction, at: Instant) {
        if self.clock != PlayClock::Paused || self.note.is_some() {
            self.set_clock(PlayClock::Running, None);
            self.polled_at = at;
        }
        self.has_manual_actions = true;
        self.act(act, None);
        self.collect_lines();
    }

    fn act(&mut self, act: ScriptAction, note: Option<String>) {
        let now = Timestamp(self.now);
        if let Some(note) = &note {
            self.push_line(PlayLine { n: 0, t: self.now, lane: None, chip: None, text: note.clone() });
        }
        match &act {
            ScriptAction::Add { v, key, queue } => {
                let key = key.as_deref().unwrap_or(&self.scenario.key);
                let queue = queue.as_deref().unwrap_or(&self.scenario.queue);
                self.lanes.iter_mut().for_each(|lane| lane.add(now, *v, queue, key));
                self.adds += 1;
                self.newest_v = self.newest_v.max(*v);
            }
            ScriptAction::Job { v, added_ms, step } => {
                self.lanes.iter_mut().for_each(|lane| lane.repeat(now, (*v, *added_ms), *step));
            }
            ScriptAction::Work { what, lane } => {
                let is_selected = |index: usize| lane.is_none_or(|lane| usize::from(lane) == index);
                let lanes = self.lanes.iter_mut().enumerate().filter(|(index, _)| is_selected(*index));
                lanes.for_each(|(_, lane)| lane.work(now, *what));
            }
        }
        self.played.push(ScriptStep { at_ms: u32::try_from(self.now).unwrap_or(u32::MAX), act, note });
    }

    /// Runs all events up to the simulated time `to`.
    fn advance(&mut self, to: i64) {
        let limit = i64::from(Limits::of(&self.scenario).length_ms);
        let to = self.end().map_or(to, |end| to.min(end)).min(limit);
        while let Some(next) = self.next_deadline().filter(|next| *next <= to) {
            if self.pause_if_idle(next) {
                return;
            }
            self.run_events_at(next);
        }
        if self.pause_if_idle(to + 1) {
            return;
        }
        self.now = to;
        if self.end() == Some(to) {
            self.finish(to);
        } else if to == limit {
            let text = format!(
                "This run has reached the time limit of {}. Reset it to start again.",
                exact_duration(Millis(to))
            );
            self.set_clock(PlayClock::Done, Some(text));
        }
    }

    /// Pauses an idle manual run if its grace period ends before `next`. Returns whether it paused.
    fn pause_if_idle(&mut self, next: i64) -> bool {
        let pause_at = self.last_event_at + AUTO_PAUSE_MS;
        let is_busy =
            self.end().is_some() || self.lanes.iter().any(|lane| lane.has_pending_events() || lane.has_live_job());
        if is_busy || next <= pause_at {
            return false;
        }
        self.now = self.now.max(pause_at);
        self.set_clock(
            PlayClock::Paused,
            Some("Paused because no events are pending. Press Space to add a job.".to_owned()),
        );
        true
    }

    fn finish(&mut self, end: i64) {
        self.now = end;
        if self.scenario.recording.is_some() {
            self.times = Some(Vec::from_iter(self.lanes.iter().flat_map(Lane::event_times).collect::<BTreeSet<_>>()));
        }
        // The run now includes its explanation.
        self.base_revision += 1;
        self.set_clock(PlayClock::Done, None);
    }

    fn set_clock(&mut self, clock: PlayClock, note: Option<String>) {
        (self.clock, self.note) = (clock, note);
    }

    /// Returns the scheduled end of a scripted run, or `None` if there is no script or the user continued past its end.
    fn end(&self) -> Option<i64> {
        let end = i64::from(self.scenario.length_ms);
        let past_end = self.has_manual_actions && self.now >= end;
        (self.scenario.is_scripted() && !past_end).then_some(end)
    }

    fn next_script_time(&self) -> Option<i64> {
        self.scenario.script.get(self.script_index).map(|step| i64::from(step.at_ms))
    }

    fn next_deadline(&self) -> Option<i64> {
        let lanes = self.lanes.iter().filter_map(Lane::next_deadline).map(|at| at.0);
        lanes.chain(self.next_script_time()).min()
    }

    /// Advances to `next` and runs the lanes' due events, then the due script steps.
    fn run_events_at(&mut self, next: i64) {
        self.now = self.now.max(next);
        let now = Timestamp(self.now);
        self.lanes.iter_mut().for_each(|lane| lane.run_due(now));
        while self.next_script_time().is_some_and(|at| at <= self.now) {
            let step = self.scenario.script[self.script_index].clone();
            self.script_index += 1;
            if self.adds < Limits::of(&self.scenario).steps {
                self.act(step.act, step.note);
            }
        }
        self.collect_lines();
    }

    /// Moves the lanes' new lines into the shared log.
    fn collect_lines(&mut self) {
        let new_lines: Vec<PlayLine> = self.lanes.iter_mut().flat_map(Lane::take_lines).collect();
        if !new_lines.is_empty() {
            self.last_event_at = self.now;
        }
        new_lines.into_iter().for_each(|line| self.push_line(line));
    }

    fn push_line(&mut self, mut line: PlayLine) {
        self.total_lines += 1;
        line.n = self.total_lines;
        self.lines.push_back(line);
        if self.lines.len() > LINES_MAX {
            self.lines.pop_front();
        }
    }
}
