//! The remote connections that this process has opened, by window and address. Passwords are kept here, in memory, and only
//! on request in the system keychain.
//!
//! A browser tab identifies itself with a random window ID. Its passwords and write access are its own, and both end when it stops
//! sending requests. Requests without an ID, which come from the desktop app's window or a script, count as one window that never
//! expires.

use crate::connection::Connection;
use crate::saved::fields::to_fields;
use crate::saved::keychain::{self, Keychain};
use crate::saved::record::Record;
use crate::saved::store::Store;
use onceover_backend::{Backend, BoxFuture, Error, Guarded, Instant, WriteAccess};
use onceover_connect::{AddressError, Field, Problem, Secrets, ServerUrl};
use onceover_views::api::request::{ConnectionRequest, OpenConnection, Request};
use onceover_views::api::view::{ApiError, ApiErrorCode, ConnectionOpened, ConnectionsView, Environment};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

/// Connects to a server. Tests replace it.
type Opener = fn(ServerUrl) -> Opening;
type Opening = BoxFuture<'static, Result<Guarded, Error>>;

/// Placeholder for a startup address that cannot be parsed and may contain a password.
const INVALID: &str = "(invalid address)";

/// A window loses its write access after this long without a request. Browsers run the timers of a hidden tab once a minute.
const WRITE_ACCESS_IDLE_MAX: Duration = Duration::from_secs(90);
/// A window's connection is closed, and its password forgotten, after this long without a request.
const CONNECTION_IDLE_MAX: Duration = Duration::from_secs(900);
const EXPIRY_INTERVAL: Duration = Duration::from_secs(30);
/// Opening one more closes the connection that has been unused the longest.
const CONNECTIONS_MAX: usize = 32;
const PRODUCTION_WRITE_MS_MAX: u64 = 15 * 60 * 1_000;

type WindowId = Option<String>;
/// Open connections, by window and redacted address.
type Entries = BTreeMap<(WindowId, String), Entry>;

/// The set of open connections, as one window sees it. Clones share the set.
#[derive(Clone, Default)]
pub struct Connections {
    shared: Arc<Shared>,
    window: WindowId,
    uses_keychain: bool,
}

#[derive(Clone)]
struct Login {
    url: ServerUrl,
    /// Whether the window supplied a password, which other windows must not use.
    is_private: bool,
}

struct Entry {
    connection: Arc<Connection>,
    login: Login,
    used_at: Instant,
}

#[derive(Default)]
struct Shared {
    opener: Option<Opener>,
    open: Mutex<Entries>,
    expiry_thread: OnceLock<()>,
    /// Set if the UI's users may be on other machines.
    certificate_folder: OnceLock<PathBuf>,
    /// The addresses that the program was started with, including their passwords, by redacted address.
    startup_logins: Mutex<BTreeMap<String, Result<ServerUrl, AddressError>>>,
    /// The redacted address that the UI should open first.
    startup_address: Mutex<Option<String>>,
    /// The server that every new tab opens on. It is the only one that can be opened in read-only mode.
    home: Option<ServerUrl>,
    store: OnceLock<Store>,
    keychain: OnceLock<Box<dyn Keychain>>,
}

impl Connections {
    /// Creates an empty set. `startup_address` is the address that the program was started with.
    #[must_use]
    pub fn new(startup_address: Option<String>) -> Connections {
        Connections::with_opener(open_server, startup_address)
    }

    fn with_opener(opener: Opener, startup_address: Option<String>) -> Connections {
        let shared = Shared { opener: Some(opener), ..Shared::default() };
        let connections = Connections { shared: Arc::new(shared), ..Connections::default() };
        if let Some(address) = startup_address {
            connections.set_startup_address(&address);
        }
        connections
    }

    /// Creates a set for a web UI that opens on this server.
    #[must_use]
    pub fn with_home(url: ServerUrl) -> Connections {
        let startup_logins = Mutex::new(BTreeMap::from([(url.to_string(), Ok(url.clone()))]));
        let shared = Shared { opener: Some(open_server), startup_logins, home: Some(url), ..Shared::default() };
        Connections { shared: Arc::new(shared), ..Connections::default() }
    }

