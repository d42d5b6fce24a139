//! "What if adds followed another rule?": a rule is tried on the adds of the log. The core only copies them; a rule decides in a
//! tenth of a second about as many as the log holds.

mod foretell;
mod judge;
mod page;
mod parts;
mod read;
mod say;
mod scenario;

use crate::admin::rules;
use crate::api::request::WhatIfQuery;
use crate::api::scenario::Scenario;
use crate::api::view::{ApiError, WhatIfPart, WhatIfQueue, WhatIfView};
use crate::query::core_access::{down, not_found};
use crate::query::limits::PAGE_ROWS_MAX;
use crate::text::rule::sentence;
use judge::{Judgement, proposed_parts};
use onceover_broker::BrokerHandle;
use onceover_broker::observe::add_log::AddSource;
use read::{Added, Copied};
use std::collections::BTreeMap;

/// Programs that are named.
const PROGRAMS_MAX: usize = 6;

/// What a rule would have done.
///
/// # Errors
/// The rule cannot be meant; the text names the field. Or the broker does not run.
pub async fn view(broker: &BrokerHandle, query: WhatIfQuery) -> Result<WhatIfView, ApiError> {
    let queues = read::queues(broker).await?;
    let first = queues.first().map_or_else(String::new, |queue| queue.name.clone());
    let query = WhatIfQuery { queue: Some(query.queue.unwrap_or(first)), ..query };
    judge(broker, query, |judged, query| shown(judged, queues, query)).await
}

/// The same adds for the playground, without and under the rule.
///
/// # Errors
/// As of [`view`], or there is nothing to play.
pub async fn scenario(broker: &BrokerHandle, query: WhatIfQuery) -> Result<Scenario, ApiError> {
    let played = judge(broker, query, |judged, _| scenario::of(judged)).await?;
    played.ok_or_else(|| not_found("The add log has no adds that this rule applies to.".to_owned()))
}

/// Judges the adds of a queue on a thread of its own, and makes something of that.
async fn judge<T: Send + 'static>(
    broker: &BrokerHandle,
    query: WhatIfQuery,
    make: impl FnOnce(&Judgement, &WhatIfQuery) -> T + Send + 'static,
) -> Result<T, ApiError> {
    let queue = query.queue.clone().unwrap_or_default();
    let rule = query.rule.clone().map(|asked| rules::meant(&queue, asked, false)).transpose()?;
    let copied = read::adds_of(broker, queue, query.with_own).await?;
    let made = broker.aside(move || make(&Judgement::new(copied, rule), &query)).await;
    made.map_err(|error| down(broker, &error))
}

fn shown(judged: &Judgement, queues: Vec<WhatIfQueue>, query: &WhatIfQuery) -> WhatIfView {
    let copied = &judged.copied;
    let proposed = proposed_parts(&judged.parts);
    let parts = judged.parts.named().map(|(name, part)| WhatIfPart {
        name: name.to_owned(),
        proposed: proposed.contains(&name),
        values: part.distinct() as u64,
        always_another: part.is_always_another(),
        tells_time: part.tells_time(),
    });
    let parts: Vec<WhatIfPart> = parts.collect();
    let is_chosen = |name: &str| judged.rule.same.as_ref().is_none_or(|same| same.iter().any(|part| **part == *name));
    let spoils = parts.iter().filter(|part| judged.absorbed() == 0 && part.always_another && is_chosen(&part.name));
    let spoiled_by: Vec<String> = spoils.map(|part| part.name.clone()).collect();
    WhatIfView {
        now: copied.now.0,
        queue: copied.queue().to_owned(),
        queues,
        rule: rules::asked(&judged.rule),
        rule_text: sentence(&judged.rule),
        parts,
        adds: judged.told.len() as u64,
        jobs: judged.groups.len() as u64,
        absorbed: judged.absorbed(),
        other_data: judged.other_data,
        answer: say::answer(judged, &spoiled_by),
        data: say::data(judged),
        spoiled_by,
        notes: say::notes(judged),
        with_own: copied.with_own,
        programs: programs(copied),
        titled_by: judged.titled_by().into_iter().map(str::to_owned).collect(),
        groups: page::groups(judged, query.after as usize, (query.limit as usize).min(PAGE_ROWS_MAX)),
        total: judged.groups.len() as u64,
    }
}

/// Names of the programs whose adds were judged, those with the most first.
fn programs(copied: &Copied) -> Vec<String> {
    let mut adds: BTreeMap<String, usize> = BTreeMap::new();
    let alike = |one: &Added, next: &Added| match (&one.source, &next.source) {
        (AddSource::Client(first), AddSource::Client(second)) => {
            first.conn == second.conn && one.has_own == next.has_own
        }
        _ => false,
    };
    for run in copied.adds.chunk_by(alike).filter(|run| !run[0].has_own) {
        let label = crate::adds::row::client(&run[0].source);
        let name = label.rsplit_once(" #").map_or(&*label, |(name, _)| name);
        *adds.entry(name.to_owned()).or_default() += run.len();
    }
    let mut programs: Vec<_> = adds.into_iter().collect();
    programs.sort_by_key(|(_, adds)| std::cmp::Reverse(*adds));
    programs.into_iter().take(PROGRAMS_MAX).map(|(name, _)| name).collect()
}

#[cfg(test)]
mod whatif_tests;
