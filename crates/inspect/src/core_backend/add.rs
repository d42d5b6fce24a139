//! Reads one bunqueue add for its drawer.

use crate::adds::lost;
use crate::adds::row::{format_response, row};
use crate::core_backend::adds::describe;
use crate::query::core_access::read_core;
use crate::query::data::full_payload;
use crate::query::local_key;
use onceover_actions::ui::details::add::{AddValues, OpenedAdd, Present, follows_deferral, is_deferred};
use onceover_backend::{Add, Decision, Key};
use onceover_broker::add_log::AddEntry;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::api::view::BlockerCache;
use onceover_engine::model::key::FreedBy;
use onceover_views::api::result::add_not_found;
use onceover_views::api::view::ApiError;
use onceover_views::rows::values::payload_text;
use onceover_views::text::decision::{KeyChange, key_states};
use onceover_views::text::options::requested;
use onceover_views::text::words::backend_state;

pub async fn open(broker: &BrokerHandle, seq: u64) -> Result<OpenedAdd, ApiError> {
    let found = read_core(broker, move |core| {
        let entry = core.add_log.get(seq)?;
        Some((
            core.add_log.with_output(entry),
            full_payload(core, entry),
            lost::owner_data(core, entry),
            present(core, entry),
        ))
    });
    let (entry, data, owner_data, present) = found.await?.ok_or_else(|| add_not_found(seq))?;
    let record = entry.decided();
    let (key_before, key_after) = record.map_or((None, None), key_states);
    let values = AddValues {
        options: record.map_or_else(Vec::new, |record| requested(&record.add, record.bulk.is_some())),
        data: data.or_else(|| record?.add.data.clone()).map(|data| payload_text(&data, entry.data_bytes)),
        owner_data: owner_data.map(|data| payload_text(&data, data.len())),
        response: format_response(&entry),
        key_before,
        key_after,
    };
    Ok(OpenedAdd { add: describe(&entry), row: row(&entry), values, present, can: Vec::new() })
}

fn present(core: &CoreView<'_>, entry: &AddEntry) -> Present {
    let engine = core.engine;
    let add = entry.to_add();
    let record = entry.decided();
    let generation = record.and_then(|record| record.decision.generation);
    let job = generation.and_then(|generation| engine.job_by_generation(generation));
    let held = if add.decision == Decision::ExistingJobId {
        job.filter(|job| job.is_live()).map(|job| local_key::job_id(core, job, &mut BlockerCache::default()))
    } else {
        let key = entry.key().and_then(|key| engine.key(&add.queue.name, key, core.now));
        key.filter(|key| Some(key.owner) == generation)
            .map(|key| local_key::key(core, key, &mut BlockerCache::default()))
    };
    let freed = entry.key().and_then(|key| engine.freed(&add.queue.name, key));
    Present {
        state: backend_state(job.map(|job| job.state_name(core.now))),
        initial_state: record.map(|record| backend_state(Some(record.add.spec.initial_state()))),
        is_id_reused: job.is_none()
            && record.and_then(|record| engine.job_by_id(record.decision.job.as_ref()?)).is_some(),
        is_paused: job.and_then(|job| engine.settings_of(&job.spec.queue)).is_some_and(|settings| settings.paused),
        stuck: held.filter(Key::is_stuck),
        key_end: match freed.filter(|freed| Some(freed.owner) == generation).map(|freed| freed.by) {
            Some(FreedBy::TtlExpired) => KeyChange::Expired,
            Some(_) => KeyChange::Released,
            None => KeyChange::Free,
        },
        next_add: if is_deferred(&add) { next_add(core, entry) } else { None },
    }
}

fn next_add(core: &CoreView<'_>, entry: &AddEntry) -> Option<Add> {
    let read = |entry: &AddEntry| describe(&core.add_log.with_status(entry));
    let add = read(entry);
    let later =
        core.add_log.after(entry.seq).filter(|later| later.key() == entry.key() && later.queue() == entry.queue());
    later.map(read).find(|later| follows_deferral(&add, later))
}