    /// Connects to the home server, if there is one, and returns its title.
    ///
    /// # Errors
    /// The server is unreachable or rejects the credentials.
    pub fn open_home(&self) -> BoxFuture<'_, Result<Option<String>, ApiError>> {
        Box::pin(async move {
            let Some(home) = &self.shared.home else { return Ok(None) };
            let request = OpenConnection { address: home.to_string(), ..OpenConnection::default() };
            Ok(Some(self.open(request, true).await?.title))
        })
    }

    #[must_use]
    pub fn has_home(&self) -> bool {
        self.shared.home.is_some()
    }

    /// Returns this window's connection to the home server.
    ///
    /// # Errors
    /// The server does not respond, or there is none.
    pub async fn responding_home(&self) -> Result<Arc<Connection>, ApiError> {
        let address = self.shared.home.as_ref().map(ServerUrl::to_string).unwrap_or_default();
        if self.get(&address).is_err() {
            self.open_home().await?;
        }
        let connection = self.current(&address).await?;
        onceover_backend::Backend::now(&connection.backend).await?;
        Ok(connection)
    }

    /// Returns a separate set for the read-only link, with the same home server if there is one.
    #[must_use]
    pub fn for_read_only_link(&self) -> Connections {
        self.shared.home.clone().map(Connections::with_home).unwrap_or_default()
    }

    /// Returns whether this redacted address is the server of [`Connections::with_home`].
    #[must_use]
    pub fn is_home(&self, address: &str) -> bool {
        self.shared.home.as_ref().is_some_and(|home| home.to_string() == address)
    }

    /// Accepts client certificates only from this folder, unless the startup address names them.
    #[must_use]
    pub fn with_certificate_folder(self, folder: PathBuf) -> Connections {
        self.shared.certificate_folder.get_or_init(|| folder);
        self
    }

    /// Stores saved connections in this folder instead of in memory. Must be called before the first request.
    #[must_use]
    pub fn with_data_folder(self, folder: &Path) -> Connections {
        self.shared.store.get_or_init(|| Store::in_folder(folder));
        self
    }

    /// Stores passwords in this keychain on request. Only the returned value and its clones can use them.
    #[must_use]
    pub fn with_keychain(self, keychain: Box<dyn Keychain>) -> Connections {
        self.shared.keychain.get_or_init(|| keychain);
        Connections { uses_keychain: true, ..self }
    }

    /// Returns the same set for a web UI, whose users must not connect with the passwords in the keychain.
    #[must_use]
    pub fn without_keychain(&self) -> Connections {
        Connections { uses_keychain: false, ..self.clone() }
    }

    /// Checks that the UI may use the files that an address names. Any other problem with the address is left to its user.
    ///
    /// # Errors
    /// See [`ServerUrl::check_files`].
    pub fn check_files(&self, address: &str) -> Result<(), ApiError> {
        let (Some(folder), Ok(url)) = (self.shared.certificate_folder.get(), ServerUrl::parse(address)) else {
            return Ok(());
        };
        if self.shared.startup_logins.lock().contains_key(&url.to_string()) {
            return Ok(());
        }
        Ok(url.check_files(folder)?)
    }

    /// Returns the same set for the window with this ID.
    #[must_use]
    pub fn for_window(&self, id: &str) -> Connections {
        Connections { shared: Arc::clone(&self.shared), window: Some(id.to_owned()), uses_keychain: false }
    }

    /// Sets the address that the UI opens when it next requests the connections view.
    pub fn set_startup_address(&self, address: &str) {
        // Opening this placeholder reports what is wrong with the address, without showing it.
        let url = ServerUrl::parse(address);
        let redacted = url.as_ref().map_or_else(|_| INVALID.to_owned(), ServerUrl::to_string);
        self.shared.startup_logins.lock().insert(redacted.clone(), url);
        *self.shared.startup_address.lock() = Some(redacted);
    }

    /// Returns whether connections are allowed. Also returns the home server, or on the first call the startup address.
    pub fn view(&self, read_only: bool) -> ConnectionsView {
        let allowed = self.are_allowed(read_only);
        let startup = self.shared.startup_address.lock().take().filter(|_| allowed);
        ConnectionsView { asked: startup.or_else(|| self.shared.home.as_ref().map(ServerUrl::to_string)), allowed }
    }

    /// Opens a connection, or reuses one that is open and responding.
    ///
    /// # Errors
    /// The server is unreachable or rejects the credentials.
    pub fn open(&self, request: OpenConnection, read_only: bool) -> BoxFuture<'_, Result<ConnectionOpened, ApiError>> {
        Box::pin(async move {
            let OpenConnection { address, password, sentinel_password } = request;
            let entered = Secrets { password, sentinel_password };
            if self.shared.opener.is_none() || (read_only && !(self.is_home(&address) && entered.is_empty())) {
                let message = "Cannot connect to remote servers in read-only mode.".to_owned();
                return Err(ApiError::new(ApiErrorCode::ReadOnly, message));
            }
            self.check_files(&address)?;
            let invalid = self.startup_login(&address).filter(|_| address == INVALID);
            let url = invalid.unwrap_or_else(|| ServerUrl::parse(&address)).map_err(Error::from)?;
            let redacted = url.to_string();
            // If the saved connections cannot be read, the address opens like one that is not saved.
            let saved = self.saved(&redacted).ok().flatten().filter(|_| !read_only);
            let startup = self.startup_login(&redacted).and_then(Result::ok);
            let pinned = startup.iter().chain(saved.as_ref().map(Record::url)).find_map(ServerUrl::fingerprint);
            let url = url.or_fingerprint(pinned);
            let login = if !entered.is_empty() || !url.secrets().is_empty() {
                let secrets = url.secrets().or(entered);
                Login { url: url.with_secrets(secrets), is_private: true }
            } else {
                match self.find(&redacted) {
                    // A second start of the program may have supplied another password.
                    Some((_, login)) if !login.is_private && startup.as_ref().is_some_and(|url| *url != login.url) => {
                        Login { url: startup.unwrap_or(url), is_private: false }
                    }
                    Some((open, login)) if open.cache().outage().is_none() => {
                        open.reopen();
                        return Ok(opened(&open, &login.url, saved.as_ref()));
                    }
                    Some((_, login)) if !saved.as_ref().is_some_and(|saved| saved.in_keychain) => login,
                    _ => self.stored_login(url, startup, saved.as_ref()).await?,
                }
            };
            let backend =
                self.connect(login.url.clone()).await.map_err(|error| login_error(&login.url, error, &saved))?;
            Ok(self.register(login, backend, saved.as_ref()))
        })
    }

    /// Returns the login from the command line, or else from the keychain.
    async fn stored_login(
        &self,
        url: ServerUrl,
        startup: Option<ServerUrl>,
        saved: Option<&Record>,
    ) -> Result<Login, ApiError> {
        if let Some((keychain, saved)) = self.keychain().zip(saved)
            && !startup.as_ref().is_some_and(ServerUrl::has_secret)
        {
            let secrets = keychain::load(keychain, saved, &url).await.map_err(|cause| {
                ApiError::new(ApiErrorCode::Password, format!("Cannot read the stored password. {cause}"))
            })?;
            if !secrets.is_empty() {
                return Ok(Login { url: url.with_secrets(secrets), is_private: true });
            }
        }
        Ok(Login { url: startup.unwrap_or(url), is_private: false })
    }

    fn startup_login(&self, address: &str) -> Option<Result<ServerUrl, AddressError>> {
        self.shared.startup_logins.lock().get(address).cloned()
    }

    /// Connects without adding the connection to the set.
    pub(super) async fn connect(&self, url: ServerUrl) -> Result<Guarded, Error> {
        self.shared.opener.unwrap_or(open_server)(url).await
    }

    /// Makes a backend from [`Connections::connect`] this window's connection.
    pub(super) fn adopt(&self, url: ServerUrl, backend: Guarded, saved: &Record) -> ConnectionOpened {
        self.register(Login { is_private: !url.secrets().is_empty(), url }, backend, Some(saved))
    }

    fn register(&self, login: Login, backend: Guarded, saved: Option<&Record>) -> ConnectionOpened {
        let (address, mut entries) = (login.url.to_string(), self.shared.open.lock());
        let mut connection = Connection::new(address.clone(), backend);
        if let Some(previous) = entries.get(&(self.window.clone(), address.clone())) {
            connection = connection.succeeding(&previous.connection);
        }
        let opened = opened(&connection, &login.url, saved);
        self.insert(&mut entries, &address, Arc::new(connection), login);
        opened
    }

    /// Returns an open connection like [`Connections::get`]. If its address now leads to another server, first replaces it with a
    /// read-only connection to that one.
    ///
    /// # Errors
    /// This window has not opened the address, or its connection has expired.
    pub async fn current(&self, address: &str) -> Result<Arc<Connection>, ApiError> {
        let changed = self.find(address).filter(|(connection, _)| connection.backend.has_server_changed());
        // If the new server cannot be opened, the old connection reports the change, and the next request tries again.
        if let Some((_, login)) = changed
            && let Ok(backend) = self.connect(login.url.clone()).await
            && self.get(address)?.backend.has_server_changed()
        {
            self.register(login, backend, None);
        }
        self.get(address)
    }

    /// Returns the passwords with which this window, or the command line, logs in to the server at `url`.
    pub(super) fn known_secrets(&self, url: &ServerUrl) -> Secrets {
        let open = self.shared.open.lock();
        let own = open.iter().filter(|((window, _), entry)| *window == self.window && entry.login.is_private);
        let own = own.map(|(_, entry)| &entry.login.url).filter(|known| known.login_scope() == url.login_scope());
        // The window may not know the password from the command line, so that one is valid only for the exact address.
        let startup = self.startup_login(&url.to_string()).and_then(Result::ok);
        own.chain(&startup).map(ServerUrl::secrets).next().unwrap_or_default()
    }

    /// Makes an address read-only in all windows.
    pub(super) fn revoke_write_access(&self, address: &str) {
        let entries = self.shared.open.lock();
        for (_, entry) in entries.iter().filter(|((_, other), _)| other == address) {
            entry.connection.revoke_write_access();
        }
    }

    /// Closes an address in all windows, and forgets the passwords that they entered.
    pub(super) fn close(&self, address: &str) {
        self.revoke_write_access(address);
        self.shared.open.lock().retain(|(_, other), _| other != address);
    }

    /// Shortens a request for write access to the limit for production, if the address is saved as production.
    pub fn limit_write_access(&self, address: &str, request: &mut Request) {
        let Request::Connection(ConnectionRequest::AllowChanges { allowed: true, for_ms }) = request else { return };
        let environment = self.saved(address).map(|saved| saved.map(|saved| saved.environment));
        if matches!(environment, Ok(Some(Environment::Production)) | Err(_)) {
            *for_ms = Some(for_ms.map_or(PRODUCTION_WRITE_MS_MAX, |ms| ms.min(PRODUCTION_WRITE_MS_MAX)));
        }
    }

    /// Returns `false` if a saved connection to this server has turned copies off.
    pub fn saves_jobs(&self, address: &str) -> bool {
        let (Ok(url), Ok(records)) = (ServerUrl::parse(address), self.store().list()) else { return true };
        records.iter().all(|record| record.saves_jobs || !record.url().is_same_server(&url))
    }

    fn saved(&self, address: &str) -> Result<Option<Record>, ApiError> {
        Ok(self.store().list()?.into_iter().find(|record| record.address() == address))
    }

    pub(super) fn are_allowed(&self, read_only: bool) -> bool {
        self.shared.opener.is_some() && !read_only
    }

    pub(super) fn store(&self) -> &Store {
        self.shared.store.get_or_init(Store::default)
    }

    /// Returns the keychain if this window may read and store passwords.
    pub(super) fn keychain(&self) -> Option<&dyn Keychain> {
        self.keychain_for_deleting().filter(|_| self.uses_keychain)
    }

    pub(super) fn keychain_for_deleting(&self) -> Option<&dyn Keychain> {
        self.shared.keychain.get().map(Box::as_ref)
    }

    /// Returns an open connection.
    ///
    /// # Errors
    /// This window has not opened the address, or its connection has expired.
    pub fn get(&self, address: &str) -> Result<Arc<Connection>, ApiError> {
        self.find(address).map(|(connection, _)| connection).ok_or_else(|| {
            ApiError::new(ApiErrorCode::NotOpen, format!("This window has no open connection to {address}."))
        })
    }

    /// Returns this window's connection. Without one, shares a connection that another window opened without a password.
    fn find(&self, address: &str) -> Option<(Arc<Connection>, Login)> {
        let (mut entries, now) = (self.shared.open.lock(), Instant::now());
        expire(&mut entries, now);
        if let Some(own) = entries.get_mut(&(self.window.clone(), address.to_owned())) {
            own.used_at = now;
            return Some((Arc::clone(&own.connection), own.login.clone()));
        }
        let public = entries.iter().filter(|((_, other), entry)| other == address && !entry.login.is_private);
        let (_, entry) = public.max_by_key(|(_, entry)| entry.used_at)?;
        let (connection, login) = (Arc::new(entry.connection.share()), entry.login.clone());
        self.insert(&mut entries, address, Arc::clone(&connection), login.clone());
        Some((connection, login))
    }

    fn insert(&self, entries: &mut Entries, address: &str, connection: Arc<Connection>, login: Login) {
        let entry = Entry { connection, login, used_at: Instant::now() };
        let mut closed = entries.insert((self.window.clone(), address.to_owned()), entry);
        if entries.len() > CONNECTIONS_MAX {
            let oldest = entries.iter().min_by_key(|(_, entry)| entry.used_at).map(|(name, _)| name.clone());
            closed = oldest.and_then(|name| entries.remove(&name));
        }
        if let Some(closed) = closed {
            closed.connection.revoke_write_access();
        }
        if self.window.is_some() {
            self.shared.expiry_thread.get_or_init(|| self.start_expiry_thread());
        }
    }

    /// Closes abandoned connections even if no further request arrives. The thread ends when the set is dropped.
    fn start_expiry_thread(&self) {
        let shared = Arc::downgrade(&self.shared);
        // Without the thread, connections still expire with the next request.
        let _ = std::thread::Builder::new().name("connection-expiry".to_owned()).spawn(move || {
            loop {
                std::thread::sleep(EXPIRY_INTERVAL);
                let Some(shared) = shared.upgrade() else { return };
                expire(&mut shared.open.lock(), Instant::now());
            }
        });
    }
}

