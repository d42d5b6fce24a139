//! Changes, expirations and scans. `tests/redis_server` compares the replies of all commands with those of Redis.

use crate::{Bytes, Change, Command, KeyId, KeyRow, Keyspace, Reply, glob_matches};
use fastrand::Rng;
use std::collections::{BTreeMap, BTreeSet};

fn run(keyspace: &mut Keyspace, line: &str) -> Reply {
    let args: Vec<&[u8]> = line.split(' ').map(str::as_bytes).collect();
    keyspace.execute(0, Command::find(args[0]).unwrap(), &args).0
}

fn texts(reply: &Reply) -> Vec<String> {
    match reply {
        Reply::Bulk(bytes) => vec![String::from_utf8(bytes.to_vec()).unwrap()],
        Reply::Double(score) => vec![score.to_string()],
        Reply::Array(items) | Reply::Set(items) | Reply::Map(items) | Reply::Pairs(items) => {
            items.iter().flat_map(texts).collect()
        }
        _ => Vec::new(),
    }
}

/// Stores changes as the database does.
#[derive(Default)]
struct Rows(BTreeMap<(KeyId, Option<Bytes>), Change>);

impl Rows {
    fn commit(&mut self, keyspace: &mut Keyspace) -> usize {
        let changes = keyspace.take_changes();
        for change in changes.clone() {
            match change.clone() {
                Change::PutKey(row) => drop(self.0.insert((row.id, None), change)),
                Change::DeleteKey { id, .. } => self.0.retain(|(key, _), _| *key != id),
                Change::PutElement { key, name, .. } => drop(self.0.insert((key, Some(name)), change)),
                Change::DeleteElement { key, name } => drop(self.0.remove(&(key, Some(name)))),
            }
        }
        keyspace.committed();
        changes.len()
    }

    fn load(&self) -> Keyspace {
        Keyspace::load(self.0.values().cloned().collect()).unwrap()
    }
}

fn dump(keyspace: &mut Keyspace) -> BTreeMap<String, Vec<String>> {
    let names = texts(&run(keyspace, "keys *"));
    let contents = |name: String| {
        let mut read = |line: &str| texts(&run(keyspace, &line.replace('K', &name)));
        let mut pairs: Vec<String> = read("hgetall K").chunks(2).map(<[String]>::concat).collect();
        pairs.extend(read("smembers K"));
        pairs.sort();
        pairs.extend(["get K", "lrange K 0 -1", "zrange K 0 -1 withscores", "xrange K - +"].into_iter().flat_map(read));
        pairs.push(format!("{:?}", run(keyspace, &format!("pexpiretime {name}"))));
        (name, pairs)
    };
    names.into_iter().map(contents).collect()
}

fn random_write(rng: &mut Rng) -> String {
    let lines = "set K N|set K N px N|incr K|del K|rename K K|pexpire K N|persist K|hset K N N N N|hdel K N|sadd K N N|\
                 spop K|srem K N|lpush K N N|rpush K N|linsert K before N N|lrem K 0 N|lrem K -1 N|lset K 1 N|ltrim K 1 N|\
                 rpoplpush K K|zadd K N N N N|zpopmin K|zrem K N|xadd K maxlen N * a N|xtrim K maxlen 0|\
        xadd K * a LARGE|xadd K * a N|xadd K * a N|\
                 hset K N LARGE|hset K MANY|sadd K MANY|rpush K MANY|zadd K MANY|copy K K replace|\
                 sunionstore K K K|zunionstore K 2 K K";
    let lines: Vec<&str> = lines.split('|').collect();
    let template = lines[rng.usize(..lines.len())];
    let fill = |word| match word {
        "K" => format!("k{}", rng.usize(..12)),
        "N" => rng.usize(..9).to_string(),
        "LARGE" => "x".repeat(rng.usize(..4_000)),
        "MANY" => (0..[2, 2, 2, 4, 130, 260][rng.usize(..6)]).map(|n: u32| n.to_string()).collect::<Vec<_>>().join(" "),
        word => str::to_owned(word),
    };
    template.split(' ').map(fill).collect::<Vec<_>>().join(" ")
}

/// Unlike `dump`, includes the order of keys and elements.
fn exact_state(keyspace: &mut Keyspace) -> impl PartialEq + std::fmt::Debug + use<> {
    let mut reads = vec!["keys *".to_owned()];
    reads.extend((0..12).flat_map(|n| ["hscan", "sscan", "zscan"].map(|scan| format!("{scan} k{n} 0 count 999"))));
    let order: Vec<Reply> = reads.iter().map(|line| run(keyspace, line)).collect();
    (dump(keyspace), order, keyspace.memory(), keyspace.key_counts().next(), keyspace.pending_bytes())
}

