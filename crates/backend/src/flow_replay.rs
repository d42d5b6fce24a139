//! Finds the adds that a broker has logged as one flow, and sends them again. A job that a worker later added to the flow is not among
//! them, because the worker will add it again.

use crate::{
    AddResult, Backend, Capability, Change, Error, ErrorKind, FLOW_JOBS_MAX, Guarded, Intent, KeyKind, LogSelection,
    OriginalAdd, Plan, QueueName, Refusal, Result,
};
use std::collections::{BTreeSet, HashMap, HashSet};

pub const NOT_SENT_TOGETHER: &str = "The add log does not have this flow as one `FlowProducer` call. Either a worker added this job to its \
    parent, some adds are missing, or an older version of Onceover logged them.";

/// A logged add's place among the adds that were sent with it.
#[derive(Clone, Debug)]
pub struct BatchMember {
    /// See [`AddTrace::batch`](crate::trace::AddTrace::batch).
    pub batch: Option<(u32, u32)>,
    /// What the other adds call this one's job. `None` for an injected duplicate.
    pub name: Option<String>,
    /// The parent, children and dependencies that the add names.
    pub links: Vec<String>,
    pub has_parent: bool,
}

/// Only [`Guarded::plan_flow_replay`] creates one.
#[derive(Debug)]
#[non_exhaustive]
pub struct ReplayFlow {
    /// In their original order.
    pub adds: Vec<OriginalAdd>,
}

impl ReplayFlow {
    /// Returns the position of the first add without a parent.
    pub fn root(&self) -> usize {
        self.adds.iter().position(|add| add.node.as_ref().is_some_and(|node| !node.has_parent)).unwrap_or(0)
    }
}

impl Change for ReplayFlow {
    fn queue(&self) -> Option<&QueueName> {
        self.adds.first().map(|add| &add.request.queue)
    }
}

fn refusal(message: impl Into<String>) -> Error {
    Error::new(ErrorKind::Forbidden, message)
}

/// Returns the positions of the adds that are linked to the one at `start`, because one request can have several flows. Returns `None` if
/// they name a job that was not sent with them.
fn linked(nodes: &[&BatchMember], start: usize) -> Option<BTreeSet<usize>> {
    let names: HashSet<&String> = nodes.iter().filter_map(|node| node.name.as_ref()).collect();
    let mut mentions: HashMap<&String, Vec<usize>> = HashMap::new();
    for (index, node) in nodes.iter().enumerate().filter(|(_, node)| node.name.is_some()) {
        for name in node.name.iter().chain(&node.links) {
            mentions.entry(name).or_default().push(index);
        }
    }
    let mut found = BTreeSet::new();
    let mut pending = vec![nodes.get(start)?.name.as_ref()?];
    while let Some(name) = pending.pop() {
        if !names.contains(name) {
            return None;
        }
        for index in mentions.remove(name).unwrap_or_default() {
            if found.insert(index) {
                pending.extend(nodes[index].name.iter().chain(&nodes[index].links));
            }
        }
    }
    Some(found)
}

impl Guarded {
    /// Plans to send the flow of the logged add `seq` again. Fails unless each add would create a job, because a flow cannot lack one.
    pub async fn plan_flow_replay(&self, seq: u64) -> Result<Plan<ReplayFlow>> {
        self.capabilities().require(Capability::Replay)?;
        let adds = self.read_logged_flow(seq).await?.ok_or_else(|| refusal(NOT_SENT_TOGETHER))?;
        if adds.len() > FLOW_JOBS_MAX {
            return Err(Error::flow_too_large());
        }
        self.check_flow_replay(&adds).await?;
        self.read(self.backend.add_flow(&adds, true)).await?;
        if let Some(OriginalAdd { request, .. }) = adds.first() {
            self.check_intent(&request.queue, Intent::Add { request, is_duplicate: false }).await?;
        }
        Ok(self.plan(ReplayFlow { adds }))
    }

    pub async fn replay_flow(&self, plan: Plan<ReplayFlow>) -> Result<Vec<AddResult>> {
        let ReplayFlow { adds } = self.open(plan, Capability::Replay).await?;
        self.check_flow_replay(&adds).await?;
        self.write_one(Capability::Replay, self.backend.add_flow(&adds, false)).await
    }

    async fn read_logged_flow(&self, seq: u64) -> Result<Option<Vec<OriginalAdd>>> {
        let selected = self.logged_requests(LogSelection::Range(seq, seq)).await?.pop();
        let Some((position @ 1.., size)) = selected.and_then(|add| add.node?.batch) else { return Ok(None) };
        let before = seq.saturating_sub(position.into());
        let mut adds = Vec::new();
        while adds.len() < size as usize {
            let page = self
                .logged_requests(LogSelection::Range(before + 1 + adds.len() as u64, before + u64::from(size)))
                .await?;
            if page.is_empty() {
                return Ok(None);
            }
            for add in page {
                if add.node.as_ref().and_then(|node| node.batch) != Some((adds.len() as u32 + 1, size)) {
                    return Ok(None);
                }
                adds.push(add);
            }
        }
        let nodes: Vec<&BatchMember> = adds.iter().filter_map(|add| add.node.as_ref()).collect();
        let members = linked(&nodes, position as usize - 1).filter(|members| members.len() > 1);
        Ok(members.map(|members| members.into_iter().map(|index| adds[index].clone()).collect()))
    }

    async fn check_flow_replay(&self, adds: &[OriginalAdd]) -> Result<()> {
        let mut taken = HashSet::new();
        for OriginalAdd { request, has_payload, refusal: own_refusal, .. } in adds {
            if *own_refusal == Some(Refusal::InGroup) {
                return Err(Refusal::InGroup.into());
            }
            if !has_payload {
                return Err(refusal(format!(
                    "The payload of the flow's job `{}` was too large to be recorded.",
                    request.job.name
                )));
            }
            for (kind, name) in [(KeyKind::JobId, &request.job.id), (KeyKind::Key, &request.job.key)] {
                if let Some(name) = name
                    && !taken.insert((&request.queue, kind, name))
                {
                    return Err(refusal(format!("The flow uses `{name}` for several jobs, so it cannot be replayed.")));
                }
            }
            let prediction = self.predict_add(&request.clone().into()).await?;
            if let Some(held) = prediction.held.as_ref().filter(|held| held.kind == KeyKind::Key) {
                return Err(refusal(format!("The flow's key `{}` is still held. Release it first.", held.key)));
            }
            if let Some(id) = &request.job.id
                && (prediction.held.is_some() || !prediction.losses.is_empty())
            {
                return Err(refusal(format!(
                    "The flow's job ID `{id}` is still in use. Remove that job or its flow first."
                )));
            }
        }
        Ok(())
    }
}

/// Returns a version 4 UUID, for a flow's job without a custom ID.
pub fn random_uuid() -> Result<String> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes)
        .map_err(|cause| Error::new(ErrorKind::Other, format!("Cannot generate a job ID: {cause}.")))?;
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    let digits = format!("{:032x}", u128::from_be_bytes(bytes));
    Ok([&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]].join("-"))
}
