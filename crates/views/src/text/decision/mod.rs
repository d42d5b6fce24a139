//! Describes the decision for an add, whether the local broker or a remote server made it.
//!
//! `decided` converts the engine's record or a backend's report to the same facts, from which `describer` names the decision.
//! `reasons`, `warnings` and `advice` work on the facts of `onceover_backend::trace`, and `since` says what has changed.

mod advice;
mod decided;
mod describer;
mod engine_decisions;
mod engine_facts;
mod explanation;
mod forecast;
mod phrases;
mod reasons;
mod reported;
mod since;
mod warnings;

pub use advice::{advice, advised_trial};
pub use describer::{
    explanation, logged_explanation, logged_sentence, prediction, sentence, short_rejection, short_sentence,
};
pub use engine_facts::{facts, key_states, predicted_facts, warns};
pub use explanation::Explanation;
pub use forecast::{predicted_headline, predicted_reason, predicted_sentences};
pub use reasons::{late_note, late_summary};
pub use reported::{
    UNVERIFIED_COUNT, add_result_sentence, full_sentence, logged_remote_sentence, recent_sentence, remote_sentence,
    script_response, short_remote_sentence,
};
pub use since::{Deferral, KeyChange, Since};
pub use warnings::{
    LONG_ID, incidental_difference, mistaken_options, mistakes_sentence, shared_notes, traced_facts, unused_options,
};

#[cfg(test)]
mod long_tests;
#[cfg(test)]
mod reported_tests;
#[cfg(test)]
mod short_tests;
