//! Reads the add log with `ListAdds`.

use crate::{Client, parse};
use onceover_backend::record::{Flush, LogGap};
use onceover_backend::{
    Add, AddsMode, Content, Decision, Error, ErrorKind, JobState, Omission, Page, Pages, async_trait, scripted,
};
use serde_json::{Value, json};

/// The broker also ends a page after 1 MiB of payloads.
const PAGE_ADDS_MAX: u64 = 100;

/// Past adds, newest first, or new adds, oldest first.
pub struct AddPages {
    client: Client,
    queue: Option<String>,
    mode: AddsMode,
    system: Option<&'static str>,
    /// The sequence number that the next page starts after.
    cursor: Option<u64>,
    /// Whether the broker has dropped new adds from its log before they were read.
    has_gap: bool,
    /// The log's gaps within the range that was read.
    crash_gaps: Vec<LogGap>,
    flushes: Vec<Flush>,
    /// The highest number of an add that the log has evicted. An older broker does not report it.
    dropped: Option<u64>,
}

impl Client {
    /// Lists the adds of an Onceover broker, including those of BullMQ and Bull. Queues are named by their local IDs.
    pub fn all_adds(&self, queue: Option<&str>, mode: AddsMode) -> Box<dyn Pages<Add>> {
        Box::new(AddPages { system: Some("all"), ..AddPages::new(self, queue, mode) })
    }
}

impl AddPages {
    pub fn new(client: &Client, queue: Option<&str>, mode: AddsMode) -> AddPages {
        AddPages {
            client: client.clone(),
            queue: queue.map(str::to_owned),
            mode,
            system: None,
            cursor: None,
            has_gap: false,
            crash_gaps: Vec::new(),
            flushes: Vec::new(),
            dropped: None,
        }
    }

    /// Returns the newest adds between two sequence numbers, and the newest sequence number in the log.
    async fn fetch(&mut self, before: Option<u64>, after: Option<u64>) -> Result<(Vec<Add>, Option<u64>), Error> {
        let request = json!({ "cmd": "ListAdds", "queue": self.queue, "system": self.system, "before": before, "after": after, "limit": PAGE_ADDS_MAX });
        let response = self.client.connection().query(request).await?;
        self.dropped = response["data"]["dropped"].as_u64();
        if self.mode == AddsMode::Past {
            self.flushes = parse_flushes(&response);
        }
        for gap in parse_gaps(&response) {
            let is_new = self.mode == AddsMode::Past || self.cursor.is_some_and(|cursor| gap.before > cursor + 1);
            if is_new && !self.crash_gaps.contains(&gap) {
                self.crash_gaps.push(gap);
            }
        }
        Ok((parse::rows(&response["data"]["adds"], parse_add)?, response["data"]["newest"].as_u64()))
    }

    /// Returns the adds since the previous call. The first call only finds the end of the log.
    async fn poll(&mut self) -> Result<Vec<Add>, Error> {
        let Some(after) = self.cursor else {
            self.cursor = self.fetch(Some(0), None).await?.1;
            return Ok(Vec::new());
        };
        let (mut adds, newest) = self.fetch(None, Some(after)).await?;
        while let Some(oldest) = adds.last().and_then(sequence) {
            let (mut older, _) = self.fetch(Some(oldest), Some(after)).await?;
            if older.is_empty() {
                break;
            }
            adds.append(&mut older);
        }
        if let Some(dropped) = self.dropped {
            self.has_gap |= dropped > after;
        } else if newest.is_some_and(|newest| newest > after + PAGE_ADDS_MAX) {
            let next = json!({ "cmd": "ListAdds", "system": "all", "after": after, "before": after + 2, "limit": 1 });
            self.has_gap |= self.client.connection().query(next).await?["data"]["adds"][0].is_null();
        }
        adds.reverse();
        self.cursor = newest;
        Ok(adds)
    }
}

#[async_trait]
impl Pages<Add> for AddPages {
    async fn next(&mut self) -> Result<Option<Page<Add>>, Error> {
        let rows = match self.mode {
            AddsMode::Live | AddsMode::Capture => self.poll().await?,
            AddsMode::Past => {
                let (adds, _) = self.fetch(self.cursor, None).await?;
                let Some(oldest) = adds.last() else { return Ok(None) };
                self.cursor = sequence(oldest);
                adds
            }
        };
        Ok(Some(Page { rows, scanned: 0, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        let error = Error::new(ErrorKind::Other, "The broker dropped them from its add log before they were read.");
        self.has_gap
            .then(|| Omission::Unreadable { part: "some adds".to_owned(), error })
            .into_iter()
            .chain(Omission::log_gaps(&self.crash_gaps))
            .chain(Omission::flushes(&self.flushes))
            .collect()
    }
}

pub(super) fn parse_gaps(response: &Value) -> Vec<LogGap> {
    serde_json::from_value(response["data"]["gaps"].clone()).unwrap_or_default()
}

pub(super) fn parse_flushes(response: &Value) -> Vec<Flush> {
    serde_json::from_value(response["data"]["flushes"].clone()).unwrap_or_default()
}

fn sequence(add: &Add) -> Option<u64> {
    add.id.parse().ok()
}

pub(super) fn parse_add(row: &Value) -> Option<Add> {
    let (queue, at) = (parse::queue(row["queue"].as_str().unwrap_or_default()), parse::timestamp(&row["at"])?);
    let add = Add {
        job: parse::string(&row["jobId"]),
        key: parse::string(&row["deduplicationId"]),
        requested_id: parse::string(&row["customId"]),
        unused_id: parse::string(&row["customId"]).filter(|id| row["jobId"] != *id),
        data_bytes: row["dataBytes"].as_u64(),
        replaced_job: parse::string(&row["replaced"]),
        name: parse::string(&row["name"]),
        data: parse::json(&row["data"]).map(Content::from),
        client: parse::string(&row["client"]),
        // An older broker explains only invalid adds.
        explanation: parse::string(&row["why"]).or_else(|| parse::string(&row["error"])),
        missing_rule_field: parse::string(&row["missingRuleField"]),
        schedule: parse::string(&row["schedule"]),
        rounded_field: parse::string(&row["roundedField"]),
        is_payload_discarded: row["payloadDiscarded"] == true,
        existing_state: serde_json::from_value(row["ownerState"].clone()).ok(),
        trace: serde_json::from_value(row["trace"].clone()).unwrap_or_default(),
        ..Add::new(queue, at, row["seq"].to_string(), Decision::parse(row["decision"].as_str()?))
    };
    let Some(script) = row.get("script") else { return Some(add) };
    let content = |name: &str| serde_json::from_value::<Content>(script[name].clone()).ok();
    let add = Add {
        data: content("data"),
        options: content("options"),
        existing_data: content("existingData"),
        existing_state: script["existingState"].as_str().map(|state| JobState::parse(state).unwrap_or(JobState::Gone)),
        ..add
    };
    Some(scripted::complete(add, content("name"), script["hasChildren"] == true, script["error"].as_str()))
}
