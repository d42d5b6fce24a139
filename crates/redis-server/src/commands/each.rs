//! `ONCEOVER EACH`, which repeats a few read commands for many rows. It is served only on the private port.
//!
//! ```text
//! ONCEOVER EACH columns commands (words word...)... value...
//! ```
//!
//! In a word, each byte below `columns` stands for the row's value in that column. The reply is one string that holds a RESP2 array for
//! each row. `crates/backend-bullmq/src/transport/each.rs` is the client.

use super::{Args, Outcome};
use crate::resp::{Encoder, Protocol};
use crate::state::State;
use onceover_keyspace::{Access, Command, Error, Reply, number};

const REPLY_BYTES_MAX: usize = 16 << 20;

struct Template<'a> {
    command: &'static Command,
    words: Args<'a>,
}

/// Fails if any command fails. `args` starts at `columns`.
pub(super) fn run(state: &mut State, mut args: Args) -> Outcome {
    let columns = take_count(&mut args)?;
    let mut templates = Vec::new();
    for _ in 0..take_count(&mut args)? {
        let count = take_count(&mut args)?;
        let words = args.split_off(..count).ok_or(Error::SYNTAX)?;
        let command = Command::find(words[0]).filter(|command| command.access == Access::Read);
        templates.push(Template { command: command.ok_or(Error::SYNTAX)?, words });
    }
    if !args.len().is_multiple_of(columns) {
        return Err(Error::SYNTAX);
    }
    let db = state.client().db;
    let mut output = Vec::new();
    let mut encoder = Encoder { output: &mut output, protocol: Protocol::Resp2, bytes_max: REPLY_BYTES_MAX };
    let mut buffers = vec![Vec::new(); templates.iter().map(|template| template.words.len()).max().unwrap_or(0)];
    for row in args.chunks(columns) {
        encoder.header('*', templates.len());
        for Template { command, words } in &templates {
            let words: Vec<&[u8]> =
                words.iter().zip(&mut buffers).map(|(word, buffer)| fill(word, row, buffer)).collect();
            match state.keyspace.execute(db, command, &words).0 {
                Reply::Error(error) => return Err(error),
                reply => encoder.reply(&reply),
            }
        }
        if encoder.output.len() > REPLY_BYTES_MAX {
            return Err(Error::fixed("ERR the reply is too large"));
        }
    }
    Ok(Reply::bulk(output))
}

/// Takes a positive number from the front of the arguments.
fn take_count(args: &mut Args) -> Result<usize, Error> {
    let count = number::integer(args.split_off_first().ok_or(Error::SYNTAX)?)?;
    usize::try_from(count).ok().filter(|count| *count > 0).ok_or(Error::SYNTAX)
}

/// Replaces the placeholders in a word. The inserted values are not searched for placeholders.
fn fill<'a>(word: &'a [u8], row: Args, buffer: &'a mut Vec<u8>) -> &'a [u8] {
    if word.iter().all(|byte| usize::from(*byte) >= row.len()) {
        return word;
    }
    buffer.clear();
    for &byte in word {
        match row.get(usize::from(byte)) {
            Some(value) => buffer.extend_from_slice(value),
            None => buffer.push(byte),
        }
    }
    buffer
}
