//! Finds the bunqueue key, job or add that the UI asks about, through the engine's indexes.

use crate::core_backend::{CoreRows, add, adds, job, key};
use crate::jobs::detail::job_not_found;
use crate::query::core_access::read_core;
use crate::query::local_key;
use onceover_actions::ui::details::DetailSource;
use onceover_actions::ui::details::add::OpenedAdd;
use onceover_actions::ui::details::job::OpenedJob;
use onceover_actions::ui::details::key::OpenedKey;
use onceover_actions::why::bare_text;
use onceover_actions::why::recent::is_rule_key_with;
use onceover_actions::why::server::Known;
use onceover_backend::{Add, QueueName, async_trait};
use onceover_broker::CoreView;
use onceover_broker::add_log::AddEntry;
use onceover_engine::model::ids::JobId;
use onceover_views::api::result::add_not_found;
use onceover_views::api::view::ApiError;
use onceover_views::query::limits::WHY_KNOWN_ADDS_MAX;
use std::collections::BTreeSet;

#[async_trait]
impl DetailSource for CoreRows {
    fn queue_name(&self, id: &str) -> String {
        id.to_owned()
    }

    async fn read_job(&self, id: &str) -> Result<OpenedJob, ApiError> {
        let parsed = JobId::parse(id);
        let found = read_core(&self.broker, move |core| Some(job::open(core, core.engine.job_by_id(&parsed)?)));
        found.await?.ok_or_else(|| job_not_found(id))
    }

    async fn read_key(&self, queue: &str, text: &str, is_job_id: bool) -> Result<Option<OpenedKey>, ApiError> {
        let queue = queue.to_owned();
        let text = text.to_owned();
        read_core(&self.broker, move |core| key::open(core, &queue, &text, is_job_id)).await
    }

    async fn read_add(&self, seq: u64) -> Result<OpenedAdd, ApiError> {
        add::open(&self.broker, seq).await
    }

    async fn listed_add(&self, seq: u64) -> Result<Add, ApiError> {
        let entry = read_core(&self.broker, move |core| core.add_log.get(seq).cloned()).await?;
        entry.map(|entry| adds::describe(&entry)).ok_or_else(|| add_not_found(seq))
    }

    async fn known(&self, text: &str) -> Result<Known, ApiError> {
        let text = text.to_owned();
        let (queues, entries) = read_core(&self.broker, move |core| uses_of(core, &text)).await?;
        Ok(Known { queues, rows: Vec::new(), adds: entries.iter().map(adds::describe).collect() })
    }
}

/// Returns the queues in which a text is or was in use, and its newest adds.
fn uses_of(core: &CoreView<'_>, text: &str) -> (Vec<QueueName>, Vec<AddEntry>) {
    let id = JobId::parse(text);
    let has_text = |entry: &&AddEntry| {
        let Some(record) = entry.decided() else { return false };
        record.add.custom_id.as_ref() == Some(&id)
            || entry.key().is_some_and(|key| key == text || is_rule_key_with(key, text))
    };
    let entries: Vec<AddEntry> =
        core.add_log.with_identity().filter(has_text).take(WHY_KNOWN_ADDS_MAX).cloned().collect();
    let listed = core.engine.queues();
    let mut queues: BTreeSet<&str> = entries.iter().filter_map(AddEntry::queue).collect();
    for text in [text].into_iter().chain(bare_text(text)) {
        queues.extend(core.engine.job_by_id(&JobId::parse(text)).map(|job| &*job.spec.queue));
        queues.extend(
            listed.iter().map(|queue| &*queue.name).filter(|queue| core.engine.key(queue, text, core.now).is_some()),
        );
    }
    let queues = queues.into_iter().map(local_key::queue).collect();
    (queues, entries)
}
