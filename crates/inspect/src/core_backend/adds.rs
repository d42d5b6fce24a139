//! Reads the add log's bunqueue entries as a backend reports them, without their payloads.

use crate::core_backend::read;
use onceover_backend::{Add, Content, Omission, Page, Pages, Result, async_trait};
use onceover_broker::BrokerHandle;
use onceover_broker::add_log::{AddEntry, LoggedAdd};
use onceover_views::text::decision::logged_sentence;
use onceover_views::text::words::visible;

/// Entries that are read in one step on the core thread.
const PAGE_ENTRIES: usize = 1_000;

pub struct PastAdds {
    broker: BrokerHandle,
    queue: Option<String>,
    /// `None` at the end.
    before: Option<u64>,
    gaps: Option<Omission>,
}

impl PastAdds {
    pub fn new(broker: BrokerHandle, queue: Option<&str>) -> PastAdds {
        PastAdds { broker, queue: queue.map(str::to_owned), before: Some(u64::MAX), gaps: None }
    }
}

#[async_trait]
impl Pages<Add> for PastAdds {
    async fn next(&mut self) -> Result<Option<Page<Add>>> {
        let Some(before) = self.before else { return Ok(None) };
        let queue = self.queue.clone();
        let (entries, gaps) = read(&self.broker, move |core| {
            let is_wanted = |entry: &&AddEntry| {
                entry.scripted().is_none() && (queue.is_none() || entry.queue() == queue.as_deref())
            };
            let entries = core.add_log.before(before).filter(is_wanted).take(PAGE_ENTRIES);
            (Vec::from_iter(entries.cloned()), Omission::log_gaps(core.add_log.gaps()))
        })
        .await?;
        self.before = entries.get(PAGE_ENTRIES - 1).map(|entry| entry.seq);
        self.gaps = gaps;
        Ok(Some(Page { rows: entries.iter().map(describe).collect(), scanned: 0, total: None }))
    }

    fn omissions(&self) -> Vec<Omission> {
        Vec::from_iter(self.gaps.clone())
    }
}

pub async fn load(broker: &BrokerHandle, add: &Add) -> Result<Option<Add>> {
    let Ok(seq) = add.id.parse() else { return Ok(None) };
    let entry = read(broker, move |core| core.add_log.get(seq).map(|entry| core.add_log.with_status(entry))).await?;
    Ok(entry.filter(|entry| entry.queue() == Some(&add.queue.name)).as_ref().map(describe))
}

pub fn describe(entry: &AddEntry) -> Add {
    let explanation = match &entry.add {
        LoggedAdd::Decided(record) => logged_sentence(record),
        LoggedAdd::Scripted(add) => return add.to_add(entry),
        LoggedAdd::Invalid(refused) => visible(&refused.text),
    };
    Add {
        explanation: Some(explanation),
        data: Some(Content::not_loaded(Some(entry.data_bytes as u64))),
        client: Some(entry.client_label()),
        rounded_field: entry.decided().and_then(|record| record.add.rounded()).map(|rounded| rounded.field.clone()),
        ..entry.to_add()
    }
}
