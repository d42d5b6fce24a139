//! Settings that the UI shows and changes: the listening address, tokens, the database and read-only mode.
//!
//! Most changes take effect immediately. If the host program supplies a [`SaveSettings`] callback, they are also saved
//! for the next start.

use crate::admin::http::{self, HttpHost};
use crate::admin::listen;
use crate::admin::transfer::{self, MovePlans};
use crate::admin::{backup, ephemeral, redis_port};
use crate::query::core_access::{execute, read_core};
use crate::server::LocalServer;
use onceover_broker::common::config::parse_path;
use onceover_broker::{BrokerHandle, DataError, DataLocation, Progress};
use onceover_engine::api::command::{ChunkedCommand, Command};
use onceover_migrate::{Import, Move};
use onceover_redis_server::{Entrance, RedisService};
use onceover_views::api::result::{Outcome, bad_request, done, refused};
use onceover_views::api::view::{
    ActionResult, ApiError, DataChoice, DataKind, DedupWindow, RefusalCode, SettingChange, SettingsView,
};
use onceover_views::text::words::{capitalize, code, plural};
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};

/// Settings changed in the UI, saved for the next start. `None` means that a setting was never changed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct SavedSettings {
    /// The IP address to listen on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host: Option<IpAddr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// Clients must send one of these tokens. An empty list disables authentication.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth_tokens: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_file: Option<PathBuf>,
    /// Whether the HTTP API is on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http: Option<bool>,
    /// The Redis port, if it is on.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub redis_port: Option<u16>,
    /// When keys that have a TTL are released.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dedup_window: Option<DedupWindow>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_only: Option<bool>,
}

/// Saves the settings for the next start, or returns the reason why it could not.
pub type SaveSettings = Arc<dyn Fn(&SavedSettings) -> Result<(), String> + Send + Sync>;

/// The settings of one host program, the desktop app or `onceoverd`. Clones share the same state.
#[derive(Clone, Default)]
pub struct Settings(Arc<Inner>);

#[derive(Default)]
struct Inner {
    read_only: AtomicBool,
    /// The host was started in read-only mode, which the UI cannot turn off.
    locked: bool,
    /// Settings given by flag or environment variable, which override saved values.
    pinned: Vec<String>,
    saved: Mutex<SavedSettings>,
    on_save: Option<SaveSettings>,
    /// Weak to avoid a cycle: the server holds an inspector, which holds these settings.
    http: OnceLock<Weak<dyn HttpHost>>,
    /// The file that the next backup may replace. No request can set it, so the web UI cannot overwrite files.
    replaceable: Mutex<Option<PathBuf>>,
    move_plans: MovePlans,
}

impl Settings {
    /// Creates settings that are not saved. If `locked` is set, read-only mode is on and cannot be turned off.
    #[must_use]
    pub fn transient(locked: bool) -> Settings {
        Settings(Arc::new(Inner { read_only: AtomicBool::new(locked), locked, ..Inner::default() }))
    }

    /// Creates settings that are saved on every change. `pinned` names those given by flag or environment variable.
    #[must_use]
    pub fn persistent(saved: SavedSettings, pinned: Vec<String>, on_save: SaveSettings) -> Settings {
        let read_only = AtomicBool::new(saved.read_only.unwrap_or(false));
        let inner = Inner {
            read_only,
            locked: false,
            pinned,
            saved: Mutex::new(saved),
            on_save: Some(on_save),
            ..Inner::default()
        };
        Settings(Arc::new(inner))
    }

    /// Registers the HTTP server. Only the first call has an effect.
    pub fn set_http_host(&self, http: Weak<dyn HttpHost>) {
        let _ = self.0.http.set(http);
    }

    pub(crate) fn http_host(&self) -> Option<Arc<dyn HttpHost>> {
        self.0.http.get()?.upgrade()
    }

    /// Returns the HTTP API's URL, or `None` if it is off.
    pub(crate) fn http_url(&self) -> Option<String> {
        self.http_host()?.addr().map(|addr| format!("http://{addr}"))
    }

