//! The payloads of a run. Each has a version number, and the scenario can give it a label.

use onceover_engine::model::job_spec::Payload;
use onceover_views::payload;
use onceover_views::text::words::{code, visible};
use serde_json::json;
use std::sync::Arc;

#[derive(Clone, Default)]
pub struct Payloads {
    labels: Arc<[String]>,
}

impl Payloads {
    /// `labels` starts with the label of version 1.
    pub fn new(labels: &[String]) -> Payloads {
        Payloads { labels: labels.into() }
    }

    /// Names a version in a sentence: its label as code, or `v7` if it has none.
    pub fn name(&self, v: u32) -> String {
        self.label(v).map_or_else(|| format!("v{v}"), code)
    }

    /// Names a version in a heading, which has no markup.
    pub fn plain_name(&self, v: u32) -> String {
        self.label(v).map_or_else(|| format!("v{v}"), visible)
    }

    /// Returns the job data of a version.
    pub fn data(&self, v: u32) -> Payload {
        let value = self.label(v).map_or_else(|| json!({ "v": v }), |label| json!({ "text": label }));
        Payload::from(payload::parse(&value.to_string(), None).expect("serialized JSON is valid"))
    }

    fn label(&self, v: u32) -> Option<&str> {
        self.labels.get(usize::try_from(v).ok()?.checked_sub(1)?).map(String::as_str)
    }
}