/// Applies the saved access mode to a connection that is read-only, and describes the connection.
fn opened(connection: &Connection, url: &ServerUrl, saved: Option<&Record>) -> ConnectionOpened {
    let may_change = saved.is_some_and(Record::opens_writable);
    if may_change {
        connection.backend.set_write_access(WriteAccess::Always);
    }
    let (title, server) = (connection.backend.title().to_owned(), to_fields(url, Some(connection.backend.system())));
    ConnectionOpened { address: url.to_string(), title, server, may_change }
}

/// Words a missing or wrong password of a saved connection for the dialog that asks for it.
fn login_error(url: &ServerUrl, error: Error, saved: &Option<Record>) -> ApiError {
    match Problem::of_login(url, &error) {
        Problem { field: Field::Password | Field::SentinelPassword, message } if saved.is_some() => {
            ApiError::new(ApiErrorCode::Password, message).with_field(error.field)
        }
        _ => error.into(),
    }
}

fn open_server(url: ServerUrl) -> Opening {
    Box::pin(async move { onceover_connect::open(&url).await })
}

/// Revokes the write access of windows that have stopped sending requests, and later closes their connections.
fn expire(entries: &mut Entries, now: Instant) {
    entries.retain(|(window, _), entry| {
        let idle = if window.is_some() { now.saturating_duration_since(entry.used_at) } else { Duration::ZERO };
        if idle >= WRITE_ACCESS_IDLE_MAX && entry.connection.backend.write_access() != WriteAccess::Denied {
            entry.connection.revoke_write_access();
        }
        idle < CONNECTION_IDLE_MAX
    });
}

#[cfg(test)]
#[path = "connections_tests.rs"]
mod connections_tests;
