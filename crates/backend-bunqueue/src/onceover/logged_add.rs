//! Reads single entries of the add log, and their original requests.

use super::adds::parse_add;
use crate::{Client, Push};
use onceover_backend::record::LoggedRequest;
use onceover_backend::{Add, BatchMember, Caveat, Error, ErrorKind, Job, LogSelection, OriginalAdd};
use serde::Deserialize;
use serde_json::{Value, json};

/// The response to `ListAdds` with `request`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct RequestPage {
    adds: Vec<RequestRow>,
    job_fields: Option<Value>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct RequestRow {
    seq: u64,
    #[serde(alias = "partialRequest")]
    request: Option<LoggedRequest>,
    invalid_option: Option<InvalidOption>,
}

/// Why the broker would reject a logged request now.
#[derive(Deserialize)]
struct InvalidOption {
    field: String,
    error: String,
}

pub async fn load(client: &Client, add: &Add) -> Result<Option<Add>, Error> {
    let Some(seq) = add.id.parse::<u64>().ok().filter(|seq| (1..1 << 53).contains(seq)) else {
        return Ok(None);
    };
    let query = json!({ "cmd": "ListAdds", "queue": add.queue.name, "after": seq - 1, "before": seq + 1 });
    Ok(parse_add(&client.connection().query(query).await?["data"]["adds"][0]))
}

async fn read_page(client: &Client, mut query: Value) -> Result<RequestPage, Error> {
    query["cmd"] = "ListAdds".into();
    query["request"] = true.into();
    let page = serde_json::from_value(client.connection().query(query).await?["data"].take());
    page.map_err(|cause| Error::new(ErrorKind::Other, format!("Cannot read the broker's add log: {cause}.")))
}

pub async fn requests(client: &Client, selection: LogSelection<'_>) -> Result<Vec<OriginalAdd>, Error> {
    let query = match selection {
        LogSelection::Range(first, last) => json!({ "after": first - 1, "before": last + 1, "asc": true }),
        LogSelection::CreatorOf(job) => json!({ "queue": job.queue.name, "jobId": job.id, "limit": 1 }),
    };
    let is_selected = |request: &LoggedRequest| match selection {
        LogSelection::Range(..) => true,
        LogSelection::CreatorOf(job) => job.added_at.is_some() && request.job_created_at == job.added_at,
    };
    let rows = read_page(client, query).await?.adds.into_iter();
    Ok(rows.filter_map(|row| Some(original_of_logged(row.seq, row.request.filter(is_selected)?))).collect())
}

/// Fails if a replay of the add `seq` keeps an option that has become invalid. Only the broker knows whether a removed dependency completed.
pub async fn check_replay(client: &Client, seq: u64, fields: &Value) -> Result<(), Error> {
    for option in ["dependsOn", "repeat"] {
        if fields[option].is_null() {
            continue;
        }
        let row = read_page(client, json!({ "after": seq - 1, "before": seq + 1 })).await?.adds.pop();
        if let Some(RequestRow { request: Some(logged), invalid_option: Some(invalid), .. }) = row
            && invalid.field.starts_with(option)
            && logged.fields[option] == fields[option]
        {
            return Err(Error::invalid(option, invalid.error));
        }
    }
    Ok(())
}

/// Requests only the facts about a job. The empty range keeps the broker from searching its log for `hasMore`.
pub fn job_query(id: Option<&str>) -> Value {
    json!({ "cmd": "ListAdds", "request": true, "jobId": id, "limit": 0, "before": 1 })
}

/// Returns the command that the broker rebuilds from a job, without its payload. An older broker returns `None`.
pub async fn job_fields(client: &Client, id: &str) -> Result<Option<Value>, Error> {
    Ok(read_page(client, job_query(Some(id))).await?.job_fields)
}

/// See [`Writer::work_versions`](onceover_backend::Writer::work_versions). An older broker has no versions.
pub async fn work_versions(client: &Client, jobs: &[Job]) -> Result<Option<Vec<String>>, Error> {
    let mut ids: Vec<Option<&str>> = jobs.iter().map(|job| Some(&*job.id)).collect();
    if ids.is_empty() {
        ids.push(None);
    }
    let mut versions = Vec::new();
    for id in ids {
        let response = client.connection().query(job_query(id)).await?;
        let Some(version) = response["data"].get("jobVersion") else { return Ok(None) };
        versions.extend(version.as_str().map(str::to_owned));
    }
    Ok(Some(versions))
}

/// Interprets the request of the logged add `seq`.
pub fn original_of_logged(seq: u64, logged: LoggedRequest) -> OriginalAdd {
    let push = Push { fields: logged.fields, data: logged.data };
    let node = BatchMember {
        batch: logged.batch,
        name: logged.created_id,
        links: push.linked_ids(),
        has_parent: !push.fields["parentId"].is_null(),
    };
    let has_children = !push.fields["childrenIds"][0].is_null();
    let mut original = push.into_original();
    if logged.has_unlinked_parent && !has_children {
        original.refusal = None;
    }
    original.request.seq = Some(seq);
    original.request.status = logged.status;
    if logged.is_in_flow && original.refusal.is_none() {
        original.caveats.push(Caveat::Dependent);
    }
    if logged.is_edited_later {
        original.caveats.push(Caveat::EditedLater);
    }
    OriginalAdd { has_payload: !logged.is_truncated, node: Some(node), ..original }
}
