//! Tests with `MONITOR` lines as Redis 7 prints them for BullMQ 5.81.6.

use super::*;

const ADD: &str = r#"1700000000.250999 [0 127.0.0.1:60866] "evalsha" "5f" "2" "bull:orders:wait" "bull:orders:events" "\x99\xacbull:orders:\xa0\xa4ship\xcbBx\xbc\xfe\xc0\xc0\xc0\xc0\xb4bull:orders:de:k \"1\"" "{\"city\":\"M\xc3\xbcnchen\"}" "\x80""#;

fn read(lines: &[&str]) -> Vec<CapturedAdd> {
    let mut parser = Parser::new(0);
    lines.iter().filter_map(|line| parser.read_line(line)?.1).collect()
}

#[test]
fn an_add_is_captured_with_its_client_and_payload_after_its_script() {
    let deduplicated = r#"1700000000.251000 [0 lua] "XADD" "bull:orders:events" "MAXLEN" "~" "10000" "*" "event" "deduplicated" "jobId" "7" "deduplicationId" "k" "deduplicatedJobId" "9""#;
    let next = r#"1700000000.252000 [0 127.0.0.1:60870] "time""#;
    let request = AddRequest {
        client: "127.0.0.1:60866".to_owned(),
        name: Some("ship".to_owned()),
        key: Some("k \"1\"".to_owned()),
        data: Some(r#"{"city":"München"}"#.into()),
    };
    let captured =
        CapturedAdd { keyspace: Keyspace::new("bull:orders"), event: Event::Duplicate("9".to_owned()), request };
    assert_eq!(read(&[ADD, deduplicated, next]), std::slice::from_ref(&captured));
    let added = deduplicated.replace("deduplicated\"", "added\"");
    assert_eq!(
        read(&[ADD, &added, deduplicated, next]),
        [CapturedAdd { event: Event::Added("7".to_owned()), ..captured }]
    );
}

#[test]
fn the_key_is_found_whatever_follows_it() {
    let (ran, next) = (r#"1700000000.3 [0 lua] "INCR" "bull:orders:id""#, r#"1700000000.4 [0 127.0.0.1:1] "time""#);
    let long = format!("bull:orders:de:{}", "k".repeat(175));
    for (packed, key) in
        [(r"\xb0bull:orders:de:k\xc2".to_owned(), "k"), (format!(r"\xd9\xcdbull:orders:de:{long}\xc0\xa1x"), &long)]
    {
        let add = ADD.replace(r#"\xb4bull:orders:de:k \"1\""#, &packed);
        assert_eq!(read(&[&add, ran, next])[0].request.key.as_deref(), Some(key));
    }
}

#[test]
fn other_commands_and_databases_are_ignored() {
    let (ran, next) = (r#"1700000000.3 [0 lua] "INCR" "bull:orders:id""#, r#"1700000000.4 [0 127.0.0.1:1] "time""#);
    assert_eq!(read(&[ADD, ran, next]).len(), 1);
    assert_eq!(read(&[ADD, next]), [], "the script was not cached");
    assert_eq!(read(&[&ADD.replace("[0 ", "[1 "), ran, next]), []);
    assert_eq!(read(&[&ADD.replace("\\x99", "\\x81"), ran, next]), []);
    for cut in 0..ADD.len() {
        read(&[ADD.get(..cut).unwrap_or_default(), ran, next]);
    }
}
