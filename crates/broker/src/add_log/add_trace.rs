//! Gathers the same facts for the adds of every library. Recording stores only what would be lost, and reading derives the rest.

use crate::add_log::add_ring::Ring;
use crate::add_log::job_index::Name;
use crate::add_log::scripted::{ScriptedAdd, options_to_json};
use crate::add_log::{AddEntry, AddLog, AddSource, LoggedAdd};
use crate::common::limits::LOGGED_OWNER_DATA_BYTES_MAX;
use onceover_backend::incidental::Differences;
use onceover_backend::record::Run;
use onceover_backend::trace::{
    AddOptions, AddTrace, Expiry, Feature, JobEvent, JobEventKind, KeyEnd, Library, PreviousJob, has_started,
};
use onceover_backend::{Add, Decision, Dedup, JobState, QueueName, System, job_options};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::job_spec::Payload;
use onceover_engine::model::job_state::JobState as EngineState;
use onceover_engine::model::key::{DecisionCode as Code, FreedBy, ObservedKey, ObservedOwner};
use onceover_wire::json::to_json;

impl AddEntry {
    /// Returns `None` if the decision is unknown.
    #[must_use]
    pub fn code(&self) -> Option<Code> {
        match &self.add {
            LoggedAdd::Decided(record) => Some(record.decision.code),
            LoggedAdd::Invalid(_) => Some(Code::RejectedInvalid),
            LoggedAdd::Scripted(add) => add.decision,
        }
    }

    /// Returns the ID of the job that a deferred BullMQ add became.
    #[must_use]
    pub fn deferred_job(&self) -> Option<&str> {
        self.job.as_ref()?.deferred_job.as_deref()
    }

    /// Returns the runs of the add's job, without their workers and stack traces.
    #[must_use]
    pub fn runs(&self) -> Vec<Run> {
        let runs = self.record.iter().flat_map(|record| &record.runs);
        runs.map(|run| Run {
            ended_at: run.ended_at,
            outcome: run.outcome,
            error: run.error.clone(),
            ..Run::started(run.started_at, None)
        })
        .collect()
    }

    fn events(&self) -> &[JobEvent] {
        self.job.as_ref().map_or(&[], |job| &job.events)
    }

    pub(crate) fn has_event(&self, kind: JobEventKind) -> bool {
        self.events().iter().any(|event| event.kind == kind)
    }

    #[must_use]
    pub fn trace(&self) -> AddTrace {
        let trace = match &self.add {
            LoggedAdd::Decided(record) => engine_trace(record, self.ends_deferral()),
            LoggedAdd::Invalid(_) => AddTrace::default(),
            LoggedAdd::Scripted(add) => scripted_trace(add),
        };
        // The broker's own adds are meant to follow an earlier job.
        let previous = trace.previous.filter(|_| !matches!(self.source, AddSource::Broker));
        let end = self.record.as_ref().and_then(|record| record.end()).map(Box::new);
        let Differences { paths, is_change } = self.differences().unwrap_or_default();
        let (changed_fields, incidental_fields) = if is_change { (paths, Vec::new()) } else { (Vec::new(), paths) };
        let ready_at =
            self.at().0.saturating_add_unsigned(trace.options.as_ref().map_or(0, |options| options.delay_ms));
        let runs = self.record.as_ref().map(|record| record.ended_runs(ready_at)).unwrap_or_default();
        AddTrace {
            is_late: self.is_late,
            call_site: self.call_site().cloned(),
            status: self.status.clone(),
            late_edit_at: self.late_edit().map(|edit| edit.at),
            job: self.job.clone(),
            previous,
            end,
            incidental_fields,
            changed_fields,
            runs,
            ..trace
        }
    }

    fn differences(&self) -> Option<Differences> {
        if let Some(add) = self.scripted() {
            let kept = add.existing_data.as_ref()?.text()?;
            let sent = add.data.as_ref()?.text()?;
            return (kept.len().max(sent.len()) <= LOGGED_OWNER_DATA_BYTES_MAX)
                .then(|| Differences::between(sent, kept, self.at().0))?;
        }
        let record = self.decided().filter(|record| record.decision.facts.data_differs)?;
        let kept = self.owner_data.as_deref().filter(|_| self.data_bytes <= LOGGED_OWNER_DATA_BYTES_MAX)?;
        Differences::between(&to_json(record.add.data.as_deref()?), &to_json(kept), self.at().0)
    }

