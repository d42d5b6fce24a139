//! The sentence of a decision, its steps and its facts. These texts are made nowhere else.
//!
//! Everything comes from the `AddRecord` that the engine wrote at the moment of deciding; nothing is looked up or guessed
//! later, so a row keeps saying what was true when it was made.

use crate::api::view::{Fact, KeyFace};
use crate::text::notes;
use crate::text::owner::{ended_word, hold, holds, owner_is, owner_word, ttl_reset, ttl_text, window_of};
use crate::text::words::{self, ago, code, just_ago, left, plural, short_id, state_word, visible};
use onceover_engine::api::effects::AddRecord;
use onceover_engine::model::deduplication_rule::is_key_of_rule;
use onceover_engine::model::job_spec::JobSpec;
use onceover_engine::model::job_state::JobState;
use onceover_engine::model::key::{DecisionCode, FreedBy, FreedSeen, KeySeen};
use onceover_engine::time::Millis;

/// From this many microseconds on an add counts as slow.
const SLOW_US: u64 = 20_000;

/// Within this time after its job completed, an id is used again by the same request rather than by a new one.
const REPEAT_WITHIN: Millis = Millis(60_000);

/// One sentence, or two: what was done with the add, and why.
pub fn sentence(record: &AddRecord) -> String {
    let key = key_text(record);
    let owner = owner_id(record);
    let new = record.decision.job.as_ref().map_or_else(|| "(unknown)".to_owned(), short_id);
    match record.decision.code {
        DecisionCode::Created => created(record),
        DecisionCode::CreatedFreed => created_freed(record, &key),
        DecisionCode::CreatedTwin => {
            let freed = record.decision.freed.as_ref().map_or("lost the key", |freed| words::freed(freed.by));
            format!(
                "Created, but job {owner} is unfinished and also has key {key}. Earlier, that job {freed}. Both jobs can run."
            )
        }
        DecisionCode::CreatedAgain => created_again(record),
        DecisionCode::CreatedMarked => by_rule(record, &owner),
        DecisionCode::ExistingKey | DecisionCode::ExistingHash | DecisionCode::Extended if is_under_rule(record) => {
            by_rule(record, &owner)
        }
        DecisionCode::ExistingKey => {
            format!("Deduplicated: job {owner} {} key {key} {}.", holds(record), hold(record))
        }
        DecisionCode::ExistingJobId => {
            format!("Deduplicated: job {owner} ({}) has the same job ID and has not finished.", owner_word(record))
        }
        DecisionCode::ExistingElsewhere => elsewhere(record, &owner),
        DecisionCode::ExistingHash => format!("Deduplicated: job {owner} has the same payload hash, {key}."),
        DecisionCode::Extended => {
            format!("Extended: job {owner} ({}) keeps the key. {}", owner_word(record), ttl_reset(record))
        }
        DecisionCode::ExtendedNoTtl => {
            format!("Deduplicated: job {owner} holds the key. `extend` had no effect because the add has no `ttl`.")
        }
        DecisionCode::Replaced => format!(
            "Replaced: job {owner} ({}, {} made) is removed. The new job, {new}, has the new payload.",
            owner_word(record),
            plural(u64::from(record.decision.owner.as_ref().map_or(0, |owner| owner.attempts)), "attempt"),
        ),
        DecisionCode::Moved => {
            let state = state_after_admission(&record.add.spec).as_str();
            format!(
                "Key transferred: key {key} now belongs to job {new} ({state}). Job {owner} is active and keeps running."
            )
        }
        DecisionCode::NextHeld => {
            format!("Deferred: job {owner} is active. This add becomes a job when the active job finishes.")
        }
        DecisionCode::NextUpdated => format!(
            "Deferred: job {owner} is active. This add replaced an earlier deferred add, whose payload was discarded."
        ),
        DecisionCode::RejectedExtend => format!(
            "Rejected: job {owner} {}, and `extend` requires a job that is waiting to run. The TTL is reset to {} anyway.",
            owner_is(record),
            ttl_text(record),
        ),
        DecisionCode::RejectedDependents => {
            format!(
                "Rejected: job {owner} cannot be replaced because unfinished jobs depend on it. Nothing was changed."
            )
        }
        DecisionCode::RejectedInvalid | DecisionCode::RejectedLimit | DecisionCode::RejectedStorage => {
            record.decision.refusal.as_deref().map_or_else(|| "Rejected.".to_owned(), visible)
        }
    }
}

