//! Describes the decision for an add, whether the local broker or a remote server made it.
//!
//! `local` and `remote` gather the facts, `phrases` has the wording that they share, and `details` has the steps and
//! warnings that only the local broker can provide.

mod details;
mod local;
mod phrases;
mod remote;
mod timing;

pub use details::{facts, key_states, predicted_facts, steps, warns};
pub use local::{logged_sentence, sentence};
pub use local::{prediction, short_rejection, short_sentence};
pub use remote::logged_remote_sentence;
pub use remote::{add_result_sentence, remote_sentence};
pub use timing::{timing_advice, timing_sentence};

#[cfg(test)]
mod long_tests;
#[cfg(test)]
mod remote_tests;
#[cfg(test)]
mod short_tests;
