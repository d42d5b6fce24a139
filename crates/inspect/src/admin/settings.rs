//! Settings that the app shows and changes: where clients connect, who may, which data is open, and whether the app is
//! read-only. They change while the broker runs; what only a start can change says so.
//!
//! What is changed is handed to the host to be kept for the next start. A host that keeps nothing says so by giving no
//! keeper.

use crate::admin::http::{self, HttpHost};
use crate::api::view::{
    ActionResult, ApiError, ApiErrorCode, DataChoice, DataKind, DedupWindow, RefusalCode, SettingChange, SettingsView,
};
use crate::query::core_access::{Outcome, act, done, read_core, refused};
use crate::text::words::{code, plural};
use onceover_broker::Progress;
use onceover_broker::common::config::parse_path;
use onceover_broker::{BrokerHandle, BrokerStatus, DataError, DataPlace};
use onceover_engine::api::command::{ChunkedCommand, Command};
use onceover_migrate::{Import, Move};
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, Weak};

/// What was changed in the app, for the next start. An absent member was never changed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Kept {
    /// Address for clients.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub host: Option<IpAddr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// A client must send one of them; if the list is empty, they need none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub auth_tokens: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_file: Option<PathBuf>,
    /// Whether the HTTP interface is open.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http: Option<bool>,
    /// When a key with TTL ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dedup_window: Option<DedupWindow>,
    /// Whether the app is read-only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub read_only: Option<bool>,
}

/// Keeps settings for the next start, or says why that failed.
pub type Keeper = Arc<dyn Fn(&Kept) -> Result<(), String> + Send + Sync>;

/// Settings as one host has them: the app for its window, or `onceoverd` for its page. Clones share them.
#[derive(Clone, Default)]
pub struct Settings(Arc<Inner>);

#[derive(Default)]
struct Inner {
    read_only: AtomicBool,
    /// The host was started read-only, and no window can switch that off.
    locked: bool,
    /// Settings that the start itself gave, by flag or environment: they win over what is kept.
    pinned: Vec<String>,
    kept: Mutex<Kept>,
    keeper: Option<Keeper>,
    /// Weak, because it answers through an inspector with these settings.
    http: OnceLock<Weak<dyn HttpHost>>,
}

impl Settings {
    /// For a host that keeps nothing. `locked`: it is read-only, and no window can switch that off.
    #[must_use]
    pub fn fixed(locked: bool) -> Settings {
        Settings(Arc::new(Inner { read_only: AtomicBool::new(locked), locked, ..Inner::default() }))
    }

    /// For a host that keeps changes. `pinned` names what this start was given by flag or environment.
    #[must_use]
    pub fn keeping(kept: Kept, pinned: Vec<String>, keeper: Keeper) -> Settings {
        let read_only = AtomicBool::new(kept.read_only.unwrap_or(false));
        let inner = Inner {
            read_only,
            locked: false,
            pinned,
            kept: Mutex::new(kept),
            keeper: Some(keeper),
            http: OnceLock::new(),
        };
        Settings(Arc::new(inner))
    }

    /// Sets who serves the HTTP interface. Only the first call counts.
    pub fn served_by(&self, http: Weak<dyn HttpHost>) {
        let _ = self.0.http.set(http);
    }

    pub(crate) fn http_host(&self) -> Option<Arc<dyn HttpHost>> {
        self.0.http.get()?.upgrade()
    }

    /// Where the HTTP interface is open.
    pub(crate) fn http_url(&self) -> Option<String> {
        self.http_host()?.addr().map(|addr| format!("http://{addr}"))
    }

    /// Whether changes are kept for the next start.
    pub(crate) fn keeps(&self) -> bool {
        self.0.keeper.is_some()
    }

    /// Whether actions are refused.
    #[must_use]
    pub fn read_only(&self) -> bool {
        self.0.read_only.load(Ordering::Relaxed)
    }

    /// What would be kept now.
    #[must_use]
    pub fn kept(&self) -> Kept {
        self.locked().clone()
    }

    /// Keeps a change for the next start. Returns a text only if that failed.
    pub(crate) fn keep(&self, change: impl FnOnce(&mut Kept)) -> Option<String> {
        let keeper = self.0.keeper.as_ref()?;
        let mut kept = self.locked();
        change(&mut kept);
        keeper(&kept).err().map(|why| format!("The setting could not be saved and will be lost on restart: {why}"))
    }

