//! Entries as BullMQ 5 and 6 write them.

use super::*;

fn entries(whats: Vec<(u64, What)>) -> Vec<Entry> {
    whats.into_iter().enumerate().map(|(seq, (at, what))| Entry { id: (at, seq as u64), what }).collect()
}

fn added(job: &str) -> What {
    What::Added { job: job.to_owned(), name: None }
}

fn held(job: &str, other: &str) -> What {
    What::Deduplicated { job: job.to_owned(), key: Some("k".to_owned()), other: Some(other.to_owned()) }
}

fn older(job: &str) -> What {
    What::Debounced { job: job.to_owned(), key: Some("k".to_owned()) }
}

fn waiting(job: &str) -> What {
    What::Waiting { job: job.to_owned() }
}

fn ended(job: &str) -> What {
    What::Ended { job: job.to_owned() }
}

/// Each decision with its job, and how many adds it stands for.
fn read(decider: &mut Decider, whats: Vec<(u64, What)>) -> Vec<(Decision, String, u64)> {
    let (_, told) = decider.read(&entries(whats), true);
    told.into_iter().map(|told| (told.decision, told.job.unwrap_or_default(), told.count)).collect()
}

fn one(decision: Decision, job: &str) -> (Decision, String, u64) {
    (decision, job.to_owned(), 1)
}

#[test]
fn an_add_makes_a_job_or_returns_one() {
    let duplicated = What::Duplicated { job: "mine".to_owned() };
    let whats = vec![(1, added("1")), (1, What::Other), (2, older("1")), (2, held("1", "2")), (3, duplicated)];
    let expected = [one(Decision::Created, "1"), one(Decision::ExistingKey, "1"), one(Decision::ExistingJobId, "mine")];
    assert_eq!(read(&mut Decider::default(), whats), expected);
}

#[test]
fn old_versions_tell_one_form_only() {
    let whats = vec![(1, added("1")), (2, older("1")), (3, older("1"))];
    let expected = [one(Decision::Created, "1"), one(Decision::ExistingKey, "1"), one(Decision::ExistingKey, "1")];
    assert_eq!(read(&mut Decider::default(), whats), expected);
}

#[test]
fn a_delayed_job_makes_room() {
    let removed = What::Removed { job: "1".to_owned() };
    let whats = vec![(1, added("1")), (2, removed), (2, older("2")), (2, held("2", "1")), (2, added("2"))];
    let (_, told) = Decider::default().read(&entries(whats), true);
    assert_eq!((told.len(), &told[1].decision, told[1].removed.as_deref()), (2, &Decision::Replaced, Some("1")));
}

#[test]
fn a_kept_add_is_no_second_add_when_it_becomes_a_job() {
    let whats = vec![
        (1, added("1")),
        (2, held("1", "2")),
        (3, held("1", "3")),
        (9, added("3")),
        (10, waiting("3")),
        (10, ended("1")),
    ];
    let expected = [one(Decision::Created, "1"), one(Decision::ExistingKey, "1"), one(Decision::Deferred, "1")];
    assert_eq!(read(&mut Decider::default(), whats), expected);
}

#[test]
fn an_id_of_its_own_can_be_absorbed_and_added_later() {
    let whats = vec![(1, added("1")), (2, held("1", "mine")), (3, ended("1")), (4, added("mine"))];
    let expected = [one(Decision::Created, "1"), one(Decision::ExistingKey, "1"), one(Decision::Created, "mine")];
    assert_eq!(read(&mut Decider::default(), whats), expected);
}

#[test]
fn an_id_of_its_own_was_kept_if_a_job_with_its_key_ends() {
    let kept = vec![(1, held("1", "mine")), (2, added("mine")), (2, waiting("mine")), (2, ended("1"))];
    assert_eq!(read(&mut Decider::default(), kept), [one(Decision::ExistingKey, "1")]);
    let unclear = vec![(1, held("1", "mine")), (2, added("mine")), (2, ended("7"))];
    let (_, told) = Decider::default().read(&entries(unclear), true);
    assert_eq!(told.last().and_then(|told| told.kept_for.as_deref()), Some("7"));
}