fn elsewhere(record: &AddRecord, owner: &str) -> String {
    let home = record.decision.elsewhere.as_deref().unwrap_or("another");
    let asked = code(&record.add.spec.queue);
    format!(
        "Deduplicated: job {owner} already exists in queue {}. Job IDs are shared by all queues, so nothing was added to {asked}.",
        code(home)
    )
}

/// What a queue's rule did, or would have done, with an add that named no key.
fn by_rule(record: &AddRecord, owner: &str) -> String {
    let (rule, state) = (rule_of(record), owner_word(record));
    match record.decision.code {
        DecisionCode::CreatedMarked => {
            format!("Created (dry run): {rule} would treat this add as a duplicate of job {owner} ({state}).")
        }
        DecisionCode::Extended => {
            format!("Extended: this add is a duplicate of job {owner} ({state}) under {rule}. {}", ttl_reset(record))
        }
        _ => format!("Deduplicated by {rule}: job {owner} {} the key {}.", holds(record), hold(record)),
    }
}

/// A plain creation: without a key, with a free one, or with one taken over from an owner that had ended.
fn created(record: &AddRecord) -> String {
    let (key, queue) = (key_text(record), code(&record.add.spec.queue));
    if let Some(before) = &record.key_before {
        let held = short_id(&before.owner_id);
        return match &record.decision.owner {
            Some(owner) => format!(
                "Created: `replace` took key {key} from job {held} ({}), which still held it {}.",
                state_word(owner.state),
                window_of(before, record.at),
            ),
            None => format!("Created: this job is the next run of job {held} and took over key {key}."),
        };
    }
    match (&record.add.dedup_key, &record.add.custom_id) {
        (Some(_), _) if record.add.spec.dedup.ttl == Some(Millis(0)) => {
            format!(
                "Created: no job held key {key} in {queue}. With a `ttl` of 0 the key is not held, so the next add also creates a job."
            )
        }
        (Some(_), _) => format!("Created: no job held key {key} in {queue}."),
        (None, Some(id)) => format!("Created: no unfinished job had the ID {}.", code(&id.to_string())),
        (None, None) => match notes::rule_skipped(&record.add) {
            Some(why) => format!("Created. {why}"),
            None => "Created: the add has no deduplication key or job ID.".to_owned(),
        },
    }
}

fn created_freed(record: &AddRecord, key: &str) -> String {
    let Some(freed) = &record.decision.freed else { return created(record) };
    format!(
        "Created: no job held key {key}. The previous owner, job {}, {} {}{}.",
        short_id(&freed.owner_id),
        words::freed(freed.by),
        ago(record.at.since(freed.at)),
        before_its_end(freed),
    )
}

/// An id is in use only until its job ends. Who takes it for a key is told.
fn created_again(record: &AddRecord) -> String {
    let id = record
        .add
        .custom_id
        .as_ref()
        .map_or_else(|| "this ID".to_owned(), |id| format!("the ID {}", code(&id.to_string())));
    let ended_at = record.decision.owner.as_ref().and_then(|owner| owner.ended_at);
    let when = ended_at.map_or_else(|| "earlier".to_owned(), |at| just_ago(record.at.since(at)));
    let ended = ended_word(record);
    format!("Created again: the job with {id} {ended} {when}. A job ID deduplicates only until its job finishes.")
}

/// How much of its window a freed key gave up.
fn before_its_end(freed: &FreedSeen) -> String {
    match freed.would_end_at {
        Some(end) if end > freed.at && freed.by != FreedBy::WindowEnded => {
            format!(", {} before the key would have expired", left(end.since(freed.at)))
        }
        Some(_) | None => String::new(),
    }
}

