//! The software that decides a queue's adds, and the queue's deduplication rule.

use crate::QueueName;

/// The software that decides a queue's adds. Use it only to word advice; test a [`Capability`](crate::Capability) for behavior.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum System {
    BullMq,
    /// Bull 3 or 4.
    Bull,
    Bunqueue,
    Onceover,
}

impl System {
    /// Returns the product's name.
    pub fn name(self) -> &'static str {
        match self {
            System::BullMq => "BullMQ",
            System::Bull => "Bull",
            System::Bunqueue => "bunqueue",
            System::Onceover => "Onceover",
        }
    }

    /// Returns whether this is BullMQ or Bull, where a job keeps its ID in use for as long as it exists.
    pub fn is_on_redis(self) -> bool {
        matches!(self, System::BullMq | System::Bull)
    }

    /// Returns why the system's Node.js library throws for this custom job ID, as in "it is an integer".
    pub fn job_id_rejection(self, id: &str) -> Option<&'static str> {
        // The library compares the ID with the text of `parseInt(id)`.
        let is_integer = id.parse::<f64>().is_ok_and(|number| {
            number.is_nan() && id == "NaN" || number.abs() < 1e21 && (number.trunc() + 0.0).to_string() == id
        });
        match self {
            System::BullMq if is_integer => Some("is an integer"),
            System::BullMq if id.contains(':') && (id.split(':').count() != 3 || id.starts_with("0:")) => {
                Some("contains a colon")
            }
            _ => None,
        }
    }

    /// Returns whether a job with this ID would be stored under a name that the system can use for other data.
    pub fn is_reserved_job_id(self, id: &str) -> bool {
        const SHARED_NAMES: &str = "active completed delayed events failed id limiter meta meta-paused paused priority repeat stalled stalled-check wait";
        let (names, starts, ends) = match self {
            System::BullMq => (
                "marker pc prioritized waiting-children",
                "de: dn: limiter: metrics:",
                ":lock :logs :dependencies :processed :failed :unsuccessful",
            ),
            System::Bull => ("de metrics", "de: limiter: metrics:", ":lock :logs"),
            System::Bunqueue | System::Onceover => return false,
        };
        SHARED_NAMES.split(' ').chain(names.split(' ')).any(|name| name == id)
            || starts.split(' ').any(|start| id.starts_with(start))
            || ends.split(' ').any(|end| id.ends_with(end))
    }

    /// Returns whether a job with this ID would be stored under the name of a schedule. BullMQ 6.9 rejects such an ID. Older versions
    /// accept it, so Onceover does too, to bring their jobs back.
    pub fn is_reserved_for_schedules(self, id: &str) -> bool {
        let Some(rest) = id.strip_prefix("repeat:") else { return false };
        // The ID of a schedule's job ends with its due time in milliseconds.
        let time = rest.rsplit_once(':').map_or("", |(_, time)| time);
        let is_scheduled_job = time.len() == 13 && time.bytes().all(|byte| byte.is_ascii_digit());
        self == System::BullMq && !is_scheduled_job
    }
}

/// How a queue deduplicates adds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueuePolicy {
    pub queue: QueueName,
    pub system: System,
    /// The deduplication rule as the JSON of Onceover's protocol, if the queue has one.
    pub rule: Option<String>,
    /// Why any prediction for this queue can be wrong, each in complete sentences.
    pub doubts: Vec<String>,
}
