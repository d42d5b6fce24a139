//! Tests for reconstructing decisions from the events that BullMQ 5 and 6 write.

use super::*;

fn entries(events: Vec<(u64, EventKind)>) -> Vec<Entry> {
    events.into_iter().enumerate().map(|(seq, (timestamp, kind))| Entry { id: (timestamp, seq as u64), kind }).collect()
}

fn added(job: &str) -> EventKind {
    EventKind::Added { job: job.to_owned(), name: None }
}

fn deduplicated(job: &str, other: &str) -> EventKind {
    EventKind::Deduplicated { job: job.to_owned(), key: Some("k".to_owned()), other: Some(other.to_owned()) }
}

fn debounced(job: &str) -> EventKind {
    EventKind::Debounced { job: job.to_owned(), key: Some("k".to_owned()) }
}

fn waiting(job: &str) -> EventKind {
    EventKind::Waiting { job: job.to_owned() }
}

fn finished(job: &str) -> EventKind {
    EventKind::Finished { job: job.to_owned(), failed: false, error: None }
}

/// Returns the decision, job ID and count of each add.
fn read(decider: &mut Decider, events: Vec<(u64, EventKind)>) -> Vec<(Decision, String, u64)> {
    let (_, adds) = decider.read(&entries(events), true);
    adds.into_iter().map(|add| (add.decision, add.job.unwrap_or_default(), add.count)).collect()
}

fn single(decision: Decision, job: &str) -> (Decision, String, u64) {
    (decision, job.to_owned(), 1)
}

#[test]
fn an_add_creates_a_job_or_is_deduplicated() {
    let duplicated = EventKind::Duplicated { job: "custom".to_owned() };
    let events =
        vec![(1, added("1")), (1, EventKind::Other), (2, debounced("1")), (2, deduplicated("1", "2")), (3, duplicated)];
    let expected =
        [single(Decision::Created, "1"), single(Decision::ExistingKey, "1"), single(Decision::ExistingJobId, "custom")];
    assert_eq!(read(&mut Decider::default(), events), expected);
}

#[test]
fn old_versions_write_only_debounced_events() {
    let events = vec![(1, added("1")), (2, debounced("1")), (3, debounced("1"))];
    let expected =
        [single(Decision::Created, "1"), single(Decision::ExistingKey, "1"), single(Decision::ExistingKey, "1")];
    assert_eq!(read(&mut Decider::default(), events), expected);
}

#[test]
fn a_delayed_job_is_replaced() {
    let removed = EventKind::Removed { job: "1".to_owned() };
    let events = vec![(1, added("1")), (2, removed), (2, debounced("2")), (2, deduplicated("2", "1")), (2, added("2"))];
    let (_, adds) = Decider::default().read(&entries(events), true);
    assert_eq!((adds.len(), &adds[1].decision, adds[1].removed.as_deref()), (2, &Decision::Replaced, Some("1")));
}

#[test]
fn a_deferred_add_is_not_counted_again_when_it_becomes_a_job() {
    let events = vec![
        (1, added("1")),
        (2, deduplicated("1", "2")),
        (3, deduplicated("1", "3")),
        (9, added("3")),
        (10, waiting("3")),
        (10, finished("1")),
    ];
    let expected =
        [single(Decision::Created, "1"), single(Decision::ExistingKey, "1"), single(Decision::Deferred, "1")];
    assert_eq!(read(&mut Decider::default(), events), expected);
}

#[test]
fn a_custom_id_can_be_deduplicated_and_added_later() {
    let events = vec![(1, added("1")), (2, deduplicated("1", "custom")), (3, finished("1")), (4, added("custom"))];
    let expected =
        [single(Decision::Created, "1"), single(Decision::ExistingKey, "1"), single(Decision::Created, "custom")];
    assert_eq!(read(&mut Decider::default(), events), expected);
}

#[test]
fn a_custom_id_was_deferred_if_a_job_with_its_key_finishes() {
    let deferred =
        vec![(1, deduplicated("1", "custom")), (2, added("custom")), (2, waiting("custom")), (2, finished("1"))];
    assert_eq!(read(&mut Decider::default(), deferred), [single(Decision::ExistingKey, "1")]);
    let unclear = vec![(1, deduplicated("1", "custom")), (2, added("custom")), (2, finished("7"))];
    let (_, adds) = Decider::default().read(&entries(unclear), true);
    assert_eq!(adds.last().and_then(|add| add.maybe_deferred_by.as_deref()), Some("7"));
}

#[test]
fn a_command_is_read_once_it_is_complete() {
    let all = entries((1..=10).map(|job| (job, added(&job.to_string()))).collect());
    let (consumed, adds) = Decider::default().read(&all, false);
    assert_eq!((consumed, adds.len()), (2, 2));
}

