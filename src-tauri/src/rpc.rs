//! The Tauri commands that the UI calls for requests and change notifications.

use crate::app_state::{AppState, BrokerView};
use onceover_views::api::view::{ApiError, Changed};
use serde_json::Value;
use tauri::ipc::Channel;
use tauri::{Builder, Runtime, State};

/// Registers all commands.
pub fn with_commands<R: Runtime>(builder: Builder<R>) -> Builder<R> {
    builder.invoke_handler(tauri::generate_handler![rpc, subscribe, crate::shell::shell])
}

/// Handles one request. Implements `Host.rpc` in the UI.
#[tauri::command]
async fn rpc(state: State<'_, AppState>, request: Value) -> Result<Value, ApiError> {
    state.inspector().call(request).await
}

/// Sends a notification whenever displayed data may have changed, at most ten times per second.
#[tauri::command]
fn subscribe(state: State<'_, AppState>, channel: Channel<Changed>) {
    let mut brokers = state.brokers();
    state.set_subscription(tauri::async_runtime::spawn(async move {
        // Each iteration follows one broker until it stops.
        loop {
            let BrokerView { inspector, changes } = brokers.borrow_and_update().clone();
            if let Some(mut changes) = changes {
                while changes.changed().await.is_ok() {
                    let revision = *changes.borrow_and_update();
                    if channel.send(inspector.changed(revision)).is_err() {
                        return;
                    }
                }
                // The broker has stopped. This notification makes the UI request the reason.
                if channel.send(inspector.changed(u64::MAX)).is_err() {
                    return;
                }
            }
            if brokers.changed().await.is_err() {
                return;
            }
        }
    }));
}

#[cfg(test)]
#[path = "rpc_tests.rs"]
mod rpc_tests;
