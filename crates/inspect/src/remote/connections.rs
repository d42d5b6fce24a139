//! The remote connections that this process has opened, by address. Passwords are stored only here, in memory.

use crate::api::request::OpenConnection;
use crate::api::view::{ApiError, ApiErrorCode, ConnectionOpened, ConnectionsView, ParsedAddress};
use crate::remote::connection::{Connection, locked};
use onceover_backend::{Backend, Error, Guarded};
use onceover_connect::{AddressError, ServerUrl};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// Connects to a server. Tests replace it.
type Opener = fn(ServerUrl) -> Opening;
type Opening = std::pin::Pin<Box<dyn Future<Output = Result<Guarded, Error>> + Send>>;

/// Placeholder for a startup address that cannot be parsed and may contain a password.
const INVALID: &str = "(invalid address)";

/// The set of open connections. Clones share it.
#[derive(Clone, Default)]
pub struct Connections(Arc<Shared>);

#[derive(Default)]
struct Shared {
    opener: Option<Opener>,
    open: Mutex<BTreeMap<String, Arc<Connection>>>,
    /// Credentials, by redacted address.
    logins: Mutex<BTreeMap<String, Result<ServerUrl, AddressError>>>,
    /// The redacted address that the UI should open first.
    startup_address: Mutex<Option<String>>,
}

impl Connections {
    /// Creates an empty set. `startup_address` is the address that the program was started with.
    #[must_use]
    pub fn new(startup_address: Option<String>) -> Connections {
        Connections::with_opener(|url| Box::pin(async move { onceover_connect::open(&url).await }), startup_address)
    }

    fn with_opener(opener: Opener, startup_address: Option<String>) -> Connections {
        let shared = Shared { opener: Some(opener), ..Shared::default() };
        let connections = Connections(Arc::new(shared));
        if let Some(address) = startup_address {
            connections.set_startup_address(&address);
        }
        connections
    }

    /// Sets the address that the UI opens when it next requests the connections view.
    pub fn set_startup_address(&self, address: &str) {
        // Opening this placeholder reports what is wrong with the address, without showing it.
        let url = ServerUrl::parse(address);
        let redacted = url.as_ref().map_or_else(|_| INVALID.to_owned(), ServerUrl::to_string);
        locked(&self.0.logins).insert(redacted.clone(), url);
        *locked(&self.0.startup_address) = Some(redacted);
    }

    /// Returns whether connections are allowed. The first call also returns the startup address.
    pub fn view(&self, read_only: bool) -> ConnectionsView {
        let allowed = self.0.opener.is_some() && !read_only;
        ConnectionsView { asked: locked(&self.0.startup_address).take().filter(|_| allowed), allowed }
    }

    /// Opens a connection, or reuses one that is open and responding.
    ///
    /// # Errors
    /// The server is unreachable or rejects the credentials.
    pub async fn open(&self, request: OpenConnection, read_only: bool) -> Result<ConnectionOpened, ApiError> {
        let OpenConnection { address, password } = request;
        let Some(opener) = self.0.opener.filter(|_| !read_only) else {
            let message = "Cannot connect to remote servers in read-only mode.".to_owned();
            return Err(ApiError { code: ApiErrorCode::ReadOnly, message });
        };
        let startup = locked(&self.0.logins).get(INVALID).filter(|_| address == INVALID).cloned();
        let url = startup.unwrap_or_else(|| ServerUrl::parse(&address)).map_err(Error::from)?;
        let redacted = url.to_string();
        let has_no_password = password.is_none() && !url.has_secret();
        // Try the password that worked before.
        let login =
            if has_no_password { locked(&self.0.logins).get(&redacted).cloned().and_then(Result::ok) } else { None };
        let is_new = login.is_none();
        let login = login.unwrap_or_else(|| url.or_password(password));
        let existing = locked(&self.0.open).get(&redacted).cloned();
        if let Some(open) = existing.filter(|open| !is_new && open.cache().outage().is_none()) {
            open.reopen();
            return Ok(ConnectionOpened { address: redacted, title: open.backend.title().to_owned() });
        }
        let backend = opener(login.clone()).await?;
        let title = backend.title().to_owned();
        locked(&self.0.logins).insert(redacted.clone(), Ok(login));
        locked(&self.0.open).insert(redacted.clone(), Arc::new(Connection::new(redacted.clone(), backend)));
        Ok(ConnectionOpened { address: redacted, title })
    }

    /// Returns an open connection.
    ///
    /// # Errors
    /// This process has not opened the address.
    pub fn get(&self, address: &str) -> Result<Arc<Connection>, ApiError> {
        locked(&self.0.open).get(address).cloned().ok_or_else(|| ApiError {
            code: ApiErrorCode::NotOpen,
            message: format!("No connection to {address} has been opened since Onceover started."),
        })
    }
}

/// Parses an address for the connection form, without connecting.
///
/// # Errors
/// The text is not a valid address.
pub fn parse_address(text: &str) -> Result<ParsedAddress, ApiError> {
    let url = ServerUrl::parse(text).map_err(Error::from)?;
    Ok(ParsedAddress { address: url.to_string(), has_secret: url.has_secret(), link: url.link().map(str::to_owned) })
}

#[cfg(test)]
#[path = "connections_tests.rs"]
mod connections_tests;
