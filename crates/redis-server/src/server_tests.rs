//! Commits, waits and limits, without sockets. `tests/redis_server` compares ordinary replies with those of Redis.

use crate::{ClientId, Limits, Progress, Server};
use onceover_keyspace::{Error, Keyspace};

pub(crate) fn request(words: &[&str]) -> String {
    let words = words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len()));
    format!("*{}\r\n{}", words.len(), words.collect::<String>())
}

struct Test(Server);

impl Test {
    /// Connects clients 1, 2 and 3.
    fn new(limits: Limits, password: Option<&'static str>) -> Test {
        let mut server = Server::new(limits, move |given| password.is_none() || given == password, 0).unwrap();
        server.resume(Ok(Keyspace::default()));
        (0..3).for_each(|_| _ = server.connect("test".to_owned(), 0));
        Test(server)
    }

    fn send(&mut self, id: ClientId, text: &str) -> Progress {
        self.0.receive(id, format!("{text}\r\n").as_bytes());
        std::iter::repeat_with(|| self.0.process(id, 0)).find(|progress| *progress != Progress::Yielded).unwrap()
    }

    /// Returns the released output, with spaces for line ends.
    fn read(&mut self, id: ClientId) -> String {
        let mut text = String::new();
        let take = |bytes: &[u8]| {
            text = String::from_utf8_lossy(bytes).replace("\r\n", " ").trim_end().to_owned();
            Ok::<_, ()>(bytes.len())
        };
        self.0.send(id, take).unwrap();
        text
    }

    fn ask(&mut self, id: ClientId, text: &str) -> String {
        self.send(id, text);
        if self.0.begin_commit().is_some() {
            self.0.committed();
        }
        self.read(id)
    }

    fn fail_commit(&mut self) {
        self.0.begin_commit().unwrap();
        self.0.roll_back(Some(&Error::fixed("ERR full")));
    }

    fn is_closed(&mut self, id: ClientId) -> bool {
        self.0.process(id, 0) == Progress::Closing
    }
}

fn open() -> Test {
    Test::new(Limits::default(), None)
}

#[test]
fn nothing_that_follows_a_change_leaves_before_its_commit() {
    let mut test = open();
    assert_eq!(test.ask(3, "subscribe news"), "*3 $9 subscribe $4 news :1");
    test.send(1, "set a 1\npublish news x");
    test.send(2, "get a");
    assert!(test.0.begin_commit().is_some());
    test.send(2, "incr a");
    assert_eq!((test.0.begin_commit(), [1, 2, 3].map(|id| test.read(id)).concat()), (None, String::new()));
    test.0.committed();
    assert_eq!([1, 2, 3].map(|id| test.read(id)), ["+OK :1", "$1 1", "*3 $7 message $4 news $1 x"]);
    assert_eq!(test.ask(2, ""), ":2");
}

#[test]
fn after_a_failed_commit_only_writes_get_the_error_and_reads_see_the_stored_data() {
    let mut test = open();
    test.ask(1, "set a stored");
    test.send(1, "set a lost\nget a\nselect 1\nmulti\nset b 1\nexec\nget a\nping");
    test.send(2, "multi\nget a\nexec\ninfo keyspace");
    test.send(3, "get a\ndel a\nquit");
    test.fail_commit();
    assert_eq!(test.ask(1, ""), "-ERR full $6 stored +OK +OK +QUEUED -ERR full $-1 +PONG");
    assert_eq!(test.ask(2, ""), "+OK +QUEUED *1 $6 stored $34 # Keyspace db0:keys=1,expires=0");
    assert_eq!(test.ask(3, ""), "$6 stored -ERR full +OK");
    assert_eq!([1, 2, 3].map(|id| test.is_closed(id)), [false, false, true]);
    assert_eq!(test.ask(1, "multi\nset b 2\nexec\nexists a b"), "+OK +QUEUED");
    test.0.resume_writes();
    assert_eq!(test.ask(1, ""), "*1 +OK :1");
}

