//! Tests with the connection names of BullMQ for Node.js and Python.

use super::*;

#[test]
fn workers_are_recognized_in_every_spelling() {
    let names = [
        "bull:ZW1iZWQ=",
        "bull:ZW1iZWQ=:w:gpu",
        "bull:embed",
        "bull:embed",
        "bull:ZW1iZWQ=:qe",
        "bull:YTpi",
        "bull:w:w:1",
        "",
    ];
    let clients = names.map(|name| format!("id=3 name={name} age=1 db=2\n")).concat() + "name=bull:YTpi db=0";
    let workers = Workers(Some(count_names(&clients, 2)));
    let count = |base| workers.count(&Keyspace::new(base), false);
    assert_eq!(["bull:embed", "bull:a:b", "bull:w", "other:embed"].map(count), [3, 1, 1, 0].map(Some));
    assert_eq!(Workers(None).count(&Keyspace::new("bull:embed"), false), None);
}

#[test]
fn a_bull_3_producer_is_not_a_worker() {
    let count = |commands: &[&str], delay_listeners| {
        let clients: String = commands.iter().map(|command| format!("name=bull:bWFpbA== cmd={command}\n")).collect();
        let mut names = count_names(&clients, 0);
        names.values_mut().for_each(|named| named.delay_listeners = delay_listeners);
        Workers(Some(names)).count(&Keyspace::new("bull:mail"), true)
    };
    assert_eq!(count(&["evalsha"], Some(0)), Some(0));
    assert_eq!(count(&["evalsha"], Some(1)), Some(1));
    assert_eq!(count(&["evalsha"], None), None);
    assert_eq!(count(&["evalsha", "subscribe", "brpoplpush"], None), Some(1));
    assert_eq!(count(&["client|setname"], None), Some(1));
}
