//! The warnings and notes that an add can have in any library.

use crate::api::view::{Fact, FactKind};
use crate::text::content::text_or_size;
use crate::text::decision::reasons::{idle_options, is_rescheduled, late_note};
use crate::text::notes::unknown_options_sentence;
use crate::text::versions;
use crate::text::words::{Tense, code};
use onceover_backend::trace::{Feature, Library};
use onceover_backend::{Add, Decision, System, job_options, join_list};

/// An ID that is reused this soon after its job completed probably comes from a repeated request.
pub(super) const REPEAT_WITHIN_MS: i64 = 60_000;
/// The part of an overwritten payload that a warning quotes.
const OVERWRITTEN_BYTES_MAX: usize = 200;
/// The edits by which a misspelled option may differ from the one that is suggested.
const TYPO_DISTANCE_MAX: usize = 2;

pub const LONG_ID: &str = "`jobId` is a number with more than 14 digits. Redis rounds such a number, so the job would arrive \
    without its payload, and similar IDs would count as duplicates. Use a string with a prefix, such as `user-42`.";

fn warning(label: &str, text: String) -> Fact {
    Fact { label: label.to_owned(), text, warn: true, kind: None }
}

fn note(label: &str, text: String) -> Fact {
    Fact { warn: false, ..warning(label, text) }
}

/// Returns the note that replaces the warning about a discarded payload if only timestamps and trace IDs differ.
pub fn incidental_difference(add: &Add) -> Option<Fact> {
    let fields = &add.trace.incidental_fields;
    let names = join_list(fields.iter().map(|path| code(path)), "and");
    let text = format!("The payload differs from the existing job's only in {names}.");
    (!fields.is_empty()).then(|| note("only a timestamp or trace ID differs", text))
}

pub(super) fn payload_discarded(job: &str, tense: Tense) -> Fact {
    let (keeps, has) = (tense.pick("kept", "keeps"), tense.pick("had", "has"));
    let text = format!("Job {job} {keeps} its original payload. This add {has} a different one.");
    Fact { kind: Some(FactKind::PayloadDiscarded), ..warning("payload discarded", text) }
}

pub(super) fn options_discarded(job: &str, options: &[String], tense: Tense) -> Fact {
    let (keeps, has) = (tense.pick("kept", "keeps"), tense.pick("had", "has"));
    let named = if options.is_empty() { String::new() } else { format!(" ({})", options.join(", ")) };
    warning(
        "options discarded",
        format!("Job {job} {keeps} its original options. This add {has} different ones{named}."),
    )
}

pub(super) fn key_not_taken(key: &str, tense: Tense) -> Fact {
    warning(
        "key not taken",
        format!("The job ID is checked first, so the key {} {} ignored.", code(key), tense.pick("was", "will be")),
    )
}

pub(super) fn job_id_not_used(id: &str, tense: Tense) -> Fact {
    warning(
        "job ID not used",
        format!("The key is in use, so no job {} created with the ID {}.", tense.pick("was", "will be"), code(id)),
    )
}

pub(super) fn may_run_twice(has_same_id: bool) -> Fact {
    let text = match has_same_id {
        true => "If this add repeats the same request, the work runs twice.",
        false => "At the time of this add, another job with this key had not finished, so both could run at once.",
    };
    warning("may run twice", text.to_owned())
}

/// Returns the warnings and notes of an add that a backend or the Redis server has reported.
pub fn traced_facts(add: &Add) -> Vec<Fact> {
    let (job, past) = (code(add.job.as_deref().unwrap_or_default()), Tense::Past);
    let mut facts = Vec::from_iter(add.has_lost_change().then(|| payload_discarded(&job, past)));
    facts.extend(incidental_difference(add));
    facts.extend(unknown_options(add).map(|text| warning("unknown option", text)));
    facts.extend(unused_options(add).into_iter().map(|(_, text)| warning("option had no effect", text)));
    if add.trace.has_long_id {
        facts.push(warning("Redis would round this ID", LONG_ID.to_owned()));
    }
    if add.trace.late_edit_at.is_some() {
        let text = "The job's payload was edited after its last run had started, so no run received the change.";
        facts.push(warning("edited too late", text.to_owned()));
    }
    facts.extend(custom_options(add));
    facts.extend(discarded_options(add));
    if let Some((key, id)) = add.key.as_ref().zip(add.requested_id.as_ref()).filter(|_| add.is_dropped()) {
        facts.push(if add.decision == Decision::ExistingJobId {
            key_not_taken(key, past)
        } else {
            job_id_not_used(id, past)
        });
    }
    if let Some(previous) = add.trace.previous.as_ref().filter(|previous| previous.may_run_twice()) {
        let is_recent = previous.since.is_some_and(|at| add.at.saturating_sub(at) < REPEAT_WITHIN_MS);
        // BullMQ and Bull free an ID only if the program removes the job.
        let is_freed = add.trace.library.is_some_and(is_redis_library) && previous.has_same_id;
        if is_freed && is_recent {
            facts.push(note(
                "ID reused",
                "A job with this ID has just completed and been removed, so the work runs again.".to_owned(),
            ));
        } else if is_recent || !previous.has_same_id {
            facts.push(may_run_twice(previous.has_same_id));
        }
    }
    facts.extend(overwritten(add));
    facts.extend(shared_notes(add));
    facts
}

/// Names the options of a duplicate that differ from the existing job's, and had no effect.
pub(super) fn discarded_options(add: &Add) -> Option<Fact> {
    let is_applied = |name: &str| name == "delay" && is_rescheduled(add);
    let discarded = add.trace.options.as_ref()?.discarded.iter().filter(|name| !is_applied(name));
    let names: Vec<String> = discarded.map(|name| code(name)).collect();
    (!names.is_empty()).then(|| options_discarded(&code(add.job.as_deref().unwrap_or_default()), &names, Tense::Past))
}