    /// Sets the file that the next backup may replace, and returns the previous one.
    pub(crate) fn swap_replaceable(&self, file: Option<PathBuf>) -> Option<PathBuf> {
        std::mem::replace(&mut self.0.replaceable.lock(), file)
    }

    pub(crate) fn is_persistent(&self) -> bool {
        self.0.on_save.is_some()
    }

    #[must_use]
    pub fn read_only(&self) -> bool {
        self.0.read_only.load(Ordering::Relaxed)
    }

    /// Returns whether `--read-only` or a read-only link imposes read-only mode. Only then are other servers out of reach.
    pub(crate) fn is_locked(&self) -> bool {
        self.0.locked
    }

    /// Returns a copy of the settings to use at the next start.
    #[must_use]
    pub fn saved(&self) -> SavedSettings {
        self.lock_saved().clone()
    }

    /// Applies and saves a change, if the settings are persistent. Returns a warning if saving failed.
    pub(crate) fn save(&self, change: impl FnOnce(&mut SavedSettings)) -> Option<String> {
        let on_save = self.0.on_save.as_ref()?;
        let mut saved = self.lock_saved();
        change(&mut saved);
        on_save(&saved)
            .err()
            .map(|error| format!("The setting could not be saved and will be lost on restart: {error}"))
    }

    fn lock_saved(&self) -> MutexGuard<'_, SavedSettings> {
        self.0.saved.lock()
    }
}

pub async fn view(broker: &BrokerHandle, settings: &Settings) -> Result<SettingsView, ApiError> {
    let read = |core: &onceover_broker::CoreView<'_>| {
        let window = crate::admin::overview::dedup_window(core.engine.config().dedup_window);
        (core.revision, core.now.0, core.store_bytes, window)
    };
    let (revision, now, data_bytes, dedup_window) = read_core(broker, read).await?;
    let addr = listen::configured_addr(broker);
    let saved = settings.saved();
    let tokens = broker.auth_tokens();
    Ok(SettingsView {
        revision,
        now,
        host: addr.map(|addr| addr.ip().to_string()).unwrap_or_default(),
        port: addr.map_or(0, |addr| addr.port()),
        loopback: addr.is_none_or(|addr| addr.ip().is_loopback()),
        auth_token_count: u32::try_from(tokens.len()).unwrap_or(u32::MAX),
        auth_tokens: if settings.0.locked { Vec::new() } else { tokens },
        tls: broker.uses_tls(),
        data: match broker.data_location() {
            DataLocation::Folder(_) => DataKind::Folder,
            DataLocation::File(_) => DataKind::File,
            DataLocation::Temporary(_) => DataKind::Temporary,
            DataLocation::Memory => DataKind::Memory,
        },
        data_file: broker.data_file().display().to_string(),
        data_id: broker.data_id(),
        data_bytes,
        dedup_window,
        dedup_window_next: saved.dedup_window.unwrap_or(dedup_window),
        read_only: settings.read_only(),
        read_only_locked: settings.0.locked,
        http_url: settings.http_url(),
        page_link: settings.http_host().filter(|_| settings.is_persistent()).and_then(|host| host.web_ui_link()),
        kept: settings.is_persistent(),
        pinned: settings.0.pinned.clone(),
    })
}

