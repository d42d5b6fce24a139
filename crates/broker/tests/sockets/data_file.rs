//! Tests of backup, restore and reset on a running broker whose database no other program can read.

use crate::kit::connect;
use onceover_broker::{Broker, BrokerConfig, DataLocation, Progress};
use onceover_store::{Access, SqliteStore};
use serde_json::json;

/// Starts a broker whose database cannot use shared memory, as on a network folder.
fn on_a_network_folder(location: &DataLocation) -> Broker {
    let store = SqliteStore::open_as(&location.file(), |_| Access::Exclusive).unwrap();
    let config = BrokerConfig { port: 0, ..BrokerConfig::new(location.clone()) };
    let listen = config.addr();
    let broker = Broker::with_storage(config, store, location.file()).unwrap();
    broker.listen(listen).unwrap();
    broker
}

#[tokio::test(flavor = "multi_thread")]
async fn backup_restore_and_reset_work_in_exclusive_mode() {
    let location = DataLocation::temporary();
    let broker = on_a_network_folder(&location);
    let (handle, backup) = (broker.handle(), location.file().with_file_name("backup.db"));
    let count = || connect(&broker).call("Count", json!({"queue": "q"}))["count"].clone();
    let add = || assert_eq!(connect(&broker).call("PUSH", json!({"queue": "q", "data": 1}))["ok"], true);
    add();
    handle.back_up(backup.clone()).await.unwrap();
    assert!(handle.back_up(backup.clone()).await.is_err(), "it exists");
    add();
    let kept = handle.reset(None, Progress::default()).await.unwrap();
    assert_eq!(count(), 0);
    handle.restore(backup, None, Progress::default()).await.unwrap();
    assert_eq!(count(), 1);
    handle.restore(kept, None, Progress::default()).await.unwrap();
    assert_eq!(count(), 2);
    broker.stop();
}
