//! Runs read-only transactions, even on a server that refuses `MULTI` or `EXEC`. Redis 6 and 7 reject every command in a transaction
//! while they are out of memory.

use crate::transport::connection::Connection;
use crate::transport::ranges::run_scripts;
use crate::transport::value::number;
use crate::transport::{error, mistyped};
use onceover_backend::{BoxFuture, Error, ErrorKind};
use redis::{Arg, Cmd, Pipeline, Value};

const READ_ATOMICALLY: &str = include_str!("../scripts/read_atomically.lua");
/// How often a transaction is repeated without `MULTI` and without scripts until two results agree.
const ATTEMPTS_MAX: usize = 8;

/// Like [`Connection::query`], for a pipeline with read-only `MULTI` … `EXEC` blocks. Use it for every such pipeline.
///
/// If the server refuses a block, its commands run in a script. Without scripts, they are repeated until two results agree.
/// Either way, the response to `EXEC` has the results of one consistent observation.
pub fn query<'a>(conn: &'a Connection, pipeline: &'a Pipeline) -> BoxFuture<'a, Result<Vec<Value>, Error>> {
    Box::pin(async move {
        let mut responses = conn.try_query(pipeline).await?;
        let commands: Vec<&Cmd> = pipeline.cmd_iter().collect();
        let position = |name: &str, from: usize| (from..commands.len()).find(|index| is_named(commands[*index], name));
        let (mut refused, mut from) = (Vec::new(), 0);
        while let Some((multi, exec)) =
            position("MULTI", from).and_then(|multi| Some((multi, position("EXEC", multi)?)))
        {
            let is_full = responses[multi..exec].iter().any(is_out_of_memory);
            if is_full {
                conn.record_full();
            }
            if is_full || error::is_unavailable(&responses[multi]) || error::is_exec_denied(&responses[exec]) {
                refused.push(multi..exec);
            }
            from = exec;
        }
        let blocks: Vec<&[&Cmd]> = refused.iter().map(|block| &commands[block.start + 1..block.end]).collect();
        let calls: Vec<_> = blocks.iter().map(|block| script_call(block)).collect();
        let scripted = run_scripts(conn, READ_ATOMICALLY, &calls).await?;
        for ((range, block), result) in refused.into_iter().zip(blocks).zip(scripted) {
            responses[range.end] = match result {
                Some(result) => result,
                None => read_until_stable(conn, block).await?,
            };
            if let Value::Array(results) = &responses[range.end]
                && let Some(denied) = results.iter().find(|result| error::is_command_denied(result))
            {
                conn.check(denied.clone())?;
            }
            responses[range].fill(Value::Okay);
        }
        mistyped::skip(conn, pipeline, &mut responses);
        responses.into_iter().map(|response| conn.check(response)).collect()
    })
}

fn is_out_of_memory(response: &Value) -> bool {
    matches!(response, Value::ServerError(error) if error.code() == "OOM")
}

pub fn words(command: &Cmd) -> impl Iterator<Item = &[u8]> {
    command.args_iter().filter_map(|arg| match arg {
        Arg::Simple(word) => Some(word),
        _ => None,
    })
}

fn is_named(command: &Cmd, name: &str) -> bool {
    words(command).next() == Some(name.as_bytes())
}

/// Returns the keys and arguments of the script. A command's first argument is its key.
fn script_call<'a>(block: &[&'a Cmd]) -> (Vec<&'a [u8]>, Vec<Vec<u8>>) {
    let keys = block.iter().filter_map(|command| words(command).nth(1)).collect();
    let mut args = Vec::new();
    for command in block {
        args.push(words(command).count().to_string().into_bytes());
        args.extend(words(command).map(<[u8]>::to_vec));
    }
    (keys, args)
}

async fn read_until_stable(conn: &Connection, block: &[&Cmd]) -> Result<Value, Error> {
    let mut twice = Pipeline::new();
    for command in block.iter().chain(block) {
        twice.add_command((*command).clone());
    }
    for _ in 0..ATTEMPTS_MAX {
        let mut first = conn.query(&twice).await?;
        let second = first.split_off(block.len());
        let agrees = |(command, (first, second)): (&&Cmd, (&Value, &Value))| {
            let is_counting_down = is_named(command, "PTTL") && number(first) > Some(0) && number(second) > Some(0);
            first == second || is_counting_down || is_named(command, "TIME")
        };
        if block.iter().zip(first.iter().zip(&second)).all(agrees) {
            return Ok(Value::Array(second));
        }
    }
    let message = format!(
        "Cannot read a consistent state from {}: it refuses transactions, and the data keeps changing. Try again, or grant \
         +eval_ro (+eval before Redis 7).",
        conn.address
    );
    Err(Error::new(ErrorKind::Other, message))
}