#[test]
fn waits_and_subscriptions_outlast_a_failed_commit() {
    let mut test = open();
    let push = request(&["eval", "redis.call('publish', 'news', 'x') redis.call('rpush', 'list', 'x')", "0"]);
    test.ask(3, "subscribe news");
    test.send(2, "blpop list 0\nping\nblpop other 0");
    test.send(1, &push);
    test.send(2, "");
    test.fail_commit();
    test.send(1, &push);
    assert_eq!([1, 2, 3].map(|id| test.ask(id, "")), ["-ERR full", "", ""]);
    test.0.resume_writes();
    assert_eq!([1, 2, 3].map(|id| test.ask(id, "")), ["$-1", "*2 $4 list $1 x +PONG", "*3 $7 message $4 news $1 x"]);
    test.ask(1, "rpush other y");
    assert_eq!(test.read(2), "*2 $5 other $1 y");
}

#[test]
fn a_completion_waits_until_it_can_be_stored() {
    let mut test = open();
    test.ask(1, "hset q:1 opts {}\nset q:1:lock token");
    test.send(2, &request(&["eval", "redis.call('del', 'q:1:lock') return redis.call('incr', 'completed')", "0"]));
    for _ in 0..3 {
        test.fail_commit();
        assert_eq!([test.ask(2, ""), test.ask(1, "exists completed")], ["", ":0"]);
        test.0.resume_writes();
        test.send(2, "");
    }
    assert_eq!(test.ask(2, ""), ":1");
}

#[test]
fn replaced_data_closes_only_the_clients_that_used_it() {
    let mut test = open();
    test.send(1, "set a 1\nping\nget a");
    test.send(2, "select 1\ninfo keyspace");
    test.0.unload(&Error::fixed("ERR restored"));
    test.0.resume(Ok(Keyspace::default()));
    assert_eq!([1, 2].map(|id| test.ask(id, "")), ["-ERR restored +PONG", "+OK $12 # Keyspace"]);
    assert_eq!([1, 2].map(|id| test.is_closed(id)), [true, false]);
}

#[test]
fn a_stopped_script_leaves_no_writes_or_messages_but_a_failed_one_does() {
    let mut limits = Limits { memory: 100_000, ..Limits::default() };
    (limits.scripts.steps, limits.scripts.memory) = (10_000, 8 << 20);
    for (ending, is_kept) in [
        ("while true do end", false),
        ("string.rep('x', 2^24)", false),
        ("for i = 1, 999 do redis.pcall('set', 'b', string.rep('x', 9999)) end", false),
        ("error('mine')", true),
        ("redis.call('lpush', 'a', 1)", true),
    ] {
        let mut test = Test::new(limits, None);
        test.ask(2, "subscribe news");
        test.send(1, "set a 1");
        let script = format!("redis.call('incr', 'a') redis.call('publish', 'news', 'x') {ending}");
        assert_eq!(test.ask(1, &request(&["eval", &script, "0"])).contains("Its writes were undone"), !is_kept);
        assert_eq!(test.ask(1, "get a\ndbsize"), if is_kept { "$1 2 :1" } else { "$1 1 :1" }, "{ending}");
        assert_eq!(test.read(2).contains("message"), is_kept, "{ending}");
    }
}

#[test]
fn blocked_clients_are_served_in_order_after_the_whole_transaction() {
    let mut test = open();
    test.send(3, "bzpopmin marker 0\nping");
    test.send(2, "bzpopmin marker 0");
    assert!(test.ask(1, "multi\nzadd marker 2 b\nzadd marker 1 a\nzcard marker\nexec").ends_with("*3 :1 :1 :2"));
    assert_eq!(test.ask(3, ""), "*3 $6 marker $1 a $1 1 +PONG");
    assert_eq!(test.read(2), "*3 $6 marker $1 b $1 2");
}