#[test]
fn rolling_back_restores_the_data_its_order_and_its_pending_rows() {
    let (mut keyspace, mut rows, mut rng) = (Keyspace::default(), Rows::default(), Rng::with_seed(4));
    let mut write = |keyspace: &mut Keyspace| {
        (0..rng.usize(..25)).for_each(|_| drop(run(keyspace, &random_write(&mut rng))));
    };
    for round in 0..600 {
        let stored = exact_state(&mut keyspace);
        keyspace.set_time(round);
        write(&mut keyspace);
        let (savepoint, before) = (keyspace.savepoint(), exact_state(&mut keyspace));
        write(&mut keyspace);
        // So many insertions at one place renumber the list.
        (0..22).for_each(|_| drop(run(&mut keyspace, &format!("linsert k{} before 1 x", round % 12))));
        keyspace.roll_back_to(savepoint);
        assert_eq!((keyspace.savepoint(), exact_state(&mut keyspace)), (savepoint, before), "round {round}");
        write(&mut keyspace);
        if round % 3 == 0 {
            keyspace.take_changes();
            write(&mut keyspace);
            keyspace.roll_back();
            assert_eq!((keyspace.has_writes(), exact_state(&mut keyspace)), (false, stored), "round {round}");
        }
        rows.commit(&mut keyspace);
        let mut loaded = rows.load();
        assert_eq!((dump(&mut loaded), loaded.memory()), (dump(&mut keyspace), keyspace.memory()), "round {round}");
    }
}

#[test]
fn stored_changes_reproduce_the_data_and_its_size() {
    let (mut keyspace, mut rows, mut rng) = (Keyspace::default(), Rows::default(), Rng::with_seed(1));
    for step in 0..20_000 {
        keyspace.set_time(step / 10);
        run(&mut keyspace, &random_write(&mut rng));
        if rng.usize(..30) == 0 {
            rows.commit(&mut keyspace);
            let mut loaded = rows.load();
            assert_eq!((dump(&mut loaded), loaded.memory()), (dump(&mut keyspace), keyspace.memory()), "step {step}");
        }
    }
    run(&mut keyspace, "flushall");
    rows.commit(&mut keyspace);
    assert_eq!((keyspace.memory(), rows.0.len()), (0, 0));
}

#[test]
fn every_command_is_found_in_any_case() {
    let found = |name: &str| Command::find(name.as_bytes()).map(|command| command.name);
    Command::all().for_each(|command| assert_eq!(found(&command.name.to_uppercase()), Some(command.name)));
    assert_eq!((found("\0get"), found("xzremrangebyscore")), (None, None));
}

#[test]
fn a_commit_has_only_the_last_change_of_each_row() {
    let (mut keyspace, mut rows) = (Keyspace::default(), Rows::default());
    for line in ["incr counter", "incr counter", "hset gone a 1", "del gone", "rpush list a b c", "lpop list"] {
        run(&mut keyspace, line);
    }
    assert_eq!(rows.commit(&mut keyspace), 4);
    run(&mut keyspace, "rename list renamed");
    assert_eq!(rows.commit(&mut keyspace), 1);
}

#[test]
fn a_hash_is_one_row_until_it_becomes_large() {
    let (mut keyspace, mut rows) = (Keyspace::default(), Rows::default());
    let large = format!("hset job data {}", "x".repeat(4_000));
    let steps = [
        ("hset job name a data b", 1),
        ("hincrby job attempts 1", 1),
        ("rename job moved", 1),
        ("rename moved job", 1),
        (&large, 4),
        ("hdel job data", 1),
        ("hset job name b", 1),
    ];
    for (line, written) in steps {
        run(&mut keyspace, line);
        assert_eq!(rows.commit(&mut keyspace), written, "{line}");
        let mut loaded = rows.load();
        assert_eq!((dump(&mut loaded), loaded.memory()), (dump(&mut keyspace), keyspace.memory()), "{line}");
    }
    run(&mut keyspace, "del job");
    assert!(matches!(keyspace.take_changes()[..], [Change::DeleteKey { has_elements: true, .. }]));
}

#[test]
fn a_small_hash_that_changes_repeatedly_is_pending_only_once() {
    let mut keyspace = Keyspace::default();
    let mut pending_after_changes = || {
        ["hset first a 1", "hset second a 1"].into_iter().for_each(|line| drop(run(&mut keyspace, line)));
        keyspace.pending_bytes()
    };
    assert_eq!(pending_after_changes(), pending_after_changes());
}

