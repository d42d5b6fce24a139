//! The software that decides a queue's adds, and the queue's deduplication rule.

use crate::QueueName;

/// The software that decides a queue's adds. Use it only to word advice; test a [`Capability`](crate::Capability) for behavior.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
