//! Stores a connection's passwords in the system keychain, together with the server that they are for.

use crate::saved::record::Record;
use onceover_connect::{Secrets, ServerUrl};
use serde::{Deserialize, Serialize};
use std::pin::Pin;

/// The result of a keychain call. The error is a message for the user.
pub type KeychainFuture<T> = Pin<Box<dyn Future<Output = Result<T, String>> + Send>>;

/// The system keychain, which the desktop app provides. Every call must end within a time limit.
pub trait Keychain: Send + Sync {
    /// Checks that the keychain can be reached, without prompting the user. Returns a note if it is locked.
    fn check(&self) -> KeychainFuture<Option<String>>;
    /// Returns `None` if there is no such entry.
    fn get(&self, id: &str) -> KeychainFuture<Option<String>>;
    fn set(&self, id: &str, secret: String) -> KeychainFuture<()>;
    /// Succeeds if there is no such entry.
    fn delete(&self, id: &str) -> KeychainFuture<()>;
}

/// The content of an entry. The scope is kept here and not in `connections.json`, so that editing that file cannot redirect a password.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Entry {
    scope: String,
    password: Option<String>,
    sentinel_password: Option<String>,
}

/// Returns the record's stored passwords if they were saved for the server at `url`, and otherwise none.
pub async fn load(keychain: &dyn Keychain, record: &Record, url: &ServerUrl) -> Result<Secrets, String> {
    if !record.in_keychain || record.url().login_scope() != url.login_scope() {
        return Ok(Secrets::default());
    }
    let entry = keychain.get(&record.id).await?.and_then(|json| serde_json::from_str::<Entry>(&json).ok());
    let entry = entry.filter(|entry| entry.scope == url.login_scope());
    Ok(entry.map_or_else(Secrets::default, |Entry { password, sentinel_password, .. }| Secrets {
        password,
        sentinel_password,
    }))
}

/// Stores the passwords in `url`.
pub async fn store(keychain: &dyn Keychain, id: &str, url: &ServerUrl) -> Result<(), String> {
    let Secrets { password, sentinel_password } = url.secrets();
    let entry = Entry { scope: url.login_scope(), password, sentinel_password };
    keychain.set(id, serde_json::to_string(&entry).map_err(|error| error.to_string())?).await
}