    /// Each member is replaced as a whole, so a panic elsewhere cannot leave one half changed.
    fn locked(&self) -> MutexGuard<'_, Kept> {
        self.0.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// All settings as they are.
pub async fn view(broker: &BrokerHandle, settings: &Settings) -> Result<SettingsView, ApiError> {
    let in_core = |core: &onceover_broker::CoreView<'_>| {
        let window = crate::admin::overview::dedup_window(core.engine.config().dedup_window);
        (core.revision, core.now.0, core.store_bytes, window)
    };
    let (revision, now, data_bytes, dedup_window) = read_core(broker, in_core).await?;
    let addr = address(broker);
    let kept = settings.kept();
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
        data: match broker.data_place() {
            DataPlace::Folder(_) => DataKind::Folder,
            DataPlace::File(_) => DataKind::File,
            DataPlace::Temporary(_) => DataKind::Temporary,
        },
        data_file: broker.data_file().display().to_string(),
        data_bytes,
        dedup_window,
        dedup_window_next: kept.dedup_window.unwrap_or(dedup_window),
        read_only: settings.read_only(),
        read_only_locked: settings.0.locked,
        http_url: settings.http_url(),
        page_link: settings.http_host().filter(|_| settings.keeps()).and_then(|host| host.page_link()),
        kept: settings.keeps(),
        pinned: settings.0.pinned.clone(),
    })
}

/// The address that is or should be open.
fn address(broker: &BrokerHandle) -> Option<SocketAddr> {
    match broker.status() {
        BrokerStatus::Listening { addr } | BrokerStatus::NotListening { wanted: addr, .. } => Some(addr),
        BrokerStatus::Failed { .. } | BrokerStatus::Stopped => None,
    }
}

/// Changes one setting.
///
/// # Errors
/// The value makes no sense; the text begins with its field.
pub async fn change(broker: &BrokerHandle, settings: &Settings, change: SettingChange) -> Outcome {
    let result = match change {
        SettingChange::Address { host, port } => set_address(broker, settings, &host, port)?,
        SettingChange::Tokens { tokens } => match broker.set_auth_tokens(&tokens) {
            Ok(()) => {
                let message = match tokens.len() as u64 {
                    0 => "Clients no longer need a token.".to_owned(),
                    1 => "Clients now need the token. Clients without it were disconnected.".to_owned(),
                    number => {
                        format!(
                            "Clients now need one of {}. Clients without one were disconnected.",
                            plural(number, "token")
                        )
                    }
                };
                ActionResult { detail: settings.keep(|kept| kept.auth_tokens = Some(tokens)), ..done(message) }
            }
            Err(error) => refused(RefusalCode::NotPossible, sentence(&error.to_string())),
        },
        SettingChange::Data { data } => open_data(broker, settings, data).await?,
        SettingChange::Empty => empty(broker).await?,
        SettingChange::BackUp { path } => {
            let target = whole_path(&path)?;
            let written = format!("Saved the backup to {}.", code(&target.display().to_string()));
            exchanged(broker.back_up(target).await.map(|()| written))
        }
        SettingChange::Restore { path } => {
            let restored = broker.restore(whole_path(&path)?, Progress::default()).await;
            exchanged(restored.map(|kept| format!("Restored the backup. {}", kept_in(&kept))))
        }
        SettingChange::StartAfresh => exchanged(
            broker.reset(Progress::default()).await.map(|kept| format!("Reset the database. {}", kept_in(&kept))),
        ),
        SettingChange::Import { path } => {
            let import = Import { file: whole_path(&path)?, rename_queues: Vec::new() };
            match onceover_migrate::import(broker, import, Progress::default()).await {
                Ok(report) => done(report.to_string()),
                Err(error) => refused(RefusalCode::NotPossible, sentence(&error.to_string())),
            }
        }
        SettingChange::MoveOut { address, queue, preview } => {
            let request = Move { address, token: None, queue, dry_run: preview };
            let moved = onceover_migrate::move_out(broker, request, Progress::default()).await;
            moved.map_or_else(|error| refused(RefusalCode::NotPossible, sentence(&error.to_string())), done)
        }
        SettingChange::Http { on } => http::switch(settings, on),
        SettingChange::ReadOnly { on } => set_read_only(settings, on),
        SettingChange::DedupWindow { window } => {
            if !settings.keeps() {
                let text = "This setting can be changed only at startup. Use --dedup-window.";
                refused(RefusalCode::NotPossible, text.to_owned())
            } else {
                let failed = settings.keep(|kept| kept.dedup_window = Some(window));
                ActionResult { detail: failed, ..done("Saved. The change takes effect after a restart.".to_owned()) }
            }
        }
    };
    broker.changed_outside();
    read_core(broker, |_| result).await
}

