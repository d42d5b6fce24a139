//! Measures the work in a message, to keep turns bounded.

use crate::common::limits::HANG_UP_COMMANDS;
use crate::core::message::{CoreRequest, Frame, Frames, Message};
use onceover_engine::api::command::Batch;

/// The size of a message, or the room that a turn has left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Size {
    /// Each job in a batch command counts as one command.
    pub commands: usize,
    /// The size on the wire or in memory, whichever is larger.
    pub bytes: usize,
}

impl Size {
    pub fn of(message: &Message) -> Size {
        match message {
            Message::Frames(frames) => Size::of_frames(frames),
            Message::HungUp(_) => Size { commands: HANG_UP_COMMANDS, bytes: 0 },
            Message::Connected { .. }
            | Message::Disconnected(_)
            | Message::Problem(..)
            | Message::ExternalChange
            | Message::InvalidAdd(_)
            | Message::ClearLog
            | Message::ForgetSamples
            | Message::Alert(_)
            | Message::Execute { .. }
            | Message::Http { .. }
            | Message::View(_)
            | Message::ViewWithoutLog(_)
            | Message::AccessChanged(_)
            | Message::Switch(_)
            | Message::Control(_)
            | Message::Stop => Size { commands: 1, bytes: 0 },
        }
    }

    pub(crate) fn of_frames(frames: &Frames) -> Size {
        Size { commands: frames.frames.iter().map(commands_of).sum(), bytes: frames.bytes }
    }

    /// Returns whether `other` fits in both dimensions.
    pub fn covers(self, other: Size) -> bool {
        other.commands <= self.commands && other.bytes <= self.bytes
    }

    /// Subtracts `other`, saturating at zero.
    pub fn without(self, other: Size) -> Size {
        Size { commands: self.commands.saturating_sub(other.commands), bytes: self.bytes.saturating_sub(other.bytes) }
    }

    /// Returns the minimum in each dimension.
    pub fn min(self, other: Size) -> Size {
        Size { commands: self.commands.min(other.commands), bytes: self.bytes.min(other.bytes) }
    }

    /// Returns how many of the leading `sizes` fit together.
    pub fn fitting(self, sizes: impl Iterator<Item = Size>) -> usize {
        let mut remaining = self;
        let fits = |size: &Size| {
            let fits = remaining.covers(*size);
            remaining = remaining.without(*size);
            fits
        };
        sizes.take_while(fits).count()
    }

    /// Returns whether there is room left in both dimensions.
    pub fn is_some(self) -> bool {
        self.commands > 0 && self.bytes > 0
    }
}

pub(crate) fn commands_of(frame: &Frame) -> usize {
    let jobs = match &frame.request {
        CoreRequest::Chunk(chunk) => chunk.adds.len(),
        CoreRequest::Engine(command) => match command.batch() {
            Batch::Adds(adds) => adds.len(),
            Batch::Flow(jobs) => jobs.len(),
            Batch::Acks(acks) => acks.len(),
            Batch::Pull(count) => count as usize,
            Batch::Renewals(_) | Batch::None => 1,
        },
        CoreRequest::Hello
        | CoreRequest::Ping
        | CoreRequest::AuthOk
        | CoreRequest::Subscribe(_)
        | CoreRequest::Unsubscribe
        | CoreRequest::Monitor(_)
        | CoreRequest::Reject(_) => 1,
    };
    jobs.max(1)
}