    /// Returns the add as a backend reports it. A bunqueue add lacks its payload and explanation.
    #[must_use]
    pub fn to_add(&self) -> Add {
        if let Some(add) = self.scripted() {
            return add.to_add(self);
        }
        let queue = QueueName { prefix: None, name: self.queue().unwrap_or_default().to_owned() };
        let code = self.code().map_or(Decision::Unknown, |code| Decision::parse(code.as_str()));
        let decision = self.decided().map(|record| &record.decision);
        let owner = decision.and_then(|decision| decision.owner.as_ref());
        Add {
            job: decision.and_then(|decision| decision.job.as_ref()).map(ToString::to_string),
            key: self.key().map(str::to_owned),
            requested_id: self.custom_id(),
            replaced_job: owner.filter(|_| code == Decision::Replaced).map(|owner| owner.id.to_string()),
            existing_state: owner.map(owner_state),
            is_payload_discarded: decision.is_some_and(|decision| decision.facts.data_differs),
            trace: self.trace(),
            ..Add::new(queue, self.at().0, self.seq.to_string(), code)
        }
    }
}

pub(crate) fn owner_state(owner: &ObservedOwner) -> JobState {
    owner.state.and_then(|state| JobState::parse(state.as_str())).unwrap_or(JobState::Gone)
}

fn engine_trace(record: &AddRecord, ends_deferral: bool) -> AddTrace {
    let (spec, expiry) =
        (&record.add.spec, |key: &ObservedKey| key.window.end().map_or(Expiry::Never, |end| Expiry::At(end.0)));
    let dedup = Dedup {
        ttl_ms: spec.dedup.ttl.map(|ttl| ttl.0.unsigned_abs()),
        extend: spec.dedup.extend,
        replace: spec.dedup.replace,
        keep_last: spec.dedup.keep_last,
        reschedule: false,
        is_inferred: false,
    };
    let (delay_ms, unknown) = (spec.delay.0.unsigned_abs(), record.add.unknown_options().to_vec());
    let has_debounce = spec.rare.as_ref().is_some_and(|rare| rare.debounce_id.is_some());
    AddTrace {
        library: Some(Library { system: System::Onceover, newest_feature: Some(Feature::KeepLast) }),
        options: Some(Box::new(AddOptions { dedup, has_debounce, delay_ms, unknown, ..AddOptions::default() })),
        key_before: record.key_before.as_ref().map(expiry),
        key_after: record.key_after.as_ref().map(expiry),
        previous: engine_previous(record).map(Box::new),
        ends_deferral: spec.dedup.keep_last.then_some(ends_deferral),
        deferred_behind: record.decision.deferred_behind.as_ref().map(ToString::to_string),
        is_in_flow: record.add.is_in_flow(),
        batch: if record.add.is_in_flow() { record.bulk } else { None },
        ..AddTrace::default()
    }
}

fn engine_previous(AddRecord { decision, .. }: &AddRecord) -> Option<PreviousJob> {
    let key_end = decision.freed.as_ref().and_then(|freed| match freed.by {
        FreedBy::TtlExpired => Some(KeyEnd::Expired(freed.at.0)),
        FreedBy::ReleasedByClient | FreedBy::ReleasedManually | FreedBy::RuleRemoved => {
            Some(KeyEnd::Released(freed.at.0))
        }
        _ => None,
    });
    let (id, state, since) = match (decision.code, &decision.owner, &decision.freed) {
        (Code::CreatedTwin | Code::CreatedAgain, Some(owner), _) => (&owner.id, owner_state(owner), owner.finished_at),
        (Code::CreatedFreed, _, Some(freed)) => {
            let state = match freed.by {
                FreedBy::Completed => JobState::Completed,
                FreedBy::Failed | FreedBy::TimedOut | FreedBy::Stalled => JobState::Failed,
                _ => JobState::Gone,
            };
            (&freed.owner_id, state, key_end.is_none().then_some(freed.at))
        }
        _ => return None,
    };
    let has_same_id = decision.code == Code::CreatedAgain;
    Some(PreviousJob { id: id.to_string(), state, since: since.map(|at| at.0), has_same_id, key_end })
}