#[test]
fn a_wait_ends_by_timeout_or_disconnect_without_taking_anything() {
    let mut test = open();
    test.send(2, "brpoplpush wait active 5");
    test.send(3, "brpoplpush wait active 5");
    test.0.time_out(2);
    test.0.disconnect(3);
    assert_eq!((test.ask(1, "lpush wait x\nllen wait"), test.read(2)), (":1 :1".to_owned(), "*-1".to_owned()));
}

#[test]
fn a_blocked_stream_read_gets_only_later_entries() {
    let mut test = open();
    test.ask(1, "xadd events 1-1 a b");
    test.send(2, "xread block 0 streams events $");
    test.ask(1, "xadd events 2-1 c d");
    assert_eq!(test.read(2), "*1 *2 $6 events *1 *2 $3 2-1 *2 $1 c $1 d");
}

#[test]
fn a_change_by_another_client_cancels_a_watching_transaction() {
    let mut test = open();
    test.ask(1, "watch a");
    test.ask(2, "set a 1\ndel a");
    assert_eq!(test.ask(1, "multi\nset a 2\nexec\nexists a"), "+OK +QUEUED *-1 :0");
}

#[test]
fn a_message_to_oneself_follows_the_reply_of_a_transaction() {
    let mut test = open();
    test.ask(1, "hello 3\nsubscribe news");
    assert!(test.ask(1, "multi\npublish news x\nping\nexec").ends_with("*2 :1 +PONG >3 $7 message $4 news $1 x"));
}

#[test]
fn an_unsupported_command_is_named_in_its_error_and_in_info() {
    let mut test = open();
    assert_eq!(test.ask(1, "PFADD a b"), "-ERR unknown command 'PFADD': Onceover does not support it");
    assert_eq!(
        test.ask(1, "client pause 1"),
        "-ERR unknown subcommand 'pause' of 'client': Onceover does not support it"
    );
    assert!(test.ask(1, "info stats").ends_with("unsupported_commands:CLIENT PAUSE,PFADD"));
}

#[test]
fn a_password_is_required_before_anything_else() {
    let mut test = Test::new(Limits::default(), Some("secret"));
    for line in ["get a", "info", "subscribe a", "hello 3", "nonsense", "reset"] {
        assert!(test.ask(1, line).starts_with("-NOAUTH"), "{line}");
    }
    assert!(test.ask(1, "auth wrong").starts_with("-WRONGPASS"));
    assert_eq!(test.ask(1, "auth secret\nget a\nreset\nget a"), "+OK $-1 +RESET -NOAUTH Authentication required.");
    assert!(test.ask(2, "hello 3 auth default secret").starts_with("%7"));
    assert_eq!(
        test.ask(3, "*2\r\n$4\r\nauth\r\n$20000"),
        "-ERR Protocol error: the request is larger than 16384 bytes"
    );
}

#[test]
fn http_closes_the_connection_before_its_body_runs() {
    for start in ["POST / HTTP/1.1", "GET / HTTP/1.1", "Host: localhost"] {
        let mut test = open();
        assert_eq!(test.send(1, &format!("{start}\r\n\r\nset a 1")), Progress::Closing);
        assert_eq!((test.read(1), test.ask(2, "exists a")), (String::new(), ":0".to_owned()));
    }
}

#[test]
fn malformed_requests_get_an_error_and_close_the_connection() {
    let cases = [
        ("*1\r\n*1", "expected '$'"),
        ("*99999999", "invalid multibulk length"),
        ("*1\r\n$-1", "invalid bulk length"),
        ("*1\r\n$1\r\nab", "invalid bulk length"),
        ("*1\r\n$9223372036854775807", "the request is larger than 67108864 bytes"),
        (&"x".repeat(20_000), "too big inline request"),
    ];
    for (text, error) in cases {
        let mut test = open();
        assert_eq!((test.ask(1, text), test.is_closed(1)), (format!("-ERR Protocol error: {error}"), true));
    }
}

