//! Finds the adds that failed with an error in a program under `onceoverd run`. Programs often catch and ignore such errors.

use super::{counted, ids};
use onceover_backend::Add;
use onceover_engine::model::key::DecisionCode;
use onceover_views::rows::finding::{Code, Finding, NextStep, Span};
use onceover_views::text::words::{decision_code, elide_middle, visible};

const FIX: &str = "Correct the call, and check that the program does not ignore its errors. The finding ends a day after the last such add.";

#[derive(Debug, Default)]
pub struct ThrownAdds(Vec<ThrownAdd>);

#[derive(Debug)]
struct ThrownAdd {
    at: i64,
    line: String,
    id: Option<String>,
    error: Option<String>,
}

/// Returns the line at which an add threw, or `None` for any other add. The error can be the library's or the broker's.
pub fn thrown_at(add: &Add) -> Option<String> {
    let site = add.trace.call_site.as_ref()?;
    let is_invalid = decision_code(&add.decision) == Some(DecisionCode::RejectedInvalid);
    is_invalid.then(|| site.callers.first().map(ToString::to_string).unwrap_or_default())
}

impl ThrownAdds {
    /// Takes the adds newest first.
    pub(super) fn record(&mut self, add: &Add) {
        let Some(line) = thrown_at(add) else { return };
        let error = add.trace.client_error().or(add.explanation.as_deref());
        let error = error.map(|error| elide_middle(error).unwrap_or_else(|| error.to_owned()));
        self.0.push(ThrownAdd { at: add.at, line, id: add.requested_id.clone().or_else(|| add.key.clone()), error });
    }

    pub fn finish(self, is_minimum: bool) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (line, adds) in ids::group(self.0, |add| add.line.clone()) {
            let Some(newest) = adds.first() else { continue };
            let count = adds.len() as u64;
            let mut problem = format!("{} threw an error and created no job", counted(count, "add", is_minimum));
            if let Some(error) = &newest.error {
                problem += &format!("{} \"{}\"", if count == 1 { ":" } else { ", most recently" }, visible(error));
            }
            findings.push(Finding {
                may_be_intended: true,
                pattern: Some(line),
                count,
                is_minimum,
                example: newest.id.clone(),
                span: Span::of(adds.iter().map(|add| add.at)),
                next: NextStep::Adds("decision:rejected".to_owned()),
                ..Finding::error(Code::ThrownAdd, problem + ".", FIX)
            });
        }
        findings
    }
}
