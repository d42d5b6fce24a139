//! Flow commands (docs/protocol.md, "Flows").
//!
//! A parent waits for its children because it depends on them. Links record only the parent-child relationship. See `dependencies.rs` for
//! waiting, `flow_push.rs` for creating a flow, `flow_link.rs` for later changes, `flow_failure.rs` for failures, and `flow_results.rs` for
//! reading children's results.

use crate::api::command::FlowCommand;
use crate::api::effects::Effects;
use crate::api::rejection::Rejection;
use crate::api::reply::{FlowReply, Reply};
use crate::model::ids::Origin;
use crate::state::Engine;
use crate::time::Timestamp;

impl Engine {
    pub(crate) fn flow(
        &mut self,
        now: Timestamp,
        origin: Origin,
        request: FlowCommand,
        effects: &mut Effects,
    ) -> Result<Reply, Rejection> {
        Ok(match request {
            FlowCommand::Push(jobs) => Reply::Flow(FlowReply::Pushed(self.push_flow(now, origin, &jobs, effects)?)),
            FlowCommand::UpdateParent { child, parent } => {
                self.update_parent(now, &child, &parent)?;
                Reply::Ok
            }
            FlowCommand::ChildrenValues(id) => Reply::Flow(FlowReply::Values(self.children_values(&id))),
            FlowCommand::FailedChildren(id) => Reply::Flow(FlowReply::Failures(self.failed_children(&id))),
            FlowCommand::IgnoredChildren(id) => Reply::Flow(FlowReply::Failures(self.ignored_children(&id))),
            FlowCommand::RemoveChildDependency(id) => {
                Reply::Flow(FlowReply::Detached(self.remove_child_dependency(now, &id, effects)?))
            }
            FlowCommand::RemoveUnprocessedChildren(id) => {
                self.remove_unprocessed_children(now, &id, effects);
                Reply::Ok
            }
        })
    }
}