/// Changes one setting or runs a maintenance action. The error for an invalid value starts with the field's name.
pub async fn change(server: &LocalServer, settings: &Settings, change: SettingChange) -> Outcome {
    let (broker, redis) = (server.broker(), server.redis());
    let result = match change {
        SettingChange::Address { host, port } => set_address(broker, settings, &host, port)?,
        SettingChange::Tokens { tokens } => set_tokens(broker, settings, redis, tokens).await,
        SettingChange::Data { data } => open_data(broker, settings, data).await?,
        SettingChange::Empty { data_id } => match broker.lock_data(data_id.as_deref()).await {
            Ok(_exclusive) => Box::pin(clear_workspace(server)).await?,
            Err(error) => database_result(Err(error)),
        },
        SettingChange::BackUp { path } => {
            let target = absolute_path(&path)?;
            let may_replace = settings.swap_replaceable(None).as_ref() == Some(&target);
            match backup::back_up(broker, &target, may_replace).await {
                Ok(message) => done(message),
                Err(error) => {
                    refused(RefusalCode::NotPossible, format!("No backup was created. {}", capitalize(&error)))
                }
            }
        }
        SettingChange::Restore { path, data_id } => {
            let restored = backup::restore(broker, absolute_path(&path)?, data_id.as_deref()).await;
            database_result(
                restored.map(|previous| format!("Restored the backup. {}", previous_database_note(&previous))),
            )
        }
        SettingChange::StartAfresh { data_id } if broker.is_ephemeral() => match data_id {
            Some(seen) if seen != broker.data_id() => database_result(Err(DataError::Replaced)),
            Some(_) | None => ephemeral::reset(broker).await?,
        },
        SettingChange::StartAfresh { data_id } => database_result(
            broker
                .reset(data_id.as_deref(), Progress::default())
                .await
                .map(|previous| format!("Reset the database. {}", previous_database_note(&previous))),
        ),
        SettingChange::Import { path, data_id } => {
            let import = Import { file: absolute_path(&path)?, rename_queues: Vec::new() };
            transfer::report(onceover_migrate::import(broker, import, data_id.as_deref(), Progress::default()).await)
        }
        SettingChange::MoveOut { address, queue, preview, plan } => {
            let (request, plans) = (Move { address, token: None, queue }, &settings.0.move_plans);
            match preview {
                true => plans.preview(broker, plan, request).await,
                false => plans.confirm(broker, plan.as_deref(), &request).await,
            }
        }
        SettingChange::Http { on } => http::switch(settings, on),
        SettingChange::RedisPort { on } => redis_port::switch(settings, redis, on).await,
        SettingChange::ReadOnly { on } => set_read_only(settings, on),
        SettingChange::DedupWindow { window } => {
            if !settings.is_persistent() {
                let text = "This setting can be changed only at startup. Use --dedup-window.";
                refused(RefusalCode::NotPossible, text.to_owned())
            } else {
                let warning = settings.save(|saved| saved.dedup_window = Some(window));
                ActionResult { detail: warning, ..done("Saved. The change takes effect after a restart.".to_owned()) }
            }
        }
    };
    broker.notify_external_change();
    read_core(broker, |_| result).await
}

async fn set_tokens(
    broker: &BrokerHandle,
    settings: &Settings,
    redis: &RedisService,
    tokens: Vec<String>,
) -> ActionResult {
    if let Some(ip) = redis.public_ip().filter(|_| tokens.is_empty()) {
        let message =
            format!("Cannot remove the last token, because --redis-host {ip} is reachable from other machines.");
        return refused(RefusalCode::NotPossible, message);
    }
    if let Err(error) = broker.set_auth_tokens(&tokens) {
        return refused(RefusalCode::NotPossible, capitalize(&error.to_string()));
    }
    // A Redis client is checked only when it logs in.
    if !tokens.is_empty() {
        redis.call(|server| server.close_clients(|entrance| !matches!(entrance, Entrance::Internal(_)))).await;
    }
    let message = match tokens.len() as u64 {
        0 => "Clients no longer need a token.".to_owned(),
        1 => "Clients now need the token. Clients without it were disconnected.".to_owned(),
        number => {
            format!("Clients now need one of {}. Clients without one were disconnected.", plural(number, "token"))
        }
    };
    ActionResult { detail: settings.save(|saved| saved.auth_tokens = Some(tokens)), ..done(message) }
}