#[test]
fn full_memory_refuses_new_data_but_allows_reading_and_deleting() {
    let mut test = Test::new(Limits { memory: 10_000, ..Limits::default() }, None);
    test.ask(1, &format!("set big {}", "x".repeat(10_000)));
    assert!(test.ask(1, "set a 1").starts_with("-OOM"));
    assert!(test.ask(1, &request(&["eval", "redis.call('set', 'a', 1)", "0"])).starts_with("-OOM"));
    assert_eq!(test.ask(1, "strlen big\ndel big\nset a 1"), ":10000 :1 +OK");
    let endless = request(&["eval", "while true do redis.call('rpush', 'list', 'x') end", "0"]);
    assert!(test.ask(1, &endless).starts_with("-OOM"));
}

#[test]
fn clients_that_hold_too_much_are_closed_and_others_continue() {
    let mut test = Test::new(Limits { client_bytes: 5_000, ..Limits::default() }, None);
    let value = "x".repeat(1_000);
    test.ask(2, "subscribe news");
    (0..9).for_each(|_| drop(test.ask(1, &format!("publish news {value}"))));
    test.send(3, &format!("multi\n{}", format!("set a {value}\n").repeat(9)));
    assert_eq!([1, 2, 3].map(|id| test.is_closed(id)), [false, true, true]);
    assert_eq!(test.ask(1, "publish news x\nexists a"), ":0 :0");

    let mut test = Test::new(Limits { all_clients_bytes: 1_500, connections: 3, ..Limits::default() }, None);
    [1, 2].into_iter().for_each(|id| _ = test.send(id, &format!("*1\r\n$9999\r\n{value}")));
    assert_eq!([1, 2, 3].map(|id| test.is_closed(id)), [false, true, false]);
    let extra = test.0.connect("test".to_owned(), 0);
    assert_eq!(test.ask(extra, "ping"), "-ERR max number of clients reached");
}

#[test]
fn a_long_wait_is_reported_once_unless_the_client_causes_it() {
    let reports = |test: &mut Test| {
        let clients = (0..20).flat_map(|_| test.0.check_waits());
        clients.map(|client| (client.last_command, client.waits_for)).collect::<Vec<_>>()
    };
    let mut test = open();
    test.send(2, "bzpopmin marker 0\nping");
    test.send(3, "get unread");
    assert_eq!(reports(&mut test), []);
    test.send(1, "set a 1");
    assert_eq!(reports(&mut test), [("set", "a commit that has not begun")]);
    test.ask(1, "");
    test.send(1, "incr a");
    test.0.begin_commit();
    assert_eq!(reports(&mut test), [("incr", "a commit that has not finished")]);
    // A busy client always has a reply pending.
    for _ in 0..20 {
        test.send(1, "incr a");
        test.0.committed();
        test.0.begin_commit();
        assert_eq!(test.0.check_waits(), []);
    }
    test.0.committed();
    test.0.suspend();
    test.send(1, "get a");
    assert_eq!(reports(&mut test), [("incr", "the Redis data to be loaded")]);
}

#[test]
fn each_repeats_only_reads_and_only_on_the_private_port() {
    let mut test = open();
    let own = test.0.connect_through(crate::Entrance::Internal("secret".into()), None, "test".to_owned(), 0);
    assert_eq!(test.ask(own, "auth secret"), "+OK");
    let mut ask = |id, words: &str| test.ask(id, &request(&words.split(' ').collect::<Vec<_>>()));
    ask(1, "set a:\0 x");
    let each = "onceover each 2 2 2 get \0:\x01 2 exists \0:\x01 a \0 a a";
    assert_eq!(ask(own, each), "$28 *2 $1 x :1 *2 $-1 :0");
    assert!(ask(1, each).starts_with("-ERR unknown subcommand"));
    assert!(ask(own, "onceover each 1 1 2 llen \0 a:\0").starts_with("-WRONGTYPE"));
    for invalid in ["1 1 2 del \0 a", "0 1 2 get a", "1 1 0", "1 1 9 get", "2 1 2 get \0 a"] {
        assert_eq!(ask(own, &format!("onceover each {invalid}")), "-ERR syntax error");
    }
}