/// How the decision was reached, one step per line.
pub fn steps(record: &AddRecord) -> Vec<String> {
    let decision = &record.decision;
    let mut steps = Vec::new();
    if let Some(id) = &record.add.custom_id {
        let hit = matches!(decision.code, DecisionCode::ExistingJobId | DecisionCode::ExistingElsewhere);
        let found =
            if hit { format!("in use by an unfinished job ({})", owner_word(record)) } else { "not in use".to_owned() };
        steps.push(format!("Job ID lookup: {} is {found}.", code(&id.to_string())));
        if hit {
            steps.push("The job ID takes precedence, so the key was not checked.".to_owned());
        }
    }
    if let (Some(key), false) = (&record.add.dedup_key, is_id_hit(decision.code)) {
        if is_under_rule(record) {
            steps.push(format!("The add has no key, so {} assigned the key {}.", rule_of(record), code(key)));
        } else if record.add.spec.dedup.from_hash {
            steps.push(format!("The key is the hash of the payload: {}.", code(key)));
        }
        steps.push(key_look_up(record));
        steps.extend(strategy_steps(record));
    }
    if decision.code == DecisionCode::CreatedMarked {
        let (rule, owner) = (rule_of(record), owner_id(record));
        steps.push(format!(
            "The add has no key. It is a duplicate of job {owner} under {rule}, but the rule is in dry-run mode."
        ));
    }
    steps.extend(notes::rule_skipped(&record.add));
    steps.push(outcome(record));
    steps
}

fn is_id_hit(code: DecisionCode) -> bool {
    matches!(code, DecisionCode::ExistingJobId | DecisionCode::ExistingElsewhere)
}

fn key_look_up(record: &AddRecord) -> String {
    let key = key_text(record);
    match (&record.key_before, &record.decision.freed) {
        (Some(before), _) => format!(
            "Key lookup: {key} is held by job {} ({}), {}.",
            short_id(&before.owner_id),
            owner_word(record),
            window_of(before, record.at)
        ),
        (None, Some(freed)) => format!(
            "Key lookup: {key} is free. The previous owner, job {}, {} {}.",
            short_id(&freed.owner_id),
            words::freed(freed.by),
            ago(record.at.since(freed.at))
        ),
        (None, None) => format!("Key lookup: {key} is free."),
    }
}

/// What the options of the key requested, and what that means for the owner that was met.
fn strategy_steps(record: &AddRecord) -> Vec<String> {
    let dedup = &record.add.spec.dedup;
    let mut steps = Vec::new();
    if record.key_before.is_none() {
        return steps;
    }
    let extends = dedup.extend && dedup.ttl.is_some_and(|ttl| ttl.0 > 0);
    match (dedup.keep_last, dedup.replace, dedup.extend) {
        (true, _, _) => steps.push("`keepLastIfActive` is set.".to_owned()),
        (false, true, true) => {
            steps.push("Both `replace` and `extend` are set. `replace` takes precedence.".to_owned())
        }
        (false, true, false) => steps.push("`replace` is set.".to_owned()),
        (false, false, true) if extends => {
            steps.push(format!("`extend` is set, with a `ttl` of {}.", ttl_text(record)))
        }
        (false, false, true) => steps.push("`extend` is set, but has no effect without a `ttl`.".to_owned()),
        (false, false, false) => {
            steps.push("Neither `extend` nor `replace` is set, so the add is deduplicated.".to_owned())
        }
    }
    let standing = match record.decision.owner.as_ref().and_then(|owner| owner.state) {
        Some(JobState::Active) => "The owner is active",
        Some(state) if state.is_live() => "The owner has not started",
        Some(_) => "The owner has finished, but the key has not expired",
        None => "The owner no longer exists",
    };
    let then = match record.decision.code {
        DecisionCode::Replaced => "it is removed",
        DecisionCode::Moved => "it keeps running, and the key is transferred to the new job",
        DecisionCode::Created => "the key is transferred to the new job",
        DecisionCode::Extended => "the key's TTL is reset",
        DecisionCode::NextHeld | DecisionCode::NextUpdated => "the add is deferred until the owner finishes",
        DecisionCode::RejectedExtend => "the add is rejected, but the key's TTL is reset anyway",
        DecisionCode::RejectedDependents => "unfinished jobs depend on it, so it cannot be replaced",
        DecisionCode::ExistingKey
        | DecisionCode::ExistingHash
        | DecisionCode::ExtendedNoTtl
        | DecisionCode::CreatedFreed
        | DecisionCode::CreatedTwin
        | DecisionCode::CreatedAgain
        | DecisionCode::CreatedMarked
        | DecisionCode::ExistingJobId
        | DecisionCode::ExistingElsewhere
        | DecisionCode::RejectedInvalid
        | DecisionCode::RejectedLimit
        | DecisionCode::RejectedStorage => return steps,
    };
    steps.push(format!("{standing}: {then}."));
    steps
}