#[test]
fn gaps_between_numbers_count_as_adds_without_events() {
    let mut decider = Decider::default();
    let events = vec![(1, added("1")), (2, added("custom")), (3, added("5"))];
    let expected = [
        single(Decision::Created, "1"),
        single(Decision::Created, "custom"),
        (Decision::Unknown, String::new(), 2),
        single(Decision::Created, "5"),
    ];
    assert_eq!(read(&mut decider, events), expected);
    assert_eq!(decider.trailing_gap((9, 0), Some(5)), None);
    assert_eq!(decider.trailing_gap((9, 0), Some(8)).map(|add| add.count), Some(3));
    // The queue was obliterated, so its counter starts over.
    decider.set_counter(Some(1));
    assert_eq!(read(&mut decider, vec![(10, added("1"))]), [single(Decision::Created, "1")]);
    assert_eq!(decider.trailing_gap((10, 0), Some(3)).map(|add| add.count), Some(2));
}

#[test]
fn a_gap_across_trimmed_entries_counts_as_missed() {
    // What remains can begin with a new job, a deferred add becoming a job, or the second half of a replacement.
    let beginnings = [
        (vec![added("90")], 79),
        (vec![added("20"), waiting("20"), finished("5"), added("90")], 78),
        (vec![deduplicated("90", "15"), added("90")], 79),
    ];
    for (events, missed) in beginnings {
        let mut decider = Decider::starting_at(Some(10));
        decider.interrupt();
        let adds = read(&mut decider, events.into_iter().map(|kind| (1, kind)).collect());
        assert!(adds.iter().all(|(decision, ..)| *decision != Decision::Unknown), "{adds:?}");
        assert_eq!((decider.missed, decider.trailing_gap((2, 0), Some(92)).map(|add| add.count)), (missed, Some(2)));
    }
    let mut decider = Decider::starting_at(Some(10));
    decider.interrupt();
    assert_eq!((decider.trailing_gap((2, 0), Some(15)), decider.missed), (None, 5));
}

#[test]
fn a_custom_id_of_digits_is_not_taken_for_a_number() {
    for custom in ["0", "0102", "4711", "1234567890123456789", "7", "103"] {
        let ids = ["100", custom, "102", "a", "b"];
        let adds = settled(&entries(ids.map(|id| (1, added(id))).to_vec()), Some(104), true);
        assert_eq!(adds.iter().map(|add| &add.decision).collect::<Vec<_>>(), [&Decision::Created; 5], "{custom}");
    }
}

#[test]
fn an_add_is_uncertain_if_older_entries_could_change_it() {
    let uncertain = |events| Decider::default().read(&entries(events), true).1.last().map(|add| add.is_uncertain);
    assert_eq!(uncertain(vec![(5, added("7")), (5, finished("3"))]), Some(true));
    let active = EventKind::Active { job: "3".to_owned() };
    assert_eq!(uncertain(vec![(4, active.clone()), (5, added("7")), (5, finished("3"))]), Some(true));
    assert_eq!(uncertain(vec![(4, active), (5, added("custom")), (5, finished("3"))]), Some(false));
    assert_eq!(uncertain(vec![(4, added("6")), (5, added("7")), (5, finished("3"))]), Some(false));
}

/// Checks that wherever a page of the stream begins, the adds read so far are the newest adds of the whole stream.
fn assert_every_page_boundary_agrees(events: Vec<EventKind>, counter: u64, missing: u64) {
    let spaced = events.into_iter().flat_map(|kind| match kind {
        EventKind::Other => vec![EventKind::Other; COMMAND_MAX],
        kind => vec![kind],
    });
    let all = entries(spaced.map(|kind| (1, kind)).collect());
    let rows = |from: usize, is_all: bool| -> Vec<_> {
        let adds = settled(&all[from..], Some(counter), is_all);
        adds.into_iter().map(|add| (add.id, add.decision, add.job, add.count)).collect()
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
    let mut events = vec![added("1"), deduplicated("1", "2"), added("3"), added("4"), EventKind::Other];
    events.extend([EventKind::Active { job: "4".to_owned() }, added("2"), waiting("2"), finished("4"), added("6")]);
    assert_every_page_boundary_agrees(events, 6, 0);
}

#[test]
fn a_page_that_begins_inside_a_replacement_invents_no_adds() {
    let mut events = vec![added("1"), added("2"), added("3"), EventKind::Removed { job: "1".to_owned() }];
    events.extend([debounced("custom"), deduplicated("custom", "1"), added("custom"), EventKind::Other, added("5")]);
    assert_every_page_boundary_agrees(events, 5, 0);
}

#[test]
fn a_gap_among_custom_ids_neither_hides_nor_repeats_an_add() {
    let events = vec![added("1"), EventKind::Other, added("a"), added("5"), EventKind::Other, added("b"), added("c")];
    assert_every_page_boundary_agrees(events, 8, 3);
}
