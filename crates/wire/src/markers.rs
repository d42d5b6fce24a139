//! Markers are the payload fields from which clients read a job's links: `__parentId`, `__parentQueue` and `__childrenIds`.
//!
//! The client writes them when it adds the job. They become stale when a link changes, so they are replaced whenever the job is sent. The
//! stored payload is not modified.

use crate::encode::{write_id, write_ids};
use crate::msgpack::{Raw, Value, write};
use bytes::BytesMut;
use onceover_engine::model::job::{Blob, Job};
use onceover_engine::model::links::Links;
use std::sync::Arc;

pub const PARENT_ID: &str = "__parentId";
pub const PARENT_QUEUE: &str = "__parentQueue";
pub const CHILDREN_IDS: &str = "__childrenIds";

/// Returns the payload with updated markers, or `None` to send it as stored. Only a map can have markers.
#[must_use]
pub fn with_current_markers(job: &Job) -> Option<Blob> {
    let links = job.changed_links()?;
    let Blob::InMemory(data) = &job.data else { return None };
    let Value::Map(map) = Raw::parse(data).ok()?.value() else { return None };
    let requested = job.spec.rare.as_deref();
    let had_parent = requested.is_some_and(|rare| rare.parent_id.is_some());
    let had_children = requested.is_some_and(|rare| !rare.children_ids.is_empty());
    // Keep the markers of links that the broker does not track, such as those of a chain.
    let new_parent = links.parent.as_ref().zip(links.parent_queue.as_ref());
    let parent_changes = new_parent.is_some() || (had_parent && links.parent.is_none());
    let children_change = !links.children.is_empty() || had_children;
    let keep = |key: &Raw<'_>| match key.value() {
        Value::Str(name) if parent_changes && (name == PARENT_ID.as_bytes() || name == PARENT_QUEUE.as_bytes()) => {
            false
        }
        Value::Str(name) if children_change && name == CHILDREN_IDS.as_bytes() => false,
        _ => true,
    };
    let kept: Vec<(Raw<'_>, Raw<'_>)> = map.spans().filter(|(key, _)| keep(key)).collect();
    let mut out = BytesMut::with_capacity(data.len() + 128);
    let more = 2 * usize::from(new_parent.is_some()) + usize::from(!links.children.is_empty());
    write::map(&mut out, kept.len() + more);
    for (key, value) in kept {
        write::raw(&mut out, key.bytes());
        write::raw(&mut out, value.bytes());
    }
    append(&mut out, links);
    Some(Blob::InMemory(Arc::from(&out[..])))
}

fn append(out: &mut BytesMut, links: &Links) {
    if let Some((parent, queue)) = links.parent.as_ref().zip(links.parent_queue.as_ref()) {
        write::str(out, PARENT_ID);
        write_id(out, parent);
        write::str(out, PARENT_QUEUE);
        write::str(out, queue);
    }
    if !links.children.is_empty() {
        write::str(out, CHILDREN_IDS);
        write_ids(out, links.children.iter());
    }
}