#[test]
fn a_damaged_small_hash_is_refused() {
    let mut keyspace = Keyspace::default();
    run(&mut keyspace, "hset job a 1");
    let Some(Change::PutKey(row)) = keyspace.take_changes().pop() else { panic!("the hash has no row") };
    let packed = row.value.clone().unwrap();
    for value in [&packed[..0], &packed[..3], &packed[..5], &packed[..9], &packed.repeat(2)[..]] {
        let damaged = KeyRow { value: Some(value.into()), ..row.clone() };
        assert!(Keyspace::load(vec![Change::PutKey(damaged)]).is_err(), "{value:?}");
    }
}

#[test]
fn repeated_insertions_at_one_place_rewrite_few_rows() {
    let (mut keyspace, mut rows) = (Keyspace::default(), Rows::default());
    run(&mut keyspace, &format!("rpush list {0} pivot {0}", ["x"; 1_000].join(" ")));
    rows.commit(&mut keyspace);
    let insert = |number| {
        run(&mut keyspace, &format!("linsert list before pivot {number}"));
        rows.commit(&mut keyspace)
    };
    let written: usize = (0..2_000).map(insert).sum();
    assert!(written < 2_000 * 60, "{written} rows");
    assert_eq!(dump(&mut rows.load()), dump(&mut keyspace));
}

#[test]
fn a_sorted_set_keeps_its_order_and_ranks() {
    let (mut keyspace, mut scores, mut rng) = (Keyspace::default(), BTreeMap::new(), Rng::with_seed(2));
    for step in 0..4_000 {
        let (member, score) = (rng.usize(..300).to_string(), rng.usize(..50));
        if rng.usize(..4_000) < step {
            run(&mut keyspace, &format!("zrem set {member}"));
            scores.remove(&member);
        } else {
            run(&mut keyspace, &format!("zadd set {score} {member}"));
            scores.insert(member, score);
        }
        let sorted: BTreeSet<_> = scores.iter().map(|(member, score)| (*score, member)).collect();
        let page = sorted.iter().filter(|item| item.0 >= score).skip(3).take(9).map(|item| item.1.clone());
        let found = run(&mut keyspace, &format!("zrangebyscore set {score} inf limit 3 9"));
        assert_eq!(texts(&found), page.collect::<Vec<_>>());
    }
}

#[test]
fn a_key_expires_after_its_last_millisecond_without_needing_a_commit() {
    let mut keyspace = Keyspace::default();
    run(&mut keyspace, "set lock token px 100");
    keyspace.take_changes();
    let version = keyspace.observe(0, &Bytes::from(*b"lock"));
    keyspace.set_time(100);
    assert_eq!(run(&mut keyspace, "pttl lock"), Reply::Integer(0));
    keyspace.set_time(101);
    assert_eq!(run(&mut keyspace, "pttl lock"), Reply::Integer(-2));
    assert_ne!(keyspace.version(0, b"lock"), Some(version));
    assert!(!keyspace.has_writes());
    assert!(matches!(keyspace.take_changes()[..], [Change::DeleteKey { .. }]));
}

#[test]
fn a_stream_remembers_its_last_id_after_that_entry_is_deleted() {
    let (mut keyspace, mut rows) = (Keyspace::default(), Rows::default());
    run(&mut keyspace, "xadd events maxlen 0 500-7 a b");
    rows.commit(&mut keyspace);
    assert_eq!(run(&mut rows.load(), "xadd events * a b"), Reply::bulk("500-8"));
}

#[test]
fn a_scan_returns_every_key_that_exists_throughout() {
    let (mut keyspace, mut rng) = (Keyspace::default(), Rng::with_seed(3));
    (0..1_000).for_each(|number| drop(run(&mut keyspace, &format!("set {number} x"))));
    let (mut missing, mut cursor): (BTreeSet<String>, _) =
        ((0..1_000).map(|n| n.to_string()).collect(), "0".to_owned());
    loop {
        let mut page = texts(&run(&mut keyspace, &format!("scan {cursor} count 7")));
        cursor = page.remove(0);
        let deleted = rng.usize(..1_000).to_string();
        run(&mut keyspace, &format!("del {deleted}"));
        run(&mut keyspace, &format!("set new{cursor} x"));
        missing.retain(|name| !page.contains(name) && *name != deleted);
        if cursor == "0" {
            break;
        }
    }
    assert_eq!(missing, BTreeSet::new());
}

