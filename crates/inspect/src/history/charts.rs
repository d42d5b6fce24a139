//! Reads the chart data of the local broker.

use crate::query::core_access::read_core;
use onceover_broker::{BrokerHandle, StoreError};
use onceover_engine::model::history::{ALL_QUEUES, HISTORY_QUEUES_MAX};
use onceover_monitoring::history::charts::{build_view, period};
use onceover_views::api::request::HistoryQuery;
use onceover_views::api::view::{ApiError, ApiErrorCode, HistoryView};

/// Returns the chart data of the local broker.
pub async fn view(broker: &BrokerHandle, query: HistoryQuery) -> Result<HistoryView, ApiError> {
    let read = read_core(broker, move |core| {
        let curve = core.history(query.queue.as_deref().unwrap_or(ALL_QUEUES), period(query.period))?;
        Ok((core.queues_since(curve.from)?, curve, core.now))
    });
    let storage_error = |error: StoreError| ApiError::new(ApiErrorCode::Internal, error.to_string());
    let (queues, curve, now) = read.await?.map_err(storage_error)?;
    let note = (queues.len() >= HISTORY_QUEUES_MAX).then(|| {
        format!(
            "Per-queue charts are limited to {HISTORY_QUEUES_MAX} queues. The rest are counted only under All queues."
        )
    });
    Ok(build_view(&curve, now, queues.into_iter().collect(), note.into_iter().collect()))
}
