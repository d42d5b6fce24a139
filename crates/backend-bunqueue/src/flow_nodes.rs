//! Reads the jobs of a flow with their links.

use crate::Client;
use onceover_backend::{Error, FlowLink, FlowNode, Job, JobDetail, LinkKind};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::links::is_pending;

/// The part of a job's error that the Flow section can show.
const ERROR_BYTES: usize = 1_000;

impl Client {
    /// Implements [`Backend::flow_nodes`](onceover_backend::Backend::flow_nodes).
    pub(crate) async fn flow_nodes(&self, ids: &[String]) -> Result<Vec<FlowNode>, Error> {
        let mut nodes = Vec::with_capacity(ids.len());
        for id in ids {
            nodes.push(match self.detail(id).await? {
                Some(JobDetail { job, parent, children, may_fail, .. }) => {
                    FlowNode { may_fail, ..flow_node(job, parent, children) }
                }
                None => FlowNode::lone(id.clone(), Job { id: id.clone(), ..Job::default() }),
            });
        }
        Ok(nodes)
    }
}

/// Links a job to its parent, children and dependencies. The caller adds what it knows about which of them are still awaited.
pub fn flow_node(job: Job, parent: Option<String>, children: Vec<String>) -> FlowNode {
    let names = children.into_iter().chain(job.links.depends_on.iter().cloned());
    FlowNode {
        name: job.id.clone(),
        // In a chain, a step's parent ID names the previous step, which is a dependency.
        parent: parent.filter(|parent| !job.links.depends_on.contains(parent) && !is_pending(&JobId::parse(parent))),
        links: names.map(|name| FlowLink { name, kind: LinkKind::Dependency, is_pending: None }).collect(),
        has_more_links: false,
        may_fail: false,
        job: job.truncated(ERROR_BYTES),
    }
}
