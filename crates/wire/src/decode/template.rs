//! A shortcut for a `PUSH` that differs from an earlier one only in its request ID, payload, key and job ID, as most of a client's adds do.
//!
//! The other bytes are compared with the earlier frame instead of being decoded again. The shortcut reports no errors and rewrites nothing:
//! such frames go to the full decoder.

use super::fields::Fields;
use super::has_protocol2_prefix;
use crate::msgpack::read::Token;
use crate::msgpack::{Reader, Value};
use crate::normalize::read_normalized;
use crate::request::{Decoded, ReqId, Request};
use onceover_engine::api::command::Command;
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::{Add, JobSpec};
use std::borrow::Cow;
use std::sync::Arc;

/// The largest frame that takes the shortcut. Its payload is too small to exceed the size limit.
const FRAME_BYTES_MAX: usize = 64 * 1024;
/// The most bytes that a connection keeps for comparison.
const FIXED_BYTES_MAX: usize = 2048;

/// A field whose value may change from one add to the next.
#[derive(Clone, Copy, Debug)]
enum Variable {
    ReqId,
    Data,
    Key,
    JobId,
}

#[derive(Debug)]
pub struct Template {
    /// Each variable, with the bytes between it and the previous one.
    parts: Vec<(Box<[u8]>, Variable)>,
    /// The bytes after the last variable.
    end: Box<[u8]>,
    spec: Arc<JobSpec>,
}

impl Template {
    /// Makes a template from a frame and its add. Returns `None` if the add's options depend on a variable, or are unusual.
    pub fn of(frame: &[u8], fields: &Fields<'_>, add: &Add) -> Option<Template> {
        // Without a `name` field, the name comes from the payload.
        if add.notes.is_some()
            || add.spec.rare.is_some()
            || fields.raw("name").is_none()
            || fields.raw("replayOf").is_some()
        {
            return None;
        }
        let text = |name| fields.raw(name).filter(|raw| matches!(raw.value(), Value::Str([_, ..])));
        let (key, job_id) = (text("uniqueKey"), text("jobId"));
        if key.is_some() != add.dedup_key.is_some() || job_id.is_some() != add.custom_id.is_some() {
            return None;
        }
        let mut variables = [
            (fields.raw("reqId"), Variable::ReqId),
            (fields.raw("data"), Variable::Data),
            (key, Variable::Key),
            (job_id, Variable::JobId),
        ];
        variables.sort_by_key(|(raw, _)| raw.map(|raw| raw.bytes().as_ptr()));
        let variable_bytes: usize = variables.iter().filter_map(|(raw, _)| Some((*raw)?.bytes().len())).sum();
        if frame.len() - variable_bytes > FIXED_BYTES_MAX {
            return None;
        }
        let (mut parts, mut rest) = (Vec::new(), frame);
        for (raw, variable) in variables {
            let Some(value) = raw.map(|raw| raw.bytes()) else { continue };
            let (fixed, after) = rest.split_at(value.as_ptr().addr() - rest.as_ptr().addr());
            parts.push((fixed.into(), variable));
            rest = &after[value.len()..];
        }
        Some(Template { parts, end: rest.into(), spec: Arc::clone(&add.spec) })
    }

    /// Returns what the full decoder would return, or `None` if the frame does not fit the template.
    #[inline]
    pub fn decode(&self, frame: &[u8]) -> Option<Decoded> {
        if frame.len() > FRAME_BYTES_MAX {
            return None;
        }
        let (mut req_id, mut data, mut key, mut job_id, mut protocol2) = (None, None, None, None, false);
        let mut rest = frame;
        for (fixed, variable) in &self.parts {
            let start = rest.strip_prefix(&**fixed)?;
            let mut reader = Reader::new(start);
            match variable {
                Variable::ReqId => {
                    match reader.token().ok()? {
                        Token::Str(id) => protocol2 = has_protocol2_prefix(id),
                        Token::Int(_) => {}
                        _ => return None,
                    }
                    req_id = Some(&start[..start.len() - reader.rest().len()]);
                }
                Variable::Data => data = Some(read_normalized(&mut reader)?),
                Variable::Key => key = Some(identifier(&mut reader)?),
                Variable::JobId => job_id = Some(identifier(&mut reader)?),
            }
            rest = reader.rest();
        }
        (*rest == *self.end).then(|| {
            let (spec, custom_id) = (Arc::clone(&self.spec), job_id.map(JobId::parse));
            let add = Add { spec, custom_id, dedup_key: key.map(Arc::from), data: data.map(Arc::from), notes: None };
            Decoded {
                req_id: req_id.map(ReqId::new),
                cmd: Some(Cow::Borrowed("PUSH")),
                result: Ok(Request::Engine(Command::Push { add, replay_of: None })),
                protocol2,
                unknown_options: Vec::new(),
            }
        })
    }
}

fn identifier<'a>(reader: &mut Reader<'a>) -> Option<&'a str> {
    match reader.token() {
        Ok(Token::Str(text @ [_, ..])) => std::str::from_utf8(text).ok(),
        _ => None,
    }
}

#[cfg(test)]
#[path = "template_tests.rs"]
mod template_tests;