#[test]
fn damaged_rows_are_refused() {
    let mut keyspace = Keyspace::default();
    run(&mut keyspace, "zadd set 1 a");
    let rows = keyspace.take_changes();
    let error = |rows: &[Change]| Keyspace::load(rows.to_vec()).err().unwrap().to_string();
    let short = Change::PutElement { key: 0, name: Bytes::default(), value: Bytes::default() };
    assert_eq!(error(&rows[1..]), "an element has no key");
    assert_eq!(error(&rows[..1]), "the key 'set' has no elements");
    assert_eq!(error(&[rows[0].clone(), short]), "the key 'set' has an invalid element");
    assert_eq!(error(&[&rows[..], &rows[..]].concat()), "the key 'set' is stored twice");
}

#[test]
fn patterns_match_whole_names() {
    let matches = |pattern: &str, text: &str| glob_matches(pattern.as_bytes(), text.as_bytes());
    for (pattern, text) in [("*", ""), ("a*b*c", "aXbbYc"), ("h?[a-c]", "hxb"), ("[^a]", "b"), (r"a\*", "a*")] {
        assert!(matches(pattern, text), "{pattern}");
    }
    for (pattern, text) in [("?", ""), ("a*b", "aXbY"), ("[^a]", "a"), (r"a\*", "ab")] {
        assert!(!matches(pattern, text), "{pattern}");
    }
    assert!(!matches(&format!("{}b", "a*".repeat(100)), &"a".repeat(1_000)));
}

#[test]
fn clearing_keeps_observers_and_the_order_of_stream_ids() {
    let (mut keyspace, name) = (Keyspace::default(), Bytes::from(*b"events"));
    keyspace.set_time(5_000);
    run(&mut keyspace, "xadd events * a 1");
    let version = keyspace.observe(0, &name);
    keyspace.clear();
    assert_eq!((keyspace.memory(), keyspace.take_changes().len()), (0, 0));
    assert!(keyspace.version(0, &name) > Some(version));
    keyspace.set_time(1_000);
    assert_eq!(texts(&run(&mut keyspace, "xadd events * a 2")), ["5000-1"]);
    assert_eq!(keyspace.take_touched(), [(0, name)]);
}

#[test]
fn a_rank_can_include_its_score() {
    let mut keyspace = Keyspace::default();
    run(&mut keyspace, "zadd set 1 a 2.5 b");
    let ranked = |rank| Reply::Array(vec![Reply::Integer(rank), Reply::Double(2.5)]);
    assert_eq!(run(&mut keyspace, "zrank set b withscore"), ranked(1));
    assert_eq!(run(&mut keyspace, "zrevrank set b WITHSCORE"), ranked(0));
    assert_eq!(run(&mut keyspace, "zrank set c withscore"), Reply::NilArray);
}

#[test]
fn time_advances_within_a_millisecond_and_follows_a_clock_that_is_set_back() {
    let mut keyspace = Keyspace::default();
    let times = [5_001, 5_001, 5_002, 4_000].map(|now| {
        keyspace.set_time(now);
        texts(&run(&mut keyspace, "time")).join(" ")
    });
    assert_eq!(times, ["5 1000", "5 1001", "5 2000", "4 0"]);
}

#[test]
fn the_events_of_a_busy_stream_share_rows() {
    let (mut keyspace, mut rows) = (Keyspace::default(), Rows::default());
    for (now, written) in [(1, 1 + 10), (2, 10 + 10)] {
        keyspace.set_time(now);
        (0..80).for_each(|_| drop(run(&mut keyspace, "xadd events maxlen ~ 80 * event added")));
        assert_eq!((rows.commit(&mut keyspace), rows.0.len()), (written, 11));
    }
}

#[test]
fn a_stream_from_format_18_can_be_changed_across_restarts() {
    let (mut keyspace, mut rows, mut rng) = (Keyspace::default(), Rows::default(), Rng::with_seed(5));
    run(&mut keyspace, "xadd events 0-1 a b");
    rows.commit(&mut keyspace);
    rows.0.retain(|(_, name), _| name.is_none());
    for id in 1..=20_u128 {
        let (name, value) = (Bytes::from(id.to_be_bytes()), crate::pack_fields([&b"a"[..], b"b"].into_iter()));
        rows.0.insert((0, Some(name.clone())), Change::PutElement { key: 0, name, value });
    }
    keyspace = rows.load();
    assert_eq!(run(&mut keyspace, "xlen events"), Reply::Integer(20));
    for step in 0..100 {
        run(&mut keyspace, &format!("xadd events maxlen 25 * a {}", "x".repeat(rng.usize(..300))));
        run(&mut keyspace, &format!("xdel events 0-{}", rng.usize(..22 + step)));
        rows.commit(&mut keyspace);
        let expected = (dump(&mut keyspace), keyspace.memory());
        keyspace = rows.load();
        assert_eq!((dump(&mut keyspace), keyspace.memory()), expected, "step {step}");
    }
}