/// Explains that the queue's counter has reached a custom ID.
pub(super) fn overwritten(add: &Add) -> Option<Fact> {
    let old = add.trace.overwritten.as_ref()?;
    let mut data = old.data.clone();
    data.truncate(OVERWRITTEN_BYTES_MAX);
    let job = code(add.job.as_deref()?);
    let effect = if old.state.is_unfinished() {
        "Its payload is lost, and the new job can run twice"
    } else {
        "Its payload is lost"
    };
    let text = format!(
        "The queue's counter reached {job}, the custom ID of an existing job, so this add overwrote that job. {effect}. The lost payload was {}. Do not use plain numbers as job IDs.",
        code(&text_or_size(&data))
    );
    Some(warning("job overwritten", text))
}

/// Returns the notes about a late duplicate, and about idle options that the explanation does not already name.
pub fn shared_notes(add: &Add) -> impl Iterator<Item = Fact> {
    let late = late_note(add).map(|text| match add.is_late() {
        Some(_) => Fact { warn: false, kind: Some(FactKind::Late), ..warning("late duplicate", text) },
        None => Fact { warn: false, ..warning("possibly late", text) },
    });
    let is_own_engine = add.trace.library.is_some_and(|library| library.system == System::Onceover);
    let is_explained = if is_own_engine { add.decision.as_str() == "extended.no_ttl" } else { add.is_dropped() };
    let idle = Some(idle_options(add).join(" ")).filter(|text| !text.is_empty() && !is_explained);
    late.into_iter().chain(idle.map(|text| Fact { warn: false, ..warning("option had no effect", text) }))
}

fn is_redis_library(library: Library) -> bool {
    matches!(library.system, System::BullMq | System::Bull)
}

/// Returns whether an unknown option is probably a mistake. BullMQ and Bull pass any option on to the worker, which frameworks rely on.
fn is_mistake(library: Library, path: &str) -> bool {
    let newest = Library { newest_feature: Some(Feature::Reschedule), ..library };
    !is_redis_library(library)
        || path.starts_with("deduplication.")
        || path.starts_with("debounce.")
        || job_options::known(newest).any(|known| known == path)
        || intended_option(library, path).is_some()
}

fn unknown_paths(add: &Add, are_mistakes: bool) -> Vec<String> {
    let Some((library, options)) = add.trace.library.zip(add.trace.options.as_ref()) else { return Vec::new() };
    options.unknown.iter().filter(|path| is_mistake(library, path) == are_mistakes).cloned().collect()
}

/// Returns the paths of the options that the library ignored, and that are probably mistakes.
pub fn mistaken_options(add: &Add) -> Vec<String> {
    unknown_paths(add, true)
}

/// Returns each option that the library accepted without doing what it asks for, with an explanation.
pub fn unused_options(add: &Add) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for name in add.trace.options.iter().flat_map(|options| &options.unused) {
        if name != "repeat" {
            found.push((name.clone(), format!("{} has no `id`, so the job is not deduplicated.", code(name))));
        } else if add.schedule.is_none() {
            let text = "`repeat` created no schedule, so the job runs only once. BullMQ 6 and bulk adds ignore this option. Use `upsertJobScheduler`.";
            found.push((name.clone(), text.to_owned()));
        }
    }
    found
}

fn custom_options(add: &Add) -> Option<Fact> {
    let paths = unknown_paths(add, false);
    let names = join_list(paths.iter().map(|path| code(path)), "or");
    let text = format!("The library does not use {names}, but the worker can read `job.opts`.");
    (!paths.is_empty()).then(|| note("custom option", text))
}

pub(super) fn unknown_options(add: &Add) -> Option<String> {
    mistakes_sentence(add.trace.library?, &mistaken_options(add))
}

/// Names the options that the library ignored, and what may have been meant.
pub fn mistakes_sentence(library: Library, unknown: &[String]) -> Option<String> {
    let mut text = unknown_options_sentence(unknown)?;
    let newest = Library { newest_feature: Some(Feature::Reschedule), ..library };
    for path in unknown {
        if job_options::known(newest).any(|known| known == path)
            && let Some(version) = versions::required(library.system, job_options::feature(path))
        {
            text += &format!(" {} needs {version}.", code(path));
        } else if let Some(name) = intended_option(library, path) {
            text += &format!(" Did you mean `{name}`?");
        }
    }
    Some(text)
}

fn intended_option(library: Library, path: &str) -> Option<&'static str> {
    let last_part = |path: &str| path.rsplit('.').next().unwrap_or_default().to_ascii_lowercase();
    let name = match (library.system, path) {
        (System::Onceover | System::Bunqueue, _) => return None,
        (_, "id" | "customId") => "jobid".to_owned(),
        (_, "retries" | "retry" | "maxAttempts" | "maxRetries") => "attempts".to_owned(),
        (_, "deduplication.key" | "debounce.key") => "id".to_owned(),
        (System::Bull, "deduplication") => "debounce".to_owned(),
        (System::BullMq, "debounce" | "dedup" | "dedupe" | "deduplicate" | "uniqueKey") => "deduplication".to_owned(),
        _ => last_part(path),
    };
    let distances = job_options::known(library).map(|known| (strsim::osa_distance(&name, &last_part(known)), known));
    distances.min().filter(|(distance, _)| *distance <= TYPO_DISTANCE_MAX.min(name.len() / 3)).map(|(_, known)| known)
}
