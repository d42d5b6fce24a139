//! The places that were opened from this program, by address. Passwords are kept here and nowhere else.

use crate::api::request::OpenConnection;
use crate::api::view::{ApiError, ApiErrorCode, ConnectionOpened, ConnectionsView, ParsedAddress};
use crate::remote::connection::{Connection, locked};
use onceover_backend::{Backend, Error, Server, ServerUrl};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

/// Opens the place at an address, with a password if there is one beside it. The host of the window knows which kinds there are.
pub type Opener = fn(address: String, password: Option<String>) -> Opening;

type Opening = std::pin::Pin<Box<dyn Future<Output = Result<Arc<dyn Backend>, Error>> + Send>>;

/// Stands for a startup address that cannot be parsed and may contain a password.
const INVALID: &str = "(invalid address)";

/// All of them. Copies share them.
#[derive(Clone, Default)]
pub struct Connections(Arc<Shared>);

#[derive(Default)]
struct Shared {
    opener: Option<Opener>,
    open: Mutex<BTreeMap<String, Arc<Connection>>>,
    /// What opened a place, password included, by its address without one.
    logins: Mutex<BTreeMap<String, Login>>,
    /// Where a window is to begin.
    asked: Mutex<Option<String>>,
}

#[derive(Clone, Default)]
struct Login {
    address: String,
    password: Option<String>,
}

impl Connections {
    /// None is open. `asked`: the address that the program was started with.
    #[must_use]
    pub fn new(opener: Opener, asked: Option<String>) -> Connections {
        let shared = Shared { opener: Some(opener), ..Shared::default() };
        let places = Connections(Arc::new(shared));
        if let Some(address) = asked {
            places.begin_at(address);
        }
        places
    }

    /// The next window that asks where to begin is sent there.
    pub fn begin_at(&self, address: String) {
        // Opening this placeholder reports what is wrong with the address, without showing it.
        let shown = ServerUrl::parse(&address).map_or_else(|_| INVALID.to_owned(), |url| url.to_string());
        locked(&self.0.logins).insert(shown.clone(), Login { address, password: None });
        *locked(&self.0.asked) = Some(shown);
    }

    /// Where a window is to begin. Told once.
    pub fn view(&self, read_only: bool) -> ConnectionsView {
        let allowed = self.0.opener.is_some() && !read_only;
        ConnectionsView { asked: locked(&self.0.asked).take().filter(|_| allowed), allowed }
    }

    /// Opens a place, or goes on with it if it is open and answers.
    ///
    /// # Errors
    /// It cannot be reached, or refuses the login.
    pub async fn open(&self, asked: OpenConnection, read_only: bool) -> Result<ConnectionOpened, ApiError> {
        let OpenConnection { address, password } = asked;
        let Some(opener) = self.0.opener.filter(|_| !read_only) else {
            let message = "Cannot connect to remote servers in read-only mode.".to_owned();
            return Err(ApiError { code: ApiErrorCode::ReadOnly, message });
        };
        let startup = locked(&self.0.logins).get(INVALID).filter(|_| address == INVALID).cloned();
        let url = parse(startup.as_ref().map_or(&address, |login| &login.address))?;
        let shown = url.to_string();
        let has_none = password.is_none() && !url.has_secret();
        // The password that worked before may do.
        let login = if has_none { locked(&self.0.logins).get(&shown).cloned() } else { None };
        let is_new = login.is_none();
        let login = login.unwrap_or(Login { address, password });
        let known = locked(&self.0.open).get(&shown).cloned();
        if let Some(open) = known.filter(|open| !is_new && open.cache().trouble().is_none()) {
            open.begin_visit();
            return Ok(ConnectionOpened { address: shown, title: open.backend.title().to_owned() });
        }
        let place = opener(login.address.clone(), login.password.clone()).await?;
        let title = place.title().to_owned();
        locked(&self.0.logins).insert(shown.clone(), login);
        locked(&self.0.open).insert(shown.clone(), Arc::new(Connection::new(shown.clone(), place)));
        Ok(ConnectionOpened { address: shown, title })
    }

    /// An open place.
    ///
    /// # Errors
    /// It was not opened since the program started.
    pub fn at(&self, address: &str) -> Result<Arc<Connection>, ApiError> {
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
    let url = parse(text)?;
    let link = if let Server::Link(link) = &url.server { Some(link.to_string()) } else { None };
    Ok(ParsedAddress { address: url.to_string(), has_secret: url.has_secret(), link })
}

fn parse(text: &str) -> Result<ServerUrl, ApiError> {
    ServerUrl::parse(text).map_err(|error| onceover_backend::Error::from(error).into())
}

#[cfg(test)]
#[path = "connections_tests.rs"]
mod connections_tests;
