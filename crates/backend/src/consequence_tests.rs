//! Which jobs a plan includes, and in which order.

use super::*;

const RETRY: JobAction = JobAction::Change(JobChange::Retry);

fn candidate(id: &'static str, key: Option<&str>, failed_children: &[&str]) -> Candidate<&'static str> {
    let failed_children = failed_children.iter().map(|child| ("q".to_owned(), (*child).to_owned())).collect();
    let links = JobLinks { failed_children, ..JobLinks::of_state(crate::JobState::Failed) };
    Candidate { job: id, queue: "q".to_owned(), id: id.to_owned(), key: key.map(str::to_owned), links, refusal: None }
}

fn order(selected: &Targets<&'static str>) -> Vec<(&'static str, u32, usize)> {
    selected.targets.iter().map(|target| (target.job, target.level, target.consequences.len())).collect()
}

#[test]
fn children_are_retried_before_their_parents() {
    let flow =
        vec![candidate("root", None, &["middle"]), candidate("middle", None, &["leaf"]), candidate("leaf", None, &[])];
    assert_eq!(
        order(&Targets::select(RETRY, Selection::Matching, flow)),
        [("leaf", 0, 0), ("middle", 1, 0), ("root", 2, 0)]
    );
}

#[test]
fn a_parent_is_retried_without_its_failed_child_only_if_it_is_named() {
    let flow = || {
        let refused = Candidate { refusal: Some(Refusal::InGroup), ..candidate("child", None, &[]) };
        vec![candidate("parent", None, &["child"]), refused, candidate("other", None, &["unselected"])]
    };
    let matching = Targets::select(RETRY, Selection::Matching, flow());
    assert_eq!((matching.targets.len(), matching.skipped.len()), (0, 3));
    assert_eq!(order(&Targets::select(RETRY, Selection::Named, flow())), [("other", 0, 1), ("parent", 1, 1)]);
}

#[test]
fn jobs_that_depend_on_each_other_are_skipped() {
    let cycle = vec![candidate("a", None, &["b"]), candidate("b", None, &["a"])];
    assert_eq!(Targets::select(RETRY, Selection::Matching, cycle).skipped.len(), 2);
}

#[test]
fn a_bulk_retry_queues_one_job_for_each_key() {
    let jobs =
        || vec![candidate("new", Some("k"), &[]), candidate("old", Some("k"), &[]), candidate("plain", None, &[])];
    let selected = Targets::select(RETRY, Selection::Matching, jobs());
    let twice = Consequence::RunsTwice { key: "k".to_owned(), other_job: "new".to_owned() };
    assert_eq!(selected.skipped, [("old", Refusal::NotNamed(twice))]);
    assert_eq!(Targets::select(JobAction::Change(JobChange::Remove), Selection::Matching, jobs()).targets.len(), 3);
}
