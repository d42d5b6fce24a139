//! Queue IDs, and resolving names.

use super::*;

fn queue(prefix: &str, name: &str) -> QueueName {
    QueueName { prefix: Some(prefix.to_owned()), name: name.to_owned() }
}

#[test]
fn an_id_resolves_to_its_queue_among_all_namesakes() {
    let names = ["mail", "eu:mail", "bull:mail", "bull", "email"];
    let prefixes = ["bull", "eu", "", "{bull}", "shop:{eu}"];
    let queues: Vec<_> = prefixes.iter().flat_map(|prefix| names.map(|name| queue(prefix, name))).collect();
    for queue in &queues {
        assert_eq!(resolve_queue(&queue.id(), &queues), [queue]);
        assert_eq!(resolve_queue(&queue.to_string(), &queues), [queue]);
    }
}

#[test]
fn a_looser_match_counts_only_without_a_closer_one() {
    let queues = [queue("bull", "mail"), queue("a", "mail"), queue("b", "mail"), queue("bull", "eu:mail")];
    assert_eq!(resolve_queue("mail", &queues), [&queues[0]]);
    assert_eq!(resolve_queue("mail", &queues[1..]), [&queues[1], &queues[2]]);
    assert_eq!(resolve_queue("mail", &queues[2..]), [&queues[2]]);
    assert_eq!(resolve_queue("mail", &queues[3..]), [&queues[3]]);
    for text in ["ail", "", "Mail", "bull", "c:mail"] {
        assert!(resolve_queue(text, &queues).is_empty(), "{text}");
    }
}

#[test]
fn the_same_name_in_another_system_or_database_is_ambiguous() {
    let bunqueue = |name: &str| QueueIdentity {
        system: QueueSystem::Bunqueue,
        name: QueueName { prefix: None, name: name.to_owned() },
    };
    let bullmq = |database| QueueIdentity { system: QueueSystem::BullMq { database }, name: queue("bull", "mail") };
    let queues = [bunqueue("eu:mail"), bunqueue("mail"), bullmq(0), bullmq(3)];
    assert_eq!(resolve_queue("mail", queues.clone()), queues[1..]);
    assert_eq!(resolve_queue("bull:mail", queues.clone()), queues[2..]);
}

#[test]
fn a_bare_name_selects_its_namesakes_and_an_id_only_one_queue() {
    let ids = ["mail", "mail@bullmq", "shop:mail@bullmq", "mail@bullmq-3", "bull:eu:mail@bullmq", "email@bullmq"];
    let selected = |typed| ids.into_iter().filter(|id| QueueSystem::selects(typed, id)).collect::<Vec<_>>();
    assert_eq!(selected("mail"), ids[..4]);
    assert_eq!(selected("mail@bunqueue"), ["mail"]);
    assert_eq!(selected("bull:mail@bullmq"), ["mail@bullmq"]);
    assert_eq!(selected("eu:mail"), ["bull:eu:mail@bullmq"]);
    for id in &ids[1..] {
        assert_eq!(selected(id), [*id]);
        assert_eq!(QueueIdentity::parse(id).local_id(), *id);
    }
}
