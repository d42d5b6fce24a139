//! Gives the same bytes to every parser of the Redis server: as a stream of requests, as JSON, as MessagePack, as a pattern, and
//! as a choice of commands with extreme arguments.

use onceover_keyspace::{Command, Keyspace, glob_matches};
use onceover_redis_server::resp::{ParseError, Parser};
use onceover_redis_server::{Limits, Progress, Server};

const REQUEST_BYTES: usize = 4_096;
const DECODE: &[u8] = b"local ok, value = pcall(cjson.decode, ARGV[1]) \
    return {ok and pcall(cjson.encode, value), pcall(cmsgpack.unpack, ARGV[1])}";
const WORDS: &str = "a a a b b 0 0 1 1 2 -1 -2 * $ - + ~ = (1 [a 0.5 inf -inf 1e308 0-1 5-* 9223372036854775807 \
    -9223372036854775808 18446744073709551615 18446744073709551615-18446744073709551615 nx xx gt ch incr px ex pxat keepttl \
    get limit count rank rev byscore bylex withscores left right before maxlen minid streams block match";

pub fn run(bytes: &[u8]) {
    let step = usize::from(bytes.first().copied().unwrap_or(0) % 7) + 1;
    assert_eq!(parse(bytes, step), parse(bytes, usize::MAX), "the result depends on how the stream is cut");
    let (pattern, text) = bytes.split_at(bytes.len().min(step * 2));
    let _ = glob_matches(pattern, text);
    serve(bytes);
    execute(bytes);
}

/// Returns the requests in a stream that arrives `step` bytes at a time.
fn parse(stream: &[u8], step: usize) -> (Vec<Vec<Vec<u8>>>, Option<ParseError>) {
    let (mut parser, mut requests, mut start, mut end) = (Parser::default(), Vec::new(), 0, 0);
    loop {
        match parser.parse(&stream[start..end], REQUEST_BYTES) {
            Ok(Some((words, len))) => {
                requests.push(words.into_iter().map(Vec::from).collect());
                start += len;
            }
            Ok(None) if end < stream.len() => end = end.saturating_add(step).min(stream.len()),
            other => return (requests, other.err()),
        }
    }
}

fn serve(bytes: &[u8]) {
    let mut limits = Limits { request_bytes: 1 << 20, client_bytes: 1 << 20, memory: 1 << 20, ..Limits::default() };
    (limits.scripts.steps, limits.scripts.memory, limits.scripts.value_bytes) = (10_000, 8 << 20, 1 << 20);
    let mut server = Server::new(limits, |_| true, 0).expect("Lua starts");
    server.resume(Ok(Keyspace::default()));
    let mut eval = b"*7\r\n".to_vec();
    for word in [b"eval", DECODE, b"1", b"q:id", bytes, b"{}", b""] {
        eval.extend([format!("${}\r\n", word.len()).as_bytes(), word, b"\r\n"].concat());
    }
    for stream in [bytes, &eval] {
        let id = server.connect(String::new(), 0);
        server.receive(id, stream);
        loop {
            match server.process(id, 0) {
                Progress::Yielded => {}
                Progress::Blocked { .. } => server.time_out(id),
                Progress::NeedsInput | Progress::Paused | Progress::Closing => break,
            }
        }
        server.disconnect(id);
    }
}

/// Runs commands, and checks that the changes they report load as data of the same size.
fn execute(mut bytes: &[u8]) {
    let (commands, words): (Vec<_>, Vec<_>) = (Command::all().collect(), WORDS.split_whitespace().collect());
    let mut keyspace = Keyspace::default();
    keyspace.set_time(1_000);
    while let [name, extra, rest @ ..] = bytes {
        let command = commands[usize::from(*name) % commands.len()];
        let extra = if command.arity < 0 { extra % 4 } else { 0 };
        let (choices, rest) = rest.split_at(rest.len().min(usize::from(command.arity.unsigned_abs() + extra) - 1));
        // The first argument is usually a key, and few keys make the commands meet.
        let word = |(index, choice): (usize, &u8)| {
            words[usize::from(*choice) % if index == 0 && *choice < 200 { 5 } else { words.len() }]
        };
        let args: Vec<&[u8]> =
            [command.name].into_iter().chain(choices.iter().enumerate().map(word)).map(str::as_bytes).collect();
        keyspace.execute(0, command, &args);
        bytes = rest;
    }
    let loaded = Keyspace::load(keyspace.take_changes()).expect("the changes load");
    assert_eq!(loaded.memory(), keyspace.memory());
}
