//! Reads one entry of the add log with the command that sends it again.

use super::adds::parse_add;
use crate::{Client, Push};
use onceover_backend::{Add, Content, Dedup, Error, ErrorKind, JobLinks};
use onceover_engine::model::job_spec::payload_as_hex;
use serde_json::{Value, json};

/// [`Add::options`] has the entry's `request`, which only [`logged_command`] reads.
pub async fn load(client: &Client, add: &Add) -> Result<Option<Add>, Error> {
    let Some(seq) = add.id.parse::<u64>().ok().filter(|seq| (1..1 << 53).contains(seq)) else {
        return Ok(None);
    };
    let query =
        json!({ "cmd": "ListAdds", "queue": add.queue.name, "after": seq - 1, "before": seq + 1, "request": true });
    let response = client.connection().query(query).await?;
    let row = &response["data"]["adds"][0];
    let Some(found) = parse_add(row) else { return Ok(None) };
    let request = &row["request"];
    if request.is_null() {
        return Ok(Some(found));
    }
    let dedup = &request["fields"]["dedup"];
    let dedup = Dedup {
        ttl_ms: dedup["ttl"].as_u64(),
        extend: dedup["extend"] == true,
        replace: dedup["replace"] == true,
        keep_last: dedup["keepLastIfActive"] == true,
        ..Dedup::default()
    };
    let links = JobLinks {
        dedup,
        delay_ms: request["fields"]["delay"].as_u64().unwrap_or(0),
        is_locked: false,
        is_in_flow: false,
        is_awaited: false,
        owns_children: false,
        is_scheduled: false,
        is_next_run: false,
        is_in_group: false,
        has_custom_id: false,
        consequences: Vec::new(),
        failed_children: Vec::new(),
        unsupported: Vec::new(),
    };
    Ok(Some(Add { options: Some(request.to_string().into()), links: Some(Box::new(links)), ..found }))
}

/// Returns the command of an add from [`load`].
pub(crate) fn logged_command(add: &Add) -> Result<Push, Error> {
    let invalid = || Error::new(ErrorKind::Other, "The broker's add log has an unknown format.");
    let request = add.options.as_ref().and_then(Content::text).and_then(|json| json.parse::<Value>().ok());
    let mut request = request.ok_or_else(invalid)?;
    let data = payload_as_hex::deserialize(request["data"].take()).map_err(|_| invalid())?;
    let mut fields = request["fields"].take();
    fields.as_object_mut().ok_or_else(invalid)?.remove("cmd");
    Ok(Push { fields, data: data.map(|data| data.to_vec().into()) })
}
