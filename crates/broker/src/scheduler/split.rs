//! Splits a message that is larger than a turn, so that other clients are served between its parts.

use crate::core::message::{CoreRequest, Frame, Frames};
use crate::core::size::{Size, commands_of};

/// Splits off the first commands that fit in `max`, but at least one. Returns `None` if that would be all of them.
pub fn split_off(frames: &mut Frames, max: Size) -> Option<Frames> {
    if max.covers(Size::of_frames(frames)) {
        return None;
    }
    let count = frames.frames.len();
    let each = frames.bytes / count.max(1);
    let sizes = frames.frames.iter().map(|frame| Size { commands: commands_of(frame), bytes: each });
    let fitting = max.fitting(sizes);
    if fitting == 0
        && let Some(Frame { number, cmd, request: CoreRequest::Chunk(chunk) }) = frames.frames.first_mut()
    {
        let adds = chunk.adds.len();
        if let Some(first) = chunk.split_off(max) {
            let bytes = each * first.adds.len() / adds;
            let first = Frame { number: *number, cmd: cmd.clone(), request: CoreRequest::Chunk(Box::new(first)) };
            return Some(portion(frames, vec![first], bytes));
        }
    }
    let fitting = fitting.max(1);
    if fitting >= count {
        return None;
    }
    let rest = frames.frames.split_off(fitting);
    let first = std::mem::replace(&mut frames.frames, rest);
    Some(portion(frames, first, each * fitting))
}

/// Builds a part with its own share of the inbox permit, which is released once the part is applied.
fn portion(of: &mut Frames, frames: Vec<Frame>, bytes: usize) -> Frames {
    of.bytes = of.bytes.saturating_sub(bytes);
    let permit = of.permit.as_mut().and_then(|permit| permit.split(bytes.min(permit.num_permits())));
    Frames { conn: of.conn, frames, bytes, read_at: of.read_at, last: false, permit }
}

#[cfg(test)]
#[path = "split_tests.rs"]
mod split_tests;
