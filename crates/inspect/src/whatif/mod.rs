//! "What if" analysis, which simulates a deduplication rule on the add log.
//!
//! The core thread only copies the adds. The simulation runs on another thread and takes about 100ms for a full log.

mod analysis;
mod fields;
mod read;
mod rows;
mod scenario;
mod simulate;
mod summary;

use crate::admin::rules;
use crate::query::core_access::broker_error;
use analysis::{Analysis, proposed_fields};
use onceover_broker::BrokerHandle;
use onceover_broker::add_log::AddSource;
use onceover_views::api::request::WhatIfQuery;
use onceover_views::api::result::not_found;
use onceover_views::api::scenario::Scenario;
use onceover_views::api::view::{ApiError, WhatIfField, WhatIfQueue, WhatIfView};
use onceover_views::query::limits::PAGE_ROWS_MAX;
use onceover_views::text::rule::proposal;
use read::{LoggedAdd, Sample};
use std::collections::BTreeMap;

/// Maximum number of client programs listed.
const PROGRAMS_MAX: usize = 6;

/// Reports what the query's rule would have done. Defaults to the queue with the most eligible adds.
pub async fn view(broker: &BrokerHandle, query: WhatIfQuery) -> Result<WhatIfView, ApiError> {
    let queues = read::queues(broker).await?;
    let first = queues.first().map_or_else(String::new, |queue| queue.name.clone());
    let query = WhatIfQuery { queue: Some(query.queue.unwrap_or(first)), ..query };
    analyze(broker, query, |analysis, query| build_view(analysis, queues, query)).await
}

/// Builds a playground scenario that replays logged adds with and without the rule. Fails if the rule applies to none.
pub async fn scenario(broker: &BrokerHandle, query: WhatIfQuery) -> Result<Scenario, ApiError> {
    let scenario = analyze(broker, query, |analysis, _| scenario::build(analysis)).await?;
    scenario.ok_or_else(|| not_found("The add log has no adds that this rule applies to.".to_owned()))
}

/// Analyzes a queue's adds off the core thread and converts the result with `convert`.
async fn analyze<T: Send + 'static>(
    broker: &BrokerHandle,
    query: WhatIfQuery,
    convert: impl FnOnce(&Analysis, &WhatIfQuery) -> T + Send + 'static,
) -> Result<T, ApiError> {
    let queue = query.queue.clone().unwrap_or_default();
    let rule = query.rule.clone().map(|spec| rules::parse(&queue, spec, false)).transpose()?;
    let sample = read::sample(broker, queue, query.with_own).await?;
    let result = broker.run_blocking(move || convert(&Analysis::new(sample, rule), &query)).await;
    result.map_err(|error| broker_error(broker, &error))
}

fn build_view(analysis: &Analysis, queues: Vec<WhatIfQueue>, query: &WhatIfQuery) -> WhatIfView {
    let sample = &analysis.sample;
    let proposed = proposed_fields(&analysis.fields);
    let fields = analysis.fields.named().map(|(name, field)| WhatIfField {
        name: name.to_owned(),
        proposed: proposed.contains(&name),
        values: field.distinct_values() as u64,
        always_another: field.is_always_different(),
        tells_time: field.is_timestamp(),
    });
    let fields: Vec<WhatIfField> = fields.collect();
    let is_chosen =
        |name: &str| analysis.rule.fields.as_ref().is_none_or(|same| same.iter().any(|field| **field == *name));
    let blocking =
        fields.iter().filter(|field| analysis.deduplicated() == 0 && field.always_another && is_chosen(&field.name));
    let spoiled_by: Vec<String> = blocking.map(|field| field.name.clone()).collect();
    WhatIfView {
        now: sample.now.0,
        queue: sample.queue().to_owned(),
        queues,
        rule: rules::to_spec(&analysis.rule),
        rule_text: proposal(&analysis.rule),
        parts: fields,
        adds: analysis.predictions.len() as u64,
        jobs: analysis.groups.len() as u64,
        absorbed: analysis.deduplicated(),
        other_data: analysis.different_payloads,
        answer: summary::headline(analysis, &spoiled_by),
        data: summary::payload_effect(analysis),
        spoiled_by,
        notes: summary::notes(analysis),
        with_own: sample.with_explicit_key,
        programs: programs(sample),
        titled_by: analysis.title_fields().into_iter().map(str::to_owned).collect(),
        groups: rows::groups(analysis, query.after as usize, (query.limit as usize).min(PAGE_ROWS_MAX)),
        total: analysis.groups.len() as u64,
    }
}

/// Returns the names of the client programs that sent adds without a key or job ID, most adds first.
fn programs(sample: &Sample) -> Vec<String> {
    let mut adds: BTreeMap<String, usize> = BTreeMap::new();
    let same_client = |previous: &LoggedAdd, next: &LoggedAdd| match (&previous.source, &next.source) {
        (AddSource::Client(first), AddSource::Client(second)) => {
            first.conn == second.conn && previous.has_explicit_key == next.has_explicit_key
        }
        _ => false,
    };
    for run in sample.adds.chunk_by(same_client).filter(|run| !run[0].has_explicit_key) {
        let label = onceover_views::rows::add::client_name(run[0].source.label());
        let name = label.rsplit_once(" #").map_or(&*label, |(name, _)| name);
        *adds.entry(name.to_owned()).or_default() += run.len();
    }
    let mut programs: Vec<_> = adds.into_iter().collect();
    programs.sort_by_key(|(_, adds)| std::cmp::Reverse(*adds));
    programs.into_iter().take(PROGRAMS_MAX).map(|(name, _)| name).collect()
}

#[cfg(test)]
mod whatif_tests;