fn bad(message: &str) -> ApiError {
    ApiError { code: ApiErrorCode::BadRequest, message: message.to_owned() }
}

/// Makes a sentence of an error of the broker, which begins in lower case for the log.
fn sentence(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}

fn set_address(broker: &BrokerHandle, settings: &Settings, host: &str, port: u16) -> Result<ActionResult, ApiError> {
    let ip: IpAddr = match host.trim() {
        "localhost" => IpAddr::from([127, 0, 0, 1]),
        other => other.parse().map_err(|_| bad("host: must be an IP address or localhost"))?,
    };
    if port == 0 {
        return Err(bad("port: must be between 1 and 65535"));
    }
    Ok(match broker.listen(SocketAddr::new(ip, port)) {
        Ok(bound) => {
            let failed = settings.keep(|kept| (kept.host, kept.port) = (Some(ip), Some(port)));
            let message = format!("Listening for clients on {bound}. Existing connections stay open.");
            ActionResult { detail: failed, ..done(message) }
        }
        Err(error) => refused(RefusalCode::NotPossible, sentence(&error.to_string())),
    })
}

fn whole_path(text: &str) -> Result<PathBuf, ApiError> {
    let expanded = parse_path("path", text.trim(), &|name| std::env::var(name).ok());
    match expanded.map_err(|error| bad(&error.to_string()))? {
        path if path.as_os_str().is_empty() => Err(bad("path: must name a file or a folder")),
        path if !path.is_absolute() => Err(bad("path: must be an absolute path or start with ~/")),
        path => Ok(path),
    }
}

fn kept_in(file: &Path) -> String {
    format!("The previous database was saved as {}.", code(&file.display().to_string()))
}

fn exchanged(result: Result<String, DataError>) -> ActionResult {
    match result {
        Ok(message) => done(message),
        Err(error) => {
            refused(RefusalCode::NotPossible, format!("Nothing was changed. {}", sentence(&error.to_string())))
        }
    }
}

async fn open_data(broker: &BrokerHandle, settings: &Settings, data: DataChoice) -> Result<ActionResult, ApiError> {
    let place = match &data {
        DataChoice::File { path } => {
            let path = whole_path(path)?;
            if path.is_dir() { DataPlace::Folder(path) } else { DataPlace::File(path) }
        }
        DataChoice::Temporary => DataPlace::temporary(),
    };
    Ok(match broker.open_data(place).await {
        Ok(()) => {
            let file = broker.data_file();
            let message = match &data {
                DataChoice::Temporary => "Opened a temporary database. Its jobs are deleted when it closes.".to_owned(),
                DataChoice::File { .. } => {
                    format!("Opened {}. Clients must reconnect.", code(&file.display().to_string()))
                }
            };
            let failed = match data {
                // The next start goes back to what was open before.
                DataChoice::Temporary => None,
                DataChoice::File { .. } => settings.keep(|kept| kept.data_file = Some(file)),
            };
            ActionResult { detail: failed, ..done(message) }
        }
        Err(error) => exchanged(Err(error)),
    })
}

/// Removes every queue with everything in it.
async fn empty(broker: &BrokerHandle) -> Result<ActionResult, ApiError> {
    let names = |core: &onceover_broker::CoreView<'_>| {
        core.engine.queues().into_iter().map(|queue| queue.name).collect::<Vec<_>>()
    };
    let queues = read_core(broker, names).await?;
    let number = queues.len() as u64;
    for queue in queues {
        act(broker, Command::Chunked(ChunkedCommand::Obliterate { queue })).await?;
    }
    Ok(done(format!("Cleared the database: removed {}, including all jobs and keys.", plural(number, "queue"))))
}

fn set_read_only(settings: &Settings, on: bool) -> ActionResult {
    if settings.0.locked {
        let text = "Onceover was started in read-only mode. To make changes, restart it without --read-only.";
        return refused(RefusalCode::NotPossible, text.to_owned());
    }
    settings.0.read_only.store(on, Ordering::Relaxed);
    let failed = settings.keep(|kept| kept.read_only = Some(on));
    let message = if on { "Read-only mode is on." } else { "Read-only mode is off." };
    ActionResult { detail: failed, ..done(message.to_owned()) }
}

#[cfg(test)]
#[path = "settings_tests.rs"]
mod settings_tests;
