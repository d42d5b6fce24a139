//! Presents a connection's cached adds to a recovery.

use crate::connection::Connection;
use onceover_actions::recovery::require_add_log;
use onceover_actions::ui::details::DetailSource;
use onceover_actions::ui::recovery::AddLogSource;
use onceover_actions::ui::{Plans, RowSource};
use onceover_backend::{Add, async_trait};
use onceover_views::api::request::AddsQuery;
use onceover_views::api::view::ApiError;

#[async_trait]
impl AddLogSource for Connection {
    fn stored_plans(&self) -> &Plans {
        self.plans()
    }

    async fn select(&self, query: &AddsQuery) -> Result<Vec<(u64, Add)>, ApiError> {
        require_add_log(self.backend())?;
        self.recheck_all().await?;
        crate::adds::select(self, query)
    }

    async fn source_of<'a>(&'a self, _seq: u64) -> Result<&'a dyn DetailSource, ApiError> {
        let source: &dyn DetailSource = self;
        Ok(source)
    }
}