fn outcome(record: &AddRecord) -> String {
    let decision = &record.decision;
    match (&decision.job, &decision.refusal) {
        (_, Some(refusal)) => format!("The client received this error: {}", code(refusal)),
        (Some(job), None) if words::is_deduplicated(decision.code) => {
            format!("No job was created. The response contains the ID of job {}.", short_id(job))
        }
        (Some(job), None) => format!("Job {} was created.", short_id(job)),
        (None, None) => "No job was created.".to_owned(),
    }
}

/// What else to know about the add, above all what was dropped without an error.
pub fn facts(record: &AddRecord, took_us: u64) -> Vec<Fact> {
    let mut facts: Vec<Fact> = notes::facts(&record.add).collect();
    let mut fact = |label: String, text: String, warn| facts.push(Fact { label, text, warn });
    let noted = record.decision.facts;
    if noted.data_differs {
        let text = format!("Job {} keeps its original payload. This add has a different one.", owner_id(record));
        fact("payload discarded".to_owned(), text, true);
    }
    if noted.options_dropped {
        let asked: Vec<String> = crate::text::options::options(&record.add.spec, None)
            .iter()
            .map(|option| format!("`{}` {}", option.name, visible(&option.value)))
            .collect();
        let named = if asked.is_empty() { String::new() } else { format!(" ({})", asked.join(", ")) };
        let text = format!("Job {} keeps its original options. This add has different ones{named}.", owner_id(record));
        fact("options discarded".to_owned(), text, true);
    }
    if noted.key_not_taken {
        let text = format!("The add matched an existing job ID, so it did not take key {}.", key_text(record));
        fact("key not taken".to_owned(), text, true);
    }
    if noted.job_id_not_used
        && let Some(id) = &record.add.custom_id
    {
        let text =
            format!("The add matched an existing key, so no job was created with the ID {}.", code(&id.to_string()));
        fact("job ID not used".to_owned(), text, true);
    }
    if let Some(text) = twice(record) {
        fact("may run twice".to_owned(), text.to_owned(), true);
    }
    if let Some(home) = &record.decision.elsewhere {
        let text = format!("The existing job is in queue {}, not in {}.", code(home), code(&record.add.spec.queue));
        fact("other queue".to_owned(), text, true);
    }
    if let Some((index, of)) = record.bulk {
        fact(format!("bulk {index}/{of}"), format!("Entry {index} of {of} in a bulk add."), false);
    }
    if let Some(seq) = record.replay_of {
        fact(format!("replay of #{seq}"), format!("Replayed manually with the options of add #{seq}."), false);
    }
    if took_us >= SLOW_US {
        let took = words::duration(Millis(i64::try_from(took_us / 1_000).unwrap_or(i64::MAX)));
        fact(format!("slow {took}"), format!("The broker took {took} to respond to this add."), false);
    }
    facts
}

