//! Says which version of a library a deduplication option needs.

use onceover_backend::System;
use onceover_backend::trace::Feature;

/// Returns a phrase such as "BullMQ 5.18 or later", or `None` if every version has the feature or none does.
pub fn required(system: System, feature: Feature) -> Option<String> {
    let (major, minor) = feature.bullmq_version();
    match (system, feature) {
        (_, Feature::JobId) => None,
        (System::BullMq, _) => Some(format!("BullMQ {major}.{minor} or later")),
        (System::Bull, Feature::Key) => Some("Bull 4.16 or later".to_owned()),
        _ => None,
    }
}

/// Returns the sentence that follows advice to use a feature, with a leading space. It is empty if no version is required.
pub fn needs(system: System, feature: Feature) -> String {
    required(system, feature).map(|version| format!(" This needs {version}.")).unwrap_or_default()
}
