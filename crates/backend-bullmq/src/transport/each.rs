//! Sends the same read commands for many rows. A key and its owner take 20 commands, and encoding and parsing those costs far more than
//! running them. The local server therefore gets the commands once, with placeholders (`crates/redis-server/src/commands/each.rs`).

use crate::transport::atomic::words;
use crate::transport::connection::Connection;
use onceover_backend::Error;
use redis::{Pipeline, Value};

/// Stand for a row's first, second and third value.
const PLACEHOLDERS: [&str; 3] = ["\0", "\x01", "\x02"];

/// Returns what `parse` makes of each row's index and the responses to its commands. All rows are read at one instant.
///
/// Returns `None` if the server is not local or a command has failed. The caller then sends ordinary commands, which report the error.
/// `push` appends a row's commands. It is called once, with placeholders, so its choice of commands must not depend on the values.
pub async fn try_local<T, const N: usize>(
    conn: &Connection,
    rows: &[[&str; N]],
    push: impl FnOnce(&mut Pipeline, [&str; N]),
    mut parse: impl FnMut(usize, Vec<Value>) -> T,
) -> Result<Option<Vec<T>>, Error> {
    if !conn.address.is_local || rows.is_empty() {
        return Ok(None);
    }
    let mut template = Pipeline::new();
    push(&mut template, std::array::from_fn(|column| PLACEHOLDERS[column]));
    let responses = conn.try_query(&request(&template, N, rows.as_flattened())).await?;
    let [Value::BulkString(bytes)] = &responses[..] else { return Ok(None) };
    let mut rest = &bytes[..];
    let mut results = Vec::with_capacity(rows.len());
    for index in 0..rows.len() {
        let Some(Value::Array(responses)) = parse_value(&mut rest) else { return Ok(None) };
        results.push(parse(index, responses));
    }
    Ok(Some(results))
}

fn request(template: &Pipeline, columns: usize, values: &[&str]) -> Pipeline {
    let mut request = Pipeline::new();
    request.cmd("ONCEOVER").arg("EACH").arg(columns).arg(template.len());
    for command in template.cmd_iter() {
        request.arg(words(command).count());
        for word in words(command) {
            request.arg(word);
        }
    }
    request.arg(values);
    request
}

/// Parses integers, strings and arrays in RESP2. The `redis` crate's parser is made for streams, and is several times slower.
fn parse_value(bytes: &mut &[u8]) -> Option<Value> {
    if let Some(rest) = bytes.strip_prefix(b"$-1\r\n") {
        *bytes = rest;
        return Some(Value::Nil);
    }
    let kind = *bytes.split_off_first()?;
    let digits = bytes.iter().position(|byte| *byte == b'\r')?;
    let number: i64 = str::from_utf8(take_line(bytes, digits)?).ok()?.parse().ok()?;
    match (kind, usize::try_from(number)) {
        (b':', _) => Some(Value::Int(number)),
        (b'$', Ok(len)) => Some(Value::BulkString(take_line(bytes, len)?.to_vec())),
        (b'*', Ok(len)) => {
            let mut items = Vec::with_capacity(len.min(bytes.len()));
            for _ in 0..len {
                items.push(parse_value(bytes)?);
            }
            Some(Value::Array(items))
        }
        (b'*', Err(_)) => Some(Value::Nil),
        _ => None,
    }
}

fn take_line<'a>(bytes: &mut &'a [u8], len: usize) -> Option<&'a [u8]> {
    let line = bytes.split_off(..len)?;
    *bytes = bytes.strip_prefix(b"\r\n")?;
    Some(line)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_reply_is_parsed_as_the_redis_crate_parses_it() {
        let reply = b"*6\r\n:-2\r\n$-1\r\n*-1\r\n$0\r\n\r\n*0\r\n*2\r\n$4\r\n\r\n\0\xff\r\n:17\r\n";
        assert_eq!(parse_value(&mut &reply[..]), Some(redis::parse_redis_value(reply).unwrap()));
        for len in 0..reply.len() {
            assert_eq!(parse_value(&mut &reply[..len]), None);
        }
    }
}
