//! Where a program made an add, as the hook of `onceoverd run` reports it. A path is only text, and is never opened.

use serde::{Deserialize, Serialize};
use std::fmt;

/// One stack frame.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    pub file: String,
    pub line: u32,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct CallSite {
    /// Identifies one invocation of `onceoverd run`.
    pub run: String,
    /// Innermost first.
    pub callers: Vec<Caller>,
    /// For a duplicate, the callers of the add that created the existing job.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub first_callers: Vec<Caller>,
    /// The error that the library threw instead of sending the add.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl CallSite {
    /// Estimates the memory in use.
    #[must_use]
    pub fn bytes(&self) -> usize {
        let callers = self.callers.iter().chain(&self.first_callers);
        let frames: usize = callers.map(|caller| size_of::<Caller>() + caller.file.len()).sum();
        size_of::<CallSite>() + frames + self.error.as_ref().map_or(0, String::len)
    }
}

impl fmt::Display for Caller {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}:{}", self.file, self.line)
    }
}
