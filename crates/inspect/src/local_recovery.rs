//! Presents the local add log, with the queues of all libraries, to a recovery.

use crate::Inspector;
use crate::adds::search;
use crate::core_backend::CoreRows;
use crate::query::core_access::read_core;
use crate::server::{Databases, LocalServer};
use onceover_actions::ui::details::DetailSource;
use onceover_actions::ui::recovery::{self, AddLogSource};
use onceover_actions::ui::{Plans, RowSource};
use onceover_backend::{Add, QueueName, QueueSystem, async_trait};
use onceover_views::api::request::{AddsQuery, ReplayAdds};
use onceover_views::api::result::{Outcome, add_not_found};
use onceover_views::api::view::{ApiError, RecoveryPreview};
use std::collections::BTreeSet;

struct LocalLog<'a> {
    server: &'a LocalServer,
    core: &'a CoreRows,
    databases: Databases,
}

impl Inspector {
    async fn local_log(&self) -> Result<LocalLog<'_>, ApiError> {
        let server = self.local_server()?;
        // A database whose queues were all deleted still has adds.
        let numbers: BTreeSet<u8> = read_core(server.broker(), |core| {
            core.add_log.iter().filter_map(|entry| Some(entry.scripted()?.database)).collect()
        })
        .await?;
        let mut databases = Databases::new();
        for database in numbers {
            databases.insert(QueueSystem::BullMq { database }, server.database(database).await?);
        }
        Ok(LocalLog { server, core: self.rows()?, databases })
    }

    pub(crate) async fn preview_recovery(&self, request: &ReplayAdds) -> Result<RecoveryPreview, ApiError> {
        recovery::preview(&self.local_log().await?, request).await
    }

    pub(crate) async fn recover(&self, plan: Option<&str>, request: &ReplayAdds) -> Outcome {
        let log = self.local_log().await?;
        // Recoveries take turns, so that each sees what the previous one has sent.
        let (result, _) = log.server.log_own_add(None, recovery::apply(&log, plan, request)).await?;
        log.server.invalidate();
        result
    }
}

#[async_trait]
impl AddLogSource for LocalLog<'_> {
    fn stored_plans(&self) -> &Plans {
        self.core.plans()
    }

    async fn select(&self, query: &AddsQuery) -> Result<Vec<(u64, Add)>, ApiError> {
        let mut adds = Vec::new();
        for entry in search::all(self.server.broker(), query).await? {
            // Only the local ID tells apart the queues of different databases.
            let queue = QueueName { prefix: None, name: entry.queue().unwrap_or_default().to_owned() };
            adds.push((entry.seq, Add { queue, data: None, existing_data: None, ..entry.to_add() }));
        }
        Ok(adds)
    }

    async fn source_of<'a>(&'a self, seq: u64) -> Result<&'a dyn DetailSource, ApiError> {
        let source: &dyn DetailSource = match self.server.system_of_add(seq).await? {
            QueueSystem::Bunqueue => self.core,
            system => &**self.databases.get(&system).ok_or_else(|| add_not_found(seq))?,
        };
        Ok(source)
    }
}
