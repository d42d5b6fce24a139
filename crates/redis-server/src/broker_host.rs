//! Runs the server with a broker's clock, tokens and database.

use crate::{DataVersion, Host};
use onceover_broker::BrokerHandle;
use onceover_keyspace::Change;
use tokio::sync::watch;

impl Host for BrokerHandle {
    fn now(&self) -> i64 {
        BrokerHandle::now(self).0
    }

    fn lets_in(&self, password: Option<&str>) -> bool {
        BrokerHandle::lets_in(self, password)
    }

    fn data_version(&self) -> watch::Receiver<DataVersion> {
        BrokerHandle::data_version(self)
    }

    async fn load(&self) -> Result<(DataVersion, Vec<Change>), String> {
        self.load_keyspace().await.map_err(|error| error.to_string())
    }

    async fn commit(&self, version: DataVersion, changes: Vec<Change>) -> Result<(), String> {
        self.commit_keyspace(version, changes).await.map_err(|error| error.to_string())
    }
}