/// Why what the add asks for may be done twice.
fn twice(record: &AddRecord) -> Option<&'static str> {
    match record.decision.code {
        DecisionCode::CreatedTwin => Some("Two unfinished jobs have this key and can run at the same time."),
        DecisionCode::CreatedAgain if ran_lately(record) => Some(
            "If this add repeats the same request, the work runs twice. To deduplicate after a job finishes, use a deduplication key with a `ttl`.",
        ),
        _ => None,
    }
}

/// Whether a job with the same id completed so shortly before that the add may be the same request, sent twice.
fn ran_lately(record: &AddRecord) -> bool {
    let ended_at = record.decision.owner.as_ref().and_then(|owner| owner.ended_at);
    record.decision.may_run_twice() && ended_at.is_some_and(|at| record.at.since(at) < REPEAT_WITHIN)
}

/// Whether the row deserves attention.
pub fn warns(record: &AddRecord) -> bool {
    match record.decision.code {
        DecisionCode::ExistingElsewhere
        | DecisionCode::CreatedTwin
        | DecisionCode::RejectedExtend
        | DecisionCode::RejectedDependents
        | DecisionCode::RejectedInvalid
        | DecisionCode::RejectedLimit
        | DecisionCode::RejectedStorage => true,
        DecisionCode::CreatedAgain => ran_lately(record),
        DecisionCode::Created
        | DecisionCode::CreatedFreed
        | DecisionCode::CreatedMarked
        | DecisionCode::ExistingKey
        | DecisionCode::ExistingJobId
        | DecisionCode::ExistingHash
        | DecisionCode::Extended
        | DecisionCode::ExtendedNoTtl
        | DecisionCode::Replaced
        | DecisionCode::Moved
        | DecisionCode::NextHeld
        | DecisionCode::NextUpdated => record.decision.facts.data_differs,
    }
}

/// The key before and after the add. The state beside it is that of its owner then, as far as the decision saw it.
pub fn faces(record: &AddRecord) -> (Option<KeyFace>, Option<KeyFace>) {
    let met = |key: &KeySeen| record.decision.owner.as_ref().filter(|owner| owner.key == key.owner);
    let before = record.key_before.as_ref().map(|entry| face(entry, met(entry).and_then(|owner| owner.state)));
    let after = record.key_after.as_ref().map(|entry| {
        let new = record.decision.job_key == Some(entry.owner) && !words::is_deduplicated(record.decision.code);
        let state =
            if new { Some(state_after_admission(&record.add.spec)) } else { met(entry).and_then(|owner| owner.state) };
        face(entry, state)
    });
    (before, after)
}

fn face(key: &KeySeen, state: Option<JobState>) -> KeyFace {
    KeyFace {
        owner_id: key.owner_id.to_string(),
        owner_state: words::state_view(state),
        generation: key.owner.0,
        ttl_ms: key.window.ttl().map(|ttl| ttl.0),
        expires_at: key.window.end().map(|end| end.0),
    }
}

/// The state in which an admitted job starts.
pub fn state_after_admission(spec: &JobSpec) -> JobState {
    if spec.rare.as_ref().is_some_and(|rare| !rare.depends_on.is_empty()) {
        JobState::WaitingChildren
    } else if spec.delay.0 > 0 {
        JobState::Delayed
    } else if spec.priority > 0 {
        JobState::Prioritized
    } else {
        JobState::Waiting
    }
}

fn key_text(record: &AddRecord) -> String {
    record.add.dedup_key.as_ref().map_or_else(|| "(unknown)".to_owned(), |key| code(key))
}

/// Whether the key is that of its queue's rule: the program named none.
pub fn is_under_rule(record: &AddRecord) -> bool {
    record.add.dedup_key.as_deref().is_some_and(is_key_of_rule)
}

fn rule_of(record: &AddRecord) -> String {
    format!("the {} rule", code(&record.add.spec.queue))
}

fn owner_id(record: &AddRecord) -> String {
    record.decision.owner.as_ref().map_or_else(|| "(unknown)".to_owned(), |owner| short_id(&owner.id))
}

#[cfg(test)]
#[path = "explain_tests.rs"]
mod explain_tests;
