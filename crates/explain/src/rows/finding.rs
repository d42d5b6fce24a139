//! The patterns in a queue's jobs and adds that suggest a bug in the program, and their text.

use crate::api::view::AlertKind;
use crate::text::words::{code, count, plural};
use onceover_backend::System;

/// The codes of `onceoverd check`, most serious first.
pub const CODES: [&str; 17] = [
    "no-workers",
    "not-moving",
    "partly-resumed",
    "stuck-key",
    "stuck-job-id",
    "blocked-flow",
    "renewed-key",
    "stopped-schedule",
    "stalling",
    "long-running",
    "overtaken",
    "missing-value",
    "completed-id",
    "lost-change",
    "queued-copies",
    "unknown-option",
    "unknown",
];

/// What was found, with the facts about one example.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// The example contains `value`, such as `undefined`. `dropped` counts the duplicates of all such keys and IDs.
    MissingValue {
        value: &'static str,
        dropped: u64,
        has_adds: bool,
    },
    /// The example has dropped this many adds since it completed.
    CompletedId {
        dropped: u64,
        is_kept_by_count: bool,
    },
    LostChange,
    /// The example's payload is in `largest` jobs, and there are `sets` such payloads.
    QueuedCopies {
        system: System,
        has_same_key: bool,
        largest: u64,
        sets: u64,
        payload: String,
        ignored: Vec<String>,
    },
    UnknownOption {
        sentence: String,
    },
}

/// One kind of evidence in one queue, for the keys, job IDs or job names that have one pattern.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    pub evidence: Evidence,
    /// For example `sync-*`.
    pub pattern: String,
    /// The number of keys and IDs, or for copies of jobs, or for lost changes and options of adds.
    pub count: u64,
    /// Whether only part of the queue was checked.
    pub is_minimum: bool,
    /// A key, a job ID or an option.
    pub example: String,
}

/// A webhook can be delivered a few times, but a program that keeps adding a job is waiting for it to run.
const INSISTENT_ADDS: u64 = 10;

impl Finding {
    pub fn kind(&self) -> AlertKind {
        match self.evidence {
            Evidence::MissingValue { .. } => AlertKind::MissingValue,
            Evidence::CompletedId { .. } => AlertKind::CompletedId,
            Evidence::LostChange => AlertKind::LostChange,
            Evidence::QueuedCopies { .. } => AlertKind::QueuedCopies,
            Evidence::UnknownOption { .. } => AlertKind::UnknownOption,
        }
    }

    pub fn code(&self) -> &'static str {
        match self.evidence {
            Evidence::MissingValue { .. } => "missing-value",
            Evidence::CompletedId { .. } => "completed-id",
            Evidence::LostChange => "lost-change",
            Evidence::QueuedCopies { .. } => "queued-copies",
            Evidence::UnknownOption { .. } => "unknown-option",
        }
    }

    /// Returns whether no correct program would do this. Retention by count cannot make a job run only once.
    pub fn is_error(&self) -> bool {
        match self.evidence {
            // These words can also be real values, as in a cursor or a mode.
            Evidence::MissingValue { value, dropped, .. } => dropped > 0 || !matches!(value, "null" | "None"),
            Evidence::CompletedId { dropped, is_kept_by_count } => is_kept_by_count && dropped >= INSISTENT_ADDS,
            Evidence::LostChange | Evidence::QueuedCopies { .. } | Evidence::UnknownOption { .. } => false,
        }
    }

    /// Returns a filter that finds the example.
    pub fn search_text(&self) -> String {
        format!("\"{}\"", self.example.replace('\\', "\\\\").replace('"', "\\\""))
    }

    /// Returns a filter for the queued jobs that have the name of these copies.
    pub fn copies_filter(&self) -> String {
        let states = "state:waiting,prioritized,delayed";
        if ["", "*", "__default__"].contains(&self.pattern.as_str()) {
            return states.to_owned();
        }
        format!("{states} name:=\"{}\"", self.pattern.replace('\\', "\\\\").replace('"', "\\\""))
    }

    /// Formats the count with a noun, to start a sentence.
    fn counted(&self, noun: &str) -> String {
        format!("{}{}", if self.is_minimum { "At least " } else { "" }, plural(self.count, noun))
    }

    pub fn problem(&self) -> String {
        let example = code(&self.example);
        let is_one = self.count == 1;
        match &self.evidence {
            Evidence::MissingValue { value, dropped, .. } => {
                let others = if is_one {
                    String::new()
                } else {
                    format!(" {} have such a part.", self.counted("key or ID").replace("key or", "keys or"))
                };
                let effect = match dropped {
                    0 => "Different tasks can become duplicates of each other.".to_owned(),
                    _ => format!("Onceover found {} as a result.", plural(*dropped, "dropped add")),
                };
                format!("The key or job ID {example} contains `{value}`.{others} {effect}")
            }
            Evidence::CompletedId { dropped, .. } => {
                let others = if is_one {
                    String::new()
                } else {
                    format!(" {} keep dropping adds.", self.counted("completed job"))
                };
                format!(
                    "Job {example} has completed, and its ID has dropped at least {}.{others}",
                    plural(*dropped, "add")
                )
            }
            Evidence::LostChange => format!(
                "{} had a different payload and arrived after the job had started, and no job has followed. The latest was for {example}.",
                self.counted("duplicate")
            ),
            Evidence::QueuedCopies { largest, sets, payload, ignored, .. } => {
                let names: Vec<String> = ignored.iter().map(|path| code(path)).collect();
                let apart = if names.is_empty() { String::new() } else { format!(", apart from {}", names.join(", ")) };
                let named = if ["", "*", "__default__"].contains(&self.pattern.as_str()) {
                    String::new()
                } else {
                    format!(" named {}", code(&self.pattern))
                };
                let jobs = self.counted("queued job") + &named;
                let payload = code(payload);
                match sets {
                    1 => format!("{jobs} have the same payload{apart}: {payload}. One is job {example}."),
                    _ => format!(
                        "{jobs} have only {} different payloads{apart}. For example, {} of them have {payload}, including job {example}.",
                        count(*sets),
                        count(*largest)
                    ),
                }
            }
            Evidence::UnknownOption { .. } => {
                format!("{} had the option {example}.", self.counted("add"))
            }
        }
    }

    pub fn fix(&self) -> String {
        match &self.evidence {
            Evidence::MissingValue { .. } => "Correct the code that builds it, or add such tasks without a key or ID. The finding ends a day after the last such add.".to_owned(),
            Evidence::CompletedId { is_kept_by_count, .. } => {
                let once = " If it must run only once, keep it by `age`: with a count, other jobs decide when the ID becomes free.";
                let once = if *is_kept_by_count { once } else { "" };
                format!("If the work should run again, remove the job, and set `removeOnComplete: true`.{once}")
            }
            Evidence::LostChange => {
                "If the change matters, replay the add once the key is free. The add's drawer, or `why`, names the option that keeps such changes.".to_owned()
            }
            Evidence::QueuedCopies { has_same_key: true, .. } => {
                "The jobs have the same key, but it expired or was released while the first one waited. Without a `ttl`, the key is held until its job finishes.".to_owned()
            }
            Evidence::QueuedCopies { system, .. } => {
                let option = match system {
                    System::Bull => "the same `jobId`, with `removeOnComplete` and `removeOnFail`",
                    System::BullMq | System::Bunqueue | System::Onceover => "the same key: `deduplication: { id }`",
                };
                format!("If one job is enough, give these adds {option}. If each job must run, nothing is wrong.")
            }
            Evidence::UnknownOption { sentence } => sentence.clone(),
        }
    }
}