fn scripted_trace(add: &ScriptedAdd) -> AddTrace {
    let json =
        |options: &Option<Payload>| options_to_json(options.as_deref()?).text()?.parse::<serde_json::Value>().ok();
    let options = json(&add.options);
    let has_parent = options.as_ref().is_some_and(|options| !options["parent"].is_null());
    let options = add.library.zip(options).map(|(library, options)| {
        let age_ms = add.existing_at.map(|at| add.at.since(at).0);
        Box::new(job_options::parse(
            library,
            &options,
            json(&add.existing_options).as_ref().map(|existing| (existing, age_ms)),
        ))
    });
    AddTrace {
        library: add.library,
        options,
        key_before: add.key_before,
        key_after: add.key_after,
        previous: add.previous.clone(),
        overwritten: add.overwritten.clone(),
        is_in_flow: add.has_children || has_parent,
        batch: add.batch,
        has_long_id: add.has_long_id,
        ..AddTrace::default()
    }
}

pub(super) fn is_dropped(code: Code) -> bool {
    matches!(
        code,
        Code::ExistingKey
            | Code::ExistingHash
            | Code::ExistingJobId
            | Code::Extended
            | Code::ExtendedNoTtl
            | Code::RejectedExtend
    )
}

/// Returns whether an add that has just arrived is a late duplicate.
#[inline]
pub(crate) fn is_late(ring: &Ring, add: &LoggedAdd) -> Option<bool> {
    match add {
        // The engine releases the key of a job that is removed unfinished.
        LoggedAdd::Decided(record) if is_dropped(record.decision.code) => Some(matches!(
            record.decision.owner.as_ref()?.state,
            None | Some(EngineState::Active | EngineState::Completed | EngineState::Failed)
        )),
        LoggedAdd::Scripted(add) if is_dropped(add.decision?) && !add.job.as_ref()?.starts_with("repeat:") => {
            has_started(add.existing_state?).or_else(|| Some(creator(ring, add)?.has_event(JobEventKind::Started)))
        }
        _ => Some(false),
    }
}

/// Returns the newest logged add that created a job with the ID that `add` returned.
fn creator<'a>(ring: &'a Ring, add: &ScriptedAdd) -> Option<&'a AddEntry> {
    ring.creator(Name::ScriptedJob(&add.queue, add.job.as_deref()?)).filter(|entry| !entry.is_lost())
}

/// Completes a new add with what the log knows about the job that had its key or ID.
pub(crate) fn link_scripted(log: &AddLog, add: &mut ScriptedAdd) {
    let ring = &log.keyed;
    if add.decision == Some(Code::Created) {
        add.previous = previous_owner(log, add).or_else(|| previous_with_id(ring, add)).map(Box::new);
    } else if add.decision.is_some_and(is_dropped)
        && let Some(first) = creator(ring, add).and_then(AddEntry::scripted)
    {
        if first.options != add.options {
            add.existing_options.clone_from(&first.options);
            add.existing_at = Some(first.at);
        }
        if add.is_owner_gone
            && first.key == add.key
            && let Some((kept, sent)) = first.data.as_ref().zip(add.data.as_ref())
        {
            add.existing_data = (kept.is_loaded() && !kept.is_same_json(sent)).then(|| kept.clone());
        }
    }
}

fn previous_with_id(ring: &Ring, add: &ScriptedAdd) -> Option<PreviousJob> {
    let job = PreviousJob::after(add.custom_id.as_ref()?, creator(ring, add)?.events());
    Some(job.with_reused_id())
}

fn previous_owner(log: &AddLog, add: &ScriptedAdd) -> Option<PreviousJob> {
    let ring = &log.keyed;
    let adds = ring.scripted.get(&add.queue, add.key.as_ref()?);
    let creator = ring.get(adds.creator).filter(|entry| !entry.is_lost())?;
    let job = PreviousJob::after(creator.deferred_job().or(creator.scripted()?.job.as_deref())?, creator.events());
    // The job's end may have been lost in a crash.
    let is_before_gap = log.gaps().last().is_some_and(|gap| job.since.unwrap_or(creator.at().0) < gap.to);
    if is_before_gap && job.state.is_unfinished() {
        return None;
    }
    let release = creator.events().iter().rfind(|event| event.kind == JobEventKind::KeyReleased);
    let key_end = match (release, ring.get(adds.newest)?.scripted()?.key_after) {
        (Some(release), _) if !job.state.is_unfinished() && job.since == Some(release.at) => None,
        (Some(release), _) => Some(KeyEnd::Released(release.at)),
        (None, Some(Expiry::At(at))) if at <= add.at.0 => Some(KeyEnd::Expired(at)),
        (None, _) => None,
    };
    Some(PreviousJob { key_end, ..job })
}
