//! Answers what an add with a key or job ID would do now (docs/cli.md, "why").
//!
//! `server` gathers the facts from any backend. The answer is built from them here, so it does not depend on the front end.

pub mod recent;
pub mod server;

pub use server::ask;
pub(crate) use server::recent_adds;

use crate::redis_name;
use crate::why::recent::RecentAdds;
use onceover_backend::{Add, Decision, JobState, Key, KeyKind, Queue, QueueName, System};
use onceover_views::api::view::{BlockKind, Diagnosis, Why, WhySearch};
use onceover_views::text::decision::late_summary;
use onceover_views::text::diagnosis::{Context, add_doubts, advise_on_payloads, collision, diagnose, unused};
use onceover_views::text::queue_health::is_owner_ready;
use onceover_views::text::rule::{self, DeduplicationRule};
use onceover_views::text::words::{code, count, plural};
use serde_json::{Value, json};

pub const EMPTY_TEXT: &str =
    "The key or job ID is empty. An add without either is never a duplicate, unless its queue has a rule.";
/// Answers that a search of all queues returns.
const SEARCH_ANSWERS_MAX: usize = 5;

/// An answer, and the complete adds behind [`Why::recent_adds`].
#[derive(Debug)]
pub struct Answer {
    pub why: Why,
    pub adds: Vec<Add>,
}

/// What a server knows about a text in one queue.
pub struct Facts {
    pub queue: QueueName,
    pub text: String,
    pub system: System,
    pub rule: Option<DeduplicationRule>,
    pub key: Option<Key>,
    pub job_id: Option<Key>,
    /// The job that is stored under the name that the key would have.
    pub colliding_job: Option<Key>,
    /// Why the job that holds the job ID cannot be removed.
    pub cannot_remove: Option<String>,
    /// Why the key's owner cannot be removed, if it has a custom ID.
    pub cannot_remove_owner: Option<String>,
    /// Why the job that holds the job ID, or its failed child, cannot be retried.
    pub cannot_retry: Option<String>,
    /// Why the failed child of the key's owner cannot be retried.
    pub cannot_retry_child: Option<String>,
    /// The key of the job that holds the job ID, if another job holds that key.
    pub second_block: Option<Key>,
    /// The state of a finished job in this queue that has the text as its ID, but no longer blocks adds.
    pub finished: Option<JobState>,
    /// The state of [`Facts::queue_of_ready_owner`].
    pub owner_queue: Option<Queue>,
    /// Why any prediction for this queue can be wrong.
    pub doubts: Vec<String>,
    pub recent: RecentAdds,
    /// The custom job ID of the newest add with this key, if that ID still blocks adds.
    pub blocking_id: Option<String>,
    /// The text without its surrounding quotes and spaces, if only that is blocked.
    pub blocked_bare_text: Option<String>,
    /// Whether the key has outlived its queue.
    pub is_queue_deleted: bool,
}

impl Facts {
    /// Creates the facts for a text that is not in use.
    pub fn new(queue: QueueName, text: &str, system: System) -> Facts {
        Facts {
            queue,
            text: text.to_owned(),
            system,
            rule: None,
            key: None,
            job_id: None,
            colliding_job: None,
            cannot_remove: None,
            cannot_remove_owner: None,
            cannot_retry: None,
            cannot_retry_child: None,
            second_block: None,
            finished: None,
            owner_queue: None,
            doubts: Vec::new(),
            recent: RecentAdds::default(),
            blocking_id: None,
            blocked_bare_text: None,
            is_queue_deleted: false,
        }
    }

