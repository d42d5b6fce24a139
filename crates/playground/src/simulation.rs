//! Runs a scenario's script in all its lanes. The result depends only on the scenario and the requested position.

use super::differences;
use super::lane::Lane;
use super::limits::{END_MARGIN_MS, LINES_MAX, Limits};
use super::payloads::Payloads;
use onceover_engine::time::Timestamp;
use onceover_views::api::scenario::{Scenario, ScriptAction, ScriptStep};
use onceover_views::api::view::{PlayLine, PlayRun};
use std::collections::VecDeque;

/// Returns the run of a valid scenario at `at_ms`, or else at its end. With `finishes_jobs`, the run continues past the
/// scenario's length while a job can still change.
pub fn run(scenario: &Scenario, at_ms: Option<i64>, finishes_jobs: bool) -> PlayRun {
    let limit = i64::from(Limits::of(scenario).length_ms);
    let mut simulation = Simulation::new(scenario);
    let mut end_ms = i64::from(scenario.length_ms);
    let mut times = Vec::new();
    let mut paused = None;
    while let Some(next) = simulation.next_deadline() {
        let is_extending = finishes_jobs && simulation.has_pending_work();
        if next > limit || (next > end_ms && !is_extending) {
            break;
        }
        if paused.is_none() && at_ms.is_some_and(|at| at < next) {
            paused = Some(simulation.view(false));
        }
        let before = simulation.revision();
        simulation.run_events_at(next);
        if simulation.revision() != before {
            times.push(simulation.now);
            if is_extending {
                end_ms = end_ms.max(next + END_MARGIN_MS).min(limit);
            }
        }
    }
    times.dedup();
    let run = paused.unwrap_or_else(|| simulation.view(at_ms.is_none()));
    PlayRun { times, end_ms, ..run }
}

struct Simulation<'a> {
    scenario: &'a Scenario,
    payloads: Payloads,
    lanes: Vec<Lane>,
    now: i64,
    /// Index of the next script step.
    script_index: usize,
    lines: VecDeque<PlayLine>,
    total_lines: u64,
}

impl<'a> Simulation<'a> {
    fn new(scenario: &'a Scenario) -> Simulation<'a> {
        let payloads = Payloads::new(&scenario.payloads);
        let mut lanes = Vec::new();
        for (index, spec) in (0..).zip(&scenario.lanes) {
            lanes.push(Lane::new(index, spec.clone(), scenario, payloads.clone()));
        }
        Simulation { scenario, payloads, lanes, now: 0, script_index: 0, lines: VecDeque::new(), total_lines: 0 }
    }

    fn view(&self, is_finished: bool) -> PlayRun {
        let histories: Vec<_> = self.lanes.iter().map(Lane::history).collect();
        PlayRun {
            scenario: self.scenario.clone(),
            is_finished,
            end_ms: self.now,
            times: Vec::new(),
            lanes: self.lanes.iter().map(|lane| lane.view(&self.scenario.lanes, is_finished)).collect(),
            lines: self.lines.iter().cloned().collect(),
            lines_dropped: self.total_lines - self.lines.len() as u64,
            explanation: if is_finished { self.scenario.explanation.clone() } else { Vec::new() },
            differences: differences::find(&histories, &self.scenario.script[..self.script_index], &self.payloads),
        }
    }

    /// Returns a counter that increases with every visible change.
    fn revision(&self) -> u64 {
        self.lanes.iter().map(Lane::revision).sum()
    }

    fn has_pending_work(&self) -> bool {
        self.next_step().is_some() || self.lanes.iter().any(Lane::has_pending_work)
    }

    fn next_step(&self) -> Option<&'a ScriptStep> {
        self.scenario.script.get(self.script_index)
    }

    fn next_deadline(&self) -> Option<i64> {
        let lanes = self.lanes.iter().filter_map(Lane::next_deadline).map(|at| at.0);
        lanes.chain(self.next_step().map(|step| i64::from(step.at_ms))).min()
    }

    /// Advances to `next` and runs the lanes' due events, then the due script steps.
    fn run_events_at(&mut self, next: i64) {
        self.now = self.now.max(next);
        for lane in &mut self.lanes {
            lane.run_due(Timestamp(self.now));
        }
        while let Some(step) = self.next_step()
            && i64::from(step.at_ms) <= self.now
        {
            self.script_index += 1;
            self.run_step(step);
        }
        let new_lines: Vec<PlayLine> = self.lanes.iter_mut().flat_map(Lane::take_lines).collect();
        for line in new_lines {
            self.push_line(line);
        }
    }

    fn run_step(&mut self, step: &ScriptStep) {
        let now = Timestamp(self.now);
        if let Some(note) = &step.note {
            self.push_line(PlayLine { n: 0, t: self.now, lane: None, chip: None, text: note.clone() });
        }
        for (index, lane) in (0..).zip(&mut self.lanes) {
            match &step.act {
                ScriptAction::Add { v, key, queue } => {
                    let key = key.as_deref().unwrap_or(&self.scenario.key);
                    let queue = queue.as_deref().unwrap_or(&self.scenario.queue);
                    lane.add(now, *v, queue, key);
                }
                ScriptAction::Job { v, added_ms, step } => lane.repeat(now, (*v, *added_ms), *step),
                ScriptAction::Work { lane: Some(chosen), .. } if *chosen != index => {}
                ScriptAction::Work { what, .. } => lane.work(now, *what),
            }
        }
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
