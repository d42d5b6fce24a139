//! Flow steps: their text format and their translation to engine commands and model responses.

use crate::adding::{AddStep, Words};
use crate::commands::Step;
use crate::drive::Harness;
use crate::flows::{FlowRejection, Outcome, Parent};
use crate::naive::{Id, Response, Spec};
use crate::translate::{Exchange, QUEUE_TEXTS};
use onceover_engine::api::command::{Command, FlowCommand, FlowJob};
use onceover_engine::api::reply::{ChildFailure, ChildValue};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Blob;
use onceover_engine::model::job_spec::RareOptions;
use onceover_engine::model::links::PARENT_PENDING;
use std::fmt;
use std::rc::Rc;

/// How a child's failure affects its parent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Policy {
    #[default]
    Keep,
    Fail,
    Continue,
    Ignore,
    Remove,
}

pub const POLICIES: [(Policy, &str); 5] = [
    (Policy::Keep, "keep"),
    (Policy::Fail, "fail"),
    (Policy::Continue, "continue"),
    (Policy::Ignore, "ignore"),
    (Policy::Remove, "forget"),
];

/// The parent that an add names, by label.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum ParentOf {
    /// The parent will be linked later.
    Pending,
    /// The add joins this job. In a flow, the label refers to a job in that flow.
    Joins(u32),
    /// The add names this parent, but its payload does not.
    Bare(u32),
    /// The payload names the wrong queue for the parent.
    OtherQueue(u32),
}

impl fmt::Display for ParentOf {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ParentOf::Pending => out.write_str(" pending"),
            ParentOf::Joins(label) => write!(out, " joins={label}"),
            ParentOf::Bare(label) => write!(out, " bare={label}"),
            ParentOf::OtherQueue(label) => write!(out, " elsewhere={label}"),
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum FlowStep {
    /// PUSHF. Every parent is one of these adds.
    Flow(Vec<AddStep>),
    /// UpdateParent.
    Adopt { child: u32, parent: u32 },
    /// RemoveChildDependency.
    Detach(u32),
    /// RemoveUnprocessedChildren.
    DropUnprocessed(u32),
    /// GetChildrenValues.
    Values(u32),
    /// GetFailedChildrenValues.
    Failed(u32),
    /// GetIgnoredChildrenFailures.
    Ignored(u32),
}

impl fmt::Display for FlowStep {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FlowStep::Flow(adds) => {
                let adds: Vec<String> = adds.iter().map(AddStep::to_string).collect();
                write!(out, "flow {}", adds.join(" | "))
            }
            FlowStep::Adopt { child, parent } => write!(out, "adopt {child} by={parent}"),
            FlowStep::Detach(child) => write!(out, "detach {child}"),
            FlowStep::DropUnprocessed(parent) => write!(out, "drop-unprocessed {parent}"),
            FlowStep::Values(parent) => write!(out, "values {parent}"),
            FlowStep::Failed(parent) => write!(out, "failed-children {parent}"),
            FlowStep::Ignored(parent) => write!(out, "ignored-children {parent}"),
        }
    }
}

/// Parses a flow step. Returns `None` for any other kind of step.
pub fn parse(kind: &str, rest: &str, words: &Words<'_>) -> Option<Step> {
    Some(Step::Tree(match kind {
        "flow" => FlowStep::Flow(rest.split('|').map(|add| Words::new(add).add()).collect()),
        "adopt" => FlowStep::Adopt { child: words.number(1), parent: words.option("by").expect("a parent") },
        "detach" => FlowStep::Detach(words.number(1)),
        "drop-unprocessed" => FlowStep::DropUnprocessed(words.number(1)),
        "values" => FlowStep::Values(words.number(1)),
        "failed-children" => FlowStep::Failed(words.number(1)),
        "ignored-children" => FlowStep::Ignored(words.number(1)),
        _ => return None,
    }))
}

/// Copies a spec's parent, children and failure policy into the engine's options.
pub fn options_of(harness: &Harness, spec: &Spec, options: &mut RareOptions) {
    options.parent_id = spec.parent.map(|parent| match parent {
        Parent::Pending => JobId::parse(PARENT_PENDING),
        Parent::Of(id) => harness.job_id(id),
    });
    options.parent_queue = spec.named_queue.map(|queue| QUEUE_TEXTS[usize::from(queue)].clone());
    options.children_ids = spec.children.iter().map(|id| harness.job_id(*id)).collect();
    match spec.step.policy {
        Policy::Keep => {}
        Policy::Fail => options.fail_parent_on_failure = true,
        Policy::Continue => options.continue_parent_on_failure = true,
        Policy::Ignore => options.ignore_dependency_on_failure = true,
        Policy::Remove => options.remove_dependency_on_failure = true,
    }
}

/// Builds a flow's specs. Labels are resolved within the flow first, so that most flows are valid.
fn flow_specs(harness: &Harness, adds: &[AddStep]) -> Vec<Rc<Spec>> {
    let id_of = |add: &AddStep| harness.spec(add).id.unwrap_or(Id::Flow(add.label));
    let by_label = |label: u32| adds.iter().find(|add| add.label == label).map(id_of);
    let parent_of = |add: &AddStep| match add.parent {
        Some(ParentOf::Joins(label)) if label != add.label => adds.iter().find(|other| other.label == label),
        Some(_) | None => None,
    };
    let spec = |add: &AddStep| {
        let is_child = |other: &&AddStep| parent_of(other).is_some_and(|parent| parent.label == add.label);
        let children: Vec<Id> = adds.iter().filter(is_child).map(id_of).collect();
        let mut after = children.clone();
        for id in add.after.iter().filter_map(|label| by_label(*label).or_else(|| harness.model.by_label(*label))) {
            if id != id_of(add) && !after.contains(&id) {
                after.push(id);
            }
        }
        let parent = parent_of(add);
        Rc::new(Spec {
            step: add.clone(),
            id: Some(id_of(add)),
            after,
            parent: parent.map(|parent| Parent::Of(id_of(parent))),
            named_queue: parent.map(|parent| parent.queue),
            children,
            schedule: None,
        })
    };
    adds.iter().map(spec).collect()
}