    pub fn answer(mut self, server: Option<&[String]>) -> Answer {
        let id_caveat = self.id_caveat();
        if id_caveat.is_some() {
            self.job_id = None;
            if let Some(adds) = &mut self.recent.rows {
                adds.retain(|add| add.key.as_ref() == Some(&self.text) || add.trace.client_error().is_some());
            }
        }
        let context = Context {
            queue: &self.queue,
            system: self.system,
            server,
            discards_deferred: false,
            cannot_remove: self.cannot_remove.as_deref(),
            cannot_retry: self.cannot_retry.as_deref(),
            second_block: self.second_block.as_ref(),
            owner_queue: self.owner_queue.as_ref(),
        };
        let key_context = Context {
            cannot_remove: self.cannot_remove_owner.as_deref(),
            cannot_retry: self.cannot_retry_child.as_deref(),
            ..context
        };
        let mut held: Vec<&Key> = self.key.iter().chain(&self.job_id).collect();
        held.sort_by_key(|key| (!key.is_stuck(), !key.blocks_adds(), key.lasting_block().is_none()));
        let collision = self.colliding_job.as_ref().map(|job| collision(&self.text, job, context));
        let describe = |key: &Key| match key.kind {
            KeyKind::Key => diagnose(key, key_context),
            KeyKind::JobId => diagnose(key, context),
        };
        let mut diagnoses = collision.into_iter().chain(held.into_iter().map(describe));
        let mut diagnosis = diagnoses.next().unwrap_or_else(|| unused(&self.text, context));
        let mut also = diagnoses.next();
        if let Some(caveat) = id_caveat.filter(|_| diagnosis.kind.is_none()) {
            let (queue, text) = (code(&self.queue.short()), code(&self.text));
            // Any remaining add that was sent shows that the program uses the text as a key.
            if self.recent.rows.iter().flatten().all(|add| add.trace.client_error().is_some()) {
                "Not blocked as a key, but not usable as a job ID".clone_into(&mut diagnosis.title);
            }
            diagnosis.explanation =
                format!("New jobs with key {text} are not blocked in {queue}. No job holds that key. {caveat}");
        }
        self.add_hints(&mut diagnosis);
        also.iter_mut().chain([&mut diagnosis]).for_each(|diagnosis| add_doubts(diagnosis, &self.doubts));
        advise_on_payloads(&mut diagnosis, self.recent.rows.as_deref().unwrap_or_default());
        let why = Why {
            prefix: self.queue.prefix,
            queue: self.queue.name,
            key: self.text,
            diagnosis,
            also,
            recent_adds: self.recent.summaries(),
            recent_adds_note: self.recent.full_note(),
            late_duplicates: self.recent.rows.as_deref().and_then(late_summary),
        };
        Answer { why, adds: self.recent.rows.unwrap_or_default() }
    }

    /// Answers without commands and without listing the recent adds.
    pub fn brief_answer(self) -> Why {
        Why { recent_adds: None, recent_adds_note: None, ..self.answer(None).why }
    }

    /// Adds what the user may have meant, and what else can drop the add.
    fn add_hints(&self, diagnosis: &mut Diagnosis) {
        if let Some(suggestion) = redis_name::suggestion(&self.queue, &self.text).filter(|_| diagnosis.kind.is_none()) {
            "This looks like a name in Redis".clone_into(&mut diagnosis.title);
            diagnosis.certain = false;
            diagnosis.explanation = format!("{suggestion} No job holds the whole text as a key or job ID.");
        }
        if diagnosis.kind == Some(BlockKind::JobId) && self.system.is_reserved_job_id(&self.text) {
            diagnosis.explanation += &format!(
                " Do not use this ID again: {} stores the queue's own data under that name, so the job can make adds or workers fail with a WRONGTYPE error.",
                self.system.name()
            );
        }
        if let Some(state) = self.finished.filter(|_| diagnosis.kind.is_none()) {
            let (id, state) = (code(&self.text), state.as_str());
            diagnosis.explanation +=
                &format!(" Job {id} has {state}, and a job ID deduplicates only until its job finishes.");
        }
        if self.is_queue_deleted {
            diagnosis.explanation += " The queue no longer exists, but keys can outlive `obliterate()`.";
        }
        if let Some(note) = self.rule_note(diagnosis) {
            diagnosis.explanation += &format!(" {note}");
        }
        if let Some(id) = &self.blocking_id
            && !diagnosis.blocked
        {
            diagnosis.explanation += &format!(
                " However, the last add with this key also had the job ID {}, which still blocks adds. Check that ID too.",
                code(id)
            );
        }
        if let Some(bare) = &self.blocked_bare_text {
            "This text has extra quotes or spaces".clone_into(&mut diagnosis.title);
            diagnosis.certain = false;
            diagnosis.explanation = format!(
                "Did you mean {}? New jobs with that key or job ID are blocked. No job holds the text as it was typed.",
                code(bare)
            );
        }
    }

    /// Returns the queue whose state explains why an owner has not started.
    pub fn queue_of_ready_owner(&self) -> Option<&QueueName> {
        self.key.iter().chain(&self.job_id).find(|key| is_owner_ready(key)).map(|key| &key.queue)
    }

    /// Returns whether there is an answer although the server does not list the queue. A rule, or an ID that is in use in another
    /// queue, also applies to a queue that has never had a job.
    pub fn shows_queue_is_in_use(&self) -> bool {
        self.key.is_some() || self.job_id.is_some() || self.rule.is_some()
    }

