//! What older bunqueue servers lack (docs/connections.md, "Older bunqueue versions").

use crate::Connection;
use onceover_backend::Error;
use serde_json::json;

pub const UPGRADE: &str = "Upgrade the server to bunqueue 2.9.3 or later.";

type Version = (u64, u64, u64);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    /// An add can reuse a completed job's ID. Otherwise such an add stops the server from storing any job.
    IdReuse,
    /// `PUSH` accepts `backoff` as an object.
    BackoffObject,
    /// The lists and the counts agree. Otherwise the lists can lack failed or prioritized jobs, and the counts can lack waiting parents.
    CompleteLists,
    /// The commands that look up and release a key.
    KeyCommands,
    /// `RemoveDlqJob`.
    FailedJobRemoval,
    /// `Clean` removes completed jobs in the order of their age, and passes over those that other jobs need.
    OrderedClean,
    /// An add can have any duration, priority and number of attempts.
    WideRanges,
    /// `keepLastIfActive`.
    DeferredAdds,
}

/// The features that one server lacks.
#[derive(Clone, Debug, Default)]
pub struct MissingFeatures(Vec<Feature>);

impl MissingFeatures {
    /// A `version` that cannot be parsed counts as current.
    pub async fn detect(connection: &Connection, version: &str) -> Result<MissingFeatures, Error> {
        let mut missing = Vec::new();
        let Some(version) = parse(version) else { return Ok(MissingFeatures(missing)) };
        if version < (2, 8, 0) {
            missing.push(Feature::IdReuse);
        }
        if version <= (2, 8, 11) {
            missing.push(Feature::BackoffObject);
        }
        if version < (2, 8, 35) {
            missing.push(Feature::CompleteLists);
        }
        // The commands first appeared in this or a slightly earlier release.
        if version < (2, 8, 59) {
            let probe =
                json!({ "cmd": "GetDeduplicationJobId", "queue": "onceover-probe", "deduplicationId": "probe" });
            if connection.try_query(probe).await?.is_err_and(|rejection| rejection.unknown_command().is_some()) {
                missing.push(Feature::KeyCommands);
            }
        }
        if version <= (2, 8, 60) {
            missing.push(Feature::FailedJobRemoval);
        }
        if version < (2, 9, 3) {
            missing.push(Feature::OrderedClean);
        }
        if version < (2, 9, 11) {
            missing.push(Feature::WideRanges);
        }
        if version < (2, 9, 29) {
            missing.push(Feature::DeferredAdds);
        }
        Ok(MissingFeatures(missing))
    }

    pub fn contains(&self, feature: Feature) -> bool {
        self.0.contains(&feature)
    }
}

fn parse(version: &str) -> Option<Version> {
    let mut numbers = version.split(['.', '-', '+']).map(|number| number.parse().ok());
    Some((numbers.next()??, numbers.next()??, numbers.next()??))
}