impl Harness {
    /// Translates a flow step into an engine command and the model's response.
    pub fn translate_flow(&mut self, step: &FlowStep) -> Option<Exchange> {
        let id = |harness: &Harness, label: u32| harness.model.by_label(label).map(|id| (id, harness.job_id(id)));
        let (request, response) = match step {
            FlowStep::Flow(adds) => {
                let specs = flow_specs(self, adds);
                let mut ids: Vec<_> = specs.iter().filter_map(|spec| spec.id).collect();
                ids.sort_by_key(|id| self.job_id(*id));
                ids.dedup();
                // The engine rejects a duplicate ID before any other check, so there is nothing to compare.
                if ids.len() < specs.len() {
                    return None;
                }
                let planned = |spec: &Rc<Spec>| {
                    let id = self.job_id(spec.id.expect("a job of a flow has an id"));
                    let add = onceover_engine::model::job_spec::Add { custom_id: None, ..self.add(spec) };
                    FlowJob { id, add, replay_of: None }
                };
                (FlowCommand::Push(specs.iter().map(planned).collect()), self.model.flow(&specs))
            }
            FlowStep::Adopt { child, parent } => {
                let (of, name) = id(self, *child)?;
                let (by, parent) = id(self, *parent)?;
                (FlowCommand::UpdateParent { child: name, parent }, self.model.adopt(of, by))
            }
            FlowStep::Detach(child) => {
                let (of, name) = id(self, *child)?;
                (FlowCommand::RemoveChildDependency(name), self.model.detach_child(of))
            }
            FlowStep::DropUnprocessed(parent) => {
                let (of, name) = id(self, *parent)?;
                (FlowCommand::RemoveUnprocessedChildren(name), self.model.drop_unprocessed(of))
            }
            FlowStep::Values(parent) => {
                let (of, name) = id(self, *parent)?;
                (FlowCommand::ChildrenValues(name), self.model.values(of))
            }
            FlowStep::Failed(parent) => {
                let (of, name) = id(self, *parent)?;
                (FlowCommand::FailedChildren(name), self.model.failures(of, Outcome::Continued))
            }
            FlowStep::Ignored(parent) => {
                let (of, name) = id(self, *parent)?;
                (FlowCommand::IgnoredChildren(name), self.model.failures(of, Outcome::Ignored))
            }
        };
        Some((1, Command::Flow(request), response))
    }

    /// Converts a flow reply to the model's type.
    pub fn flow_response(&self, response: &onceover_engine::api::reply::FlowReply) -> Option<Response> {
        use onceover_engine::api::reply::FlowReply as EngineReply;
        let position = |queue: &str| QUEUE_TEXTS.iter().position(|text| **text == *queue).map(|at| at as u8);
        Some(match response {
            EngineReply::Pushed(records) => {
                Response::Pushed(records.iter().map(|record| self.id_of(&record.job.id)).collect::<Option<_>>()?)
            }
            EngineReply::Values(values) => {
                let value = |ChildValue { queue, id, key: generation, value }: &ChildValue| {
                    let at = self.known.iter().position(|(_, known)| known == generation)?;
                    let expected = self.model.jobs[at].spec.step.label.to_le_bytes();
                    let is_same = match value {
                        Blob::InMemory(bytes) => **bytes == expected,
                        Blob::OnDisk => self.rows.result(*generation) == Some(&expected[..]),
                        Blob::Absent => false,
                    };
                    is_same.then_some((position(queue)?, self.id_of(id)?, at))
                };
                Response::Values(values.iter().map(value).collect::<Option<_>>()?)
            }
            EngineReply::Failures(failures) => {
                let failure = |failed: &ChildFailure| Some((position(&failed.queue)?, self.id_of(&failed.id)?));
                Response::Failures(failures.iter().map(failure).collect::<Option<_>>()?)
            }
            EngineReply::Detached(detached) => Response::Detached(*detached),
        })
    }

    /// Returns the error message that clients see for a flow rejection.
    pub fn flow_rejection(&self, rejection: &FlowRejection) -> String {
        let name = |id: &Id| self.job_id(*id);
        let queue = |queue: &u8| QUEUE_TEXTS[usize::from(*queue)].clone();
        match rejection {
            FlowRejection::Exists(id) => format!("Flow job {} already exists", name(id)),
            FlowRejection::DependencyNotFound(id) => format!("flow dependency not found: {}", name(id)),
            FlowRejection::OwnParent => "A job cannot be its own parent".to_owned(),
            FlowRejection::ParentNotFound(id) => format!("Parent job not found: {}", name(id)),
            FlowRejection::NotLinkable(id) => format!("Parent job {} is not linkable", name(id)),
            FlowRejection::OtherQueue(id, home, named) => {
                format!("Parent job {} belongs to queue {}, not {}", name(id), queue(home), queue(named))
            }
            FlowRejection::OwnFlowParent => "A flow job cannot be its own parent".to_owned(),
            FlowRejection::UnknownChild(id) => format!("Child job not found: {}", name(id)),
            FlowRejection::HasParent(id, parent) => {
                format!("Child job {} already belongs to parent {}", name(id), name(parent))
            }
            FlowRejection::UnknownJob(id) => format!("Job not found: {}", name(id)),
            FlowRejection::NoParent(id) => format!("Job {} has no parent", name(id)),
        }
    }
}
