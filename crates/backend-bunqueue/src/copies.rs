//! Reads jobs and deferred adds exactly as they are stored, and turns such copies into adds.

use crate::bunqueue::{deferred, postgres};
use crate::group::GROUP_SIZE;
use crate::onceover::adds::AddPages;
use crate::onceover::logged_add::{job_fields, job_query, requests};
use crate::packed::{PackedRecord, decoded_record};
use crate::pipeline::Pipelined;
use crate::{Client, Push, ServerKind, dead_letters, parse, replay};
use onceover_backend::saved::{COPY_BYTES_MAX, CopyRead, JobCopy, check_size};
use onceover_backend::{AddRequest, AddsMode, Decision, Error, ErrorKind, Job, JobState, LogSelection, Pages};
use onceover_engine::model::job_spec::Payload;
use onceover_wire::json::to_json;
use serde_json::Value;
use std::hash::{DefaultHasher, Hash, Hasher};

/// The fields of a `PUSH` command that refer to other jobs.
const TIE_FIELDS: [&str; 9] = [
    "parentId",
    "parentQueue",
    "childrenIds",
    "dependsOn",
    "repeat",
    "failParentOnFailure",
    "removeDependencyOnFailure",
    "continueParentOnFailure",
    "ignoreDependencyOnFailure",
];

/// The fields of a record that a copy has, besides [`replay::OPTIONS`].
const COPIED_FIELDS: [&str; 4] = ["data", "createdAt", "runAt", "backoffConfig"];

const STACK_TRACE_LIMIT_DEFAULT: u64 = 10;
/// The start of the year 9999. It stands for the due time after `changeDelay(Infinity)`, which a record has as null.
const NEVER_DUE: i64 = 253_370_764_800_000;

/// Returns the [`JobCopy::version`] of a response to `GetJob`.
pub(crate) fn version(record: &Value) -> String {
    let mut hasher = DefaultHasher::new();
    let dedup_fields = replay::DEDUP_OPTIONS.map(|(_, field)| field);
    for name in replay::OPTIONS.iter().chain(&COPIED_FIELDS).chain(&dedup_fields) {
        record[name].hash(&mut hasher);
    }
    format!("{:x}", hasher.finish())
}

/// Converts the fields of a `PUSH` command to [`JobCopy::options`].
pub fn copy_options(mut fields: Value) -> String {
    if let Some(fields) = fields.as_object_mut() {
        fields.retain(|name, value| !value.is_null() && name != "cmd" && name != "queue");
    }
    fields.to_string()
}

/// Creates the copy of a job with a MessagePack payload. Fails if the payload is too large.
pub fn packed_copy(mut job: Job, options: String, packed: Option<Payload>) -> Result<JobCopy, Error> {
    check_size(packed.as_ref().map_or(0, |data| data.len() as u64))?;
    job.data = packed.as_deref().map(to_json).unwrap_or_default().into();
    Ok(JobCopy { job, options, packed, ..JobCopy::default() })
}

impl Push {
    /// See [`Writer::request_of_copy`](onceover_backend::Writer::request_of_copy).
    pub fn request_of_copy(copy: &JobCopy, now: i64) -> AddRequest {
        let mut fields: serde_json::Map<String, Value> = serde_json::from_str(&copy.options).unwrap_or_default();
        fields.retain(|name, _| !TIE_FIELDS.contains(&name.as_str()) && name != "delay" && name != "timestamp");
        if let Some(due_at) = copy.job.runs_at.filter(|due_at| *due_at > now) {
            // The delay counts from the timestamp, so the time that the add takes does not matter. A deferred add may have to wait again.
            if !copy.is_deferred_add {
                fields.insert("timestamp".to_owned(), now.into());
            }
            fields.insert("delay".to_owned(), (due_at - now).into());
        }
        Push { fields: fields.into(), data: copy.packed.clone() }.into_original().request
    }

    /// Compares two copies from an Onceover broker. Its own UI leaves out the default options, which its job records have.
    pub fn have_same_options(a: &JobCopy, b: &JobCopy) -> bool {
        let decode = |copy: &JobCopy| {
            let mut push = Push { data: None, ..Push::from(&Push::request_of_copy(copy, i64::MAX)) };
            push.fields["queue"] = "any".into();
            // A record always has the first of these, and never the second.
            if push.fields["stackTraceLimit"] == STACK_TRACE_LIMIT_DEFAULT {
                push.fields["stackTraceLimit"] = Value::Null;
            }
            push.fields["groupMaxSize"] = Value::Null;
            push.decode().ok().map(|add| (add.spec, add.custom_id, add.dedup_key))
        };
        a.options == b.options || decode(a).is_some_and(|decoded| Some(decoded) == decode(b))
    }
}

impl Client {
    /// Reads the job only if it is known by its ID alone, as the jobs that an add replaces are.
    pub(crate) async fn payload_size(&self, job: &Job) -> Result<u64, Error> {
        let mut bytes = job.data.bytes();
        if bytes.is_none() && job.version.is_empty() {
            bytes = self.record(&job.id).await?.as_ref().and_then(parse::job).and_then(|job| job.data.bytes());
        }
        Ok(bytes.unwrap_or(0))
    }

    pub(crate) async fn read_copies(&self, jobs: &[Job]) -> Result<Vec<CopyRead>, Error> {
        let as_json = !self.connection.accepts_packed().await?;
        let mut copies = Vec::new();
        let mut bytes = 0;
        for group in jobs.chunks(GROUP_SIZE) {
            let mut read = self.read_group(group).await.unwrap_or_default().into_iter();
            for job in group {
                let copy = match read.next() {
                    Some(copy) => copy,
                    None => self.read_copy(job, as_json).await,
                };
                match &copy {
                    Ok(Some(copy)) => bytes += copy.bytes(),
                    Err(error) if error.kind == ErrorKind::Unreachable => return Err(error.clone()),
                    _ => {}
                }
                copies.push(copy);
                if bytes > COPY_BYTES_MAX {
                    return Ok(copies);
                }
            }
        }
        Ok(copies)
    }