    /// Explains why the text cannot be a custom job ID on this system. It is then treated only as a key, so that the key `42` is not
    /// confused with job 42.
    fn id_caveat(&self) -> Option<String> {
        let system = self.system.name();
        // Early versions and clients in other languages accept any ID.
        let has_blocked = self
            .recent
            .rows
            .iter()
            .flatten()
            .any(|add| add.decision == Decision::ExistingJobId || add.requested_id.as_ref() == Some(&self.text))
            || self.job_id.as_ref().and_then(|id| id.duplicates).is_some_and(|duplicates| duplicates.count > 0);
        let is_custom = self.job_id.as_ref().is_some_and(|id| !id.is_generated_id);
        let is_number = self.text.bytes().all(|byte| byte.is_ascii_digit());
        let is_in_use = is_custom || (is_number && has_blocked);
        if let Some(reason) = self.system.job_id_rejection(&self.text).filter(|_| !is_in_use) {
            let mut text =
                format!("Do not use it as `jobId`: {system} for Node.js rejects the add, because the ID {reason}.");
            if is_number && self.job_id.is_some() {
                text += " BullMQ 4 and the Python client accept the ID, but ignore the add, because a job has it as its generated ID.";
            }
            return Some(text);
        }
        let is_reserved =
            self.system.is_reserved_job_id(&self.text) || self.system.is_reserved_for_schedules(&self.text);
        (is_reserved && self.job_id.is_none()).then(|| {
            format!("Do not use it as `jobId`: {system} can store the queue's own data under that name, and then ignores or rejects the add.")
        })
    }

    /// Points to the queue's rule, which can be the reason for a missing job although the text blocks nothing.
    fn rule_note(&self, diagnosis: &Diagnosis) -> Option<String> {
        let rule = self.rule.as_ref().filter(|rule| !rule.dry_run && !diagnosis.blocked)?;
        let mut keys = self.recent.rows.iter().flatten().filter_map(|add| add.key.as_deref());
        let hint = keys.find(|key| recent::is_rule_key_with(key, &self.text)).map(|key| {
            format!(" The rule gave the key {} to recent adds with this value. Check that key too.", code(key))
        });
        let rule = rule::sentence(rule);
        Some(format!("A rule applies to adds that have no key or job ID. {rule}{}", hint.unwrap_or_default()))
    }
}

/// Collects the answers of a search. `checked` of `total` queues were read.
pub fn search_result(text: &str, found: Vec<Facts>, checked: usize, total: usize) -> WhySearch {
    let mut answers = Vec::new();
    for facts in found {
        let has_blocking_id = facts.blocking_id.is_some();
        let why = facts.brief_answer();
        if why.diagnosis.kind.is_some() || has_blocking_id {
            answers.push(why);
        }
    }
    answers.sort_by_key(Why::urgency);
    let hidden = answers.len().saturating_sub(SEARCH_ANSWERS_MAX);
    answers.truncate(SEARCH_ANSWERS_MAX);
    let advice = "To check one queue, add `queue:NAME` to the filter.";
    let note = if checked < total {
        Some(format!(
            "Checked {} of {} for {}. {advice}",
            count(checked as u64),
            plural(total as u64, "queue"),
            code(text)
        ))
    } else if hidden > 0 {
        Some(format!("{} is also in use in {}. {advice}", code(text), plural(hidden as u64, "more queue")))
    } else {
        answers.is_empty().then(|| format!("No job in any queue holds {} as a key or custom job ID.", code(text)))
    };
    WhySearch { answers, note }
}

/// Removes the quotes and spaces that come with a text that is copied from a log or from code. Returns `None` if it has none.
pub fn bare_text(text: &str) -> Option<&str> {
    let bare = text.trim_matches(|c: char| c.is_whitespace() || "\"'`“”‘’\u{200b}\u{feff}".contains(c));
    (bare != text && !bare.is_empty()).then_some(bare)
}

/// Returns the JSON of the first answer. The answers for other queues with that name are in its `otherQueues`.
pub fn to_json(answers: &[Why]) -> Value {
    let mut rows =
        answers.iter().map(|why| QueueName { prefix: why.prefix.clone(), name: why.queue.clone() }.in_json(json!(why)));
    let mut first = rows.next().unwrap_or_default();
    if answers.len() > 1 {
        first["otherQueues"] = rows.collect();
    }
    first
}