#[test]
fn a_command_is_read_once_it_is_complete() {
    let all = entries((1..=10).map(|job| (job, added(&job.to_string()))).collect());
    let (read, told) = Decider::default().read(&all, false);
    assert_eq!((read, told.len()), (2, 2));
}

#[test]
fn gaps_between_numbers_are_adds_that_nobody_tells() {
    let mut decider = Decider::default();
    let whats = vec![(1, added("1")), (2, added("mine")), (3, added("5"))];
    let expected = [
        one(Decision::Created, "1"),
        one(Decision::Created, "mine"),
        (Decision::Unknown, String::new(), 2),
        one(Decision::Created, "5"),
    ];
    assert_eq!(read(&mut decider, whats), expected);
    assert_eq!(decider.end((9, 0), Some(5)), None);
    assert_eq!(decider.end((9, 0), Some(8)).map(|told| told.count), Some(3));
    // The queue was obliterated, and begins anew.
    assert_eq!(read(&mut decider, vec![(10, added("1"))]), [one(Decision::Created, "1")]);
}

#[test]
fn what_more_of_the_past_could_change_is_open() {
    let open = |whats| Decider::default().read(&entries(whats), true).1.last().map(|told| told.is_open);
    assert_eq!(open(vec![(5, added("7")), (5, ended("3"))]), Some(true));
    let begun = What::Active { job: "3".to_owned() };
    assert_eq!(open(vec![(4, begun.clone()), (5, added("7")), (5, ended("3"))]), Some(true));
    assert_eq!(open(vec![(4, begun), (5, added("mine")), (5, ended("3"))]), Some(false));
    assert_eq!(open(vec![(4, added("6")), (5, added("7")), (5, ended("3"))]), Some(false));
}

/// Checks that wherever a page of the stream begins, the adds read so far are the newest adds of the whole stream.
fn assert_every_page_boundary_agrees(whats: Vec<What>, newest: u64, missing: u64) {
    let spaced = whats.into_iter().flat_map(|what| match what {
        What::Other => vec![What::Other; COMMAND_MAX],
        what => vec![what],
    });
    let all = entries(spaced.map(|what| (1, what)).collect());
    let rows = |from: usize, is_all: bool| -> Vec<_> {
        let told = settled(&all[from..], Some(newest), is_all);
        told.into_iter().map(|told| (told.id, told.decision, told.job, told.count)).collect()
    };
    let gaps = |from| rows(from, true).iter().filter(|row| row.1 == Decision::Unknown).map(|row| row.3).sum::<u64>();
    assert_eq!(gaps(0), missing);
    for from in 0..all.len() {
        let page = rows(from, false);
        assert!(rows(0, true).starts_with(&page), "from entry {from}: {page:?}");
        assert!(gaps(from) <= missing, "a stream trimmed to entry {from} has {} missing adds", gaps(from));
    }
}

#[test]
fn a_page_that_begins_before_a_deferred_job_invents_no_adds() {
    let mut whats = vec![added("1"), held("1", "2"), added("3"), added("4"), What::Other];
    whats.extend([What::Active { job: "4".to_owned() }, added("2"), waiting("2"), ended("4"), added("6")]);
    assert_every_page_boundary_agrees(whats, 6, 0);
}

#[test]
fn a_page_that_begins_inside_a_replacement_invents_no_adds() {
    let mut whats = vec![added("1"), added("2"), added("3"), What::Removed { job: "1".to_owned() }];
    whats.extend([older("mine"), held("mine", "1"), added("mine"), What::Other, added("5")]);
    assert_every_page_boundary_agrees(whats, 5, 0);
}

#[test]
fn a_gap_among_custom_ids_neither_hides_nor_repeats_an_add() {
    let whats = vec![added("1"), What::Other, added("a"), added("5"), What::Other, added("b"), added("c")];
    assert_every_page_boundary_agrees(whats, 8, 3);
}