    /// Returns `None` if the jobs must be read one by one.
    async fn read_group(&self, jobs: &[Job]) -> Option<Vec<CopyRead>> {
        if !self.can_group(jobs) {
            return None;
        }
        let reads: Vec<Value> = jobs.iter().map(|job| self.record_query(&job.id)).collect();
        let mut records = Vec::with_capacity(jobs.len());
        let mut queries = Vec::new();
        for Pipelined { response, body, .. } in self.query_group(&reads).await? {
            let record = match response {
                Err(rejection) if rejection.is_not_found() => None,
                response => Some(decoded_record(response.ok()?, &body)?),
            };
            if let Some(found) = record.as_ref().filter(|found| self.has_more_options(found)) {
                queries.push(job_query(found.record["id"].as_str()));
            }
            records.push(record);
        }
        dead_letters::complete(self, records.iter_mut().flatten().map(|found| &mut found.record).collect())
            .await
            .ok()?;
        let mut responses = self.query_group(&queries).await?.into_iter();
        let mut copies = Vec::with_capacity(jobs.len());
        for record in records {
            copies.push(match record {
                Some(found) if self.has_more_options(&found) => {
                    let mut response = responses.next()?.response.ok()?;
                    self.build_copy(found, Some(response["data"]["jobFields"].take()))
                }
                Some(found) => self.build_copy(found, None),
                None => Ok(None),
            });
        }
        Some(copies)
    }

    async fn read_copy(&self, listed: &Job, as_json: bool) -> CopyRead {
        let Some(mut found) = self.find_record(self.record_query(&listed.id), &listed.id, as_json).await? else {
            return Ok(None);
        };
        dead_letters::complete(self, vec![&mut found.record]).await?;
        if !found.record["groupId"].is_null() {
            // The storage decides a group's order. If it stays unknown, the job must still be saved.
            let _ = Box::pin(postgres::is_in_use(self)).await;
        }
        self.copy_of(found).await
    }

    /// A record lacks Onceover's own deduplication options.
    fn has_more_options(&self, found: &PackedRecord) -> bool {
        self.kind == ServerKind::Onceover && found.record["uniqueKey"].is_string()
    }

    pub(crate) async fn copy_of(&self, found: PackedRecord) -> CopyRead {
        let exact = match found.record["id"].as_str() {
            Some(id) if self.has_more_options(&found) => job_fields(self, id).await?,
            _ => None,
        };
        self.build_copy(found, exact)
    }

    /// `exact` has the [`job_fields`], if they were read.
    fn build_copy(
        &self,
        PackedRecord { record, data, generation, .. }: PackedRecord,
        exact: Option<Value>,
    ) -> CopyRead {
        let Some(mut job) = parse::job(&record) else { return Ok(None) };
        if job.state == JobState::Delayed {
            job.runs_at.get_or_insert(NEVER_DUE);
        }
        let links = replay::links(&record);
        let mut fields = exact
            .filter(Value::is_object)
            .unwrap_or_else(|| replay::fields_with_delay(&record, self.kind, links.delay_ms));
        // The broker rebuilds the original add, but `ChangePriority` may have changed these since.
        for name in ["priority", "lifo"] {
            fields[name] = record[name].clone();
        }
        let is_in_group = !record["groupId"].is_null();
        let (queued_at, rank) = self.place_of(&record, is_in_group, generation);
        Ok(Some(JobCopy {
            tie: links.tie(),
            is_in_group,
            queued_at,
            rank,
            version: version(&record),
            ..packed_copy(job, copy_options(fields), data?.map(|data| data[..].into()))?
        }))
    }

    /// Returns a job's [`JobCopy::queued_at`] and [`JobCopy::rank`].
    fn place_of(&self, record: &Value, is_in_group: bool, generation: Option<i64>) -> (i64, Option<i64>) {
        let created_at = parse::timestamp(&record["createdAt"]);
        // Generated IDs increase.
        let rank = generation.or(record["customId"].is_null().then_some(0));
        if !is_in_group {
            return (parse::timestamp(&record["runAt"]).unwrap_or(0), rank);
        }
        let queued_at = if generation.is_some() {
            None
        } else if self.uses_postgres.get() == Some(&true) {
            parse::timestamp(&record["runAt"])
        } else {
            parse::received_at(record).or(created_at)
        };
        (queued_at.unwrap_or(0), rank.or(created_at))
    }

    /// An Onceover broker returns a deferred add only from its add log.
    pub(crate) async fn read_deferred_add(&self, owner: &Job) -> CopyRead {
        if self.kind == ServerKind::Bunqueue {
            return deferred::read(self, &owner.id).await;
        }
        let Some(key) = &owner.key else { return Ok(None) };
        let mut pages = AddPages::new(self, Some(&owner.queue.name), AddsMode::Past);
        while let Some(page) = pages.next().await? {
            let newest = page.rows.iter().find(|add| {
                add.key == owner.key && matches!(add.decision, Decision::Deferred | Decision::DeferredUpdated)
            });
            let Some(seq) = newest.and_then(|add| add.seq()) else { continue };
            match requests(self, LogSelection::Range(seq, seq)).await?.pop() {
                Some(add) if add.has_payload => return Ok(Some(JobCopy::of_deferred_add(add.request, key, &owner.id))),
                _ => break,
            }
        }
        Err(Error::new(ErrorKind::Other, "The broker's add log does not have the payload of a deferred add."))
    }
}
