//! Describes the decision for an add, whether the local broker or a remote server made it.
//!
//! `local` and `remote` name the decision, and `details` and `steps` list its steps. `reasons`, `warnings` and `advice` work on the
//! facts that every library has, which are those of `onceover_backend::trace`.

mod advice;
mod details;
mod explanation;
mod forecast;
mod local;
mod phrases;
mod reasons;
mod remote;
mod steps;
mod warnings;

pub use advice::{advice, advised_trial};
pub use details::{facts, key_states, predicted_facts, steps, warns};
pub use explanation::Explanation;
pub use forecast::{predicted_headline, predicted_reason, predicted_sentences};
pub use local::{explanation, logged_explanation, logged_sentence, sentence};
pub use local::{prediction, short_rejection, short_sentence};
pub use phrases::{OVERWRITTEN, became};
pub use reasons::{late_note, late_summary};
pub use remote::logged_remote_sentence;
pub use remote::{add_result_sentence, remote_sentence};
pub use remote::{full_sentence, recent_sentence, short_remote_sentence};
pub use steps::{script_response, traced_steps};
pub use warnings::{incidental_difference, mistaken_options, mistakes_sentence, shared_notes, traced_facts};

#[cfg(test)]
mod long_tests;
#[cfg(test)]
mod remote_tests;
#[cfg(test)]
mod short_tests;