fn set_address(broker: &BrokerHandle, settings: &Settings, host: &str, port: u16) -> Result<ActionResult, ApiError> {
    let ip: IpAddr = match host.trim() {
        "localhost" => IpAddr::from([127, 0, 0, 1]),
        other => other.parse().map_err(|_| bad_request("host: must be an IP address or localhost"))?,
    };
    if port == 0 {
        return Err(bad_request("port: must be between 1 and 65535"));
    }
    Ok(match broker.listen(SocketAddr::new(ip, port)) {
        Ok(bound) => {
            let warning = settings.save(|saved| (saved.host, saved.port) = (Some(ip), Some(port)));
            let message = format!("Listening for clients on {bound}. Existing connections stay open.");
            ActionResult { detail: warning, ..done(message) }
        }
        Err(error) => refused(RefusalCode::NotPossible, capitalize(&error.to_string())),
    })
}

fn absolute_path(text: &str) -> Result<PathBuf, ApiError> {
    let expanded = parse_path("path", text.trim(), &|name| std::env::var(name).ok());
    match expanded.map_err(|error| bad_request(&error.to_string()))? {
        path if path.as_os_str().is_empty() => Err(bad_request("path: must name a file or a folder")),
        path if !path.is_absolute() => Err(bad_request("path: must be an absolute path or start with ~/")),
        path => Ok(path),
    }
}

fn previous_database_note(file: &Path) -> String {
    format!("The previous database was saved as {}.", code(&file.display().to_string()))
}

fn database_result(result: Result<String, impl ToString>) -> ActionResult {
    match result {
        Ok(message) => done(message),
        Err(error) => {
            refused(RefusalCode::NotPossible, format!("Nothing was changed. {}", capitalize(&error.to_string())))
        }
    }
}

async fn open_data(broker: &BrokerHandle, settings: &Settings, data: DataChoice) -> Result<ActionResult, ApiError> {
    let location = match &data {
        DataChoice::File { path } => {
            let path = absolute_path(path)?;
            if path.is_dir() { DataLocation::Folder(path) } else { DataLocation::File(path) }
        }
        DataChoice::Temporary => DataLocation::temporary(),
    };
    Ok(match broker.open_data(location).await {
        Ok(()) => {
            let file = broker.data_file();
            let message = match &data {
                DataChoice::Temporary => "Opened a temporary database. Its jobs are deleted when it closes.".to_owned(),
                DataChoice::File { .. } => {
                    format!("Opened {}. Clients must reconnect.", code(&file.display().to_string()))
                }
            };
            let warning = match data {
                // The next start reopens the previous database.
                DataChoice::Temporary => None,
                DataChoice::File { .. } => settings.save(|saved| saved.data_file = Some(file)),
            };
            ActionResult { detail: warning, ..done(message) }
        }
        Err(error) => database_result(Err(error)),
    })
}

/// Deletes all queues with their jobs and keys.
async fn clear_workspace(server: &LocalServer) -> Result<ActionResult, ApiError> {
    let (broker, mut number) = (server.broker(), 0);
    server.invalidate();
    for connection in server.databases().await?.into_values() {
        let erased = connection.erase_queues().await;
        server.invalidate();
        number += erased?;
    }
    let names = |core: &onceover_broker::CoreView<'_>| {
        core.engine.queues().into_iter().map(|queue| queue.name).collect::<Vec<_>>()
    };
    let queues = read_core(broker, names).await?;
    number += queues.len() as u64;
    for queue in queues {
        let _ = execute(broker, Command::Chunked(ChunkedCommand::Obliterate { queue })).await?;
    }
    Ok(done(format!("Cleared the database: removed {}, including all jobs and keys.", plural(number, "queue"))))
}

fn set_read_only(settings: &Settings, on: bool) -> ActionResult {
    if settings.0.locked {
        let text = "Onceover was started in read-only mode. To make changes, restart it without --read-only.";
        return refused(RefusalCode::NotPossible, text.to_owned());
    }
    settings.0.read_only.store(on, Ordering::Relaxed);
    let warning = settings.save(|saved| saved.read_only = Some(on));
    let message = if on { "Read-only mode is on." } else { "Read-only mode is off." };
    ActionResult { detail: warning, ..done(message.to_owned()) }
}

#[cfg(test)]
#[path = "settings_tests.rs"]
mod settings_tests;
