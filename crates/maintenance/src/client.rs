//! The caller's side: finds a running broker, and sends it a command.

use crate::command::{Maintenance, Report, Step};
use crate::control_file::Credentials;
use crate::error::Error;
use crate::protocol::{
    Confirmation, Connection, HANDSHAKE_TIMEOUT, Hello, Location, Response, Welcome, address_socket,
};
use crate::socket;
use onceover_broker::common::secret::same_secret;
use onceover_broker::{DataLocation, Progress};
use onceover_terminal as terminal;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Time between connection attempts, and between checks for a cancellation.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// An authenticated connection to the broker that has a database open.
pub(crate) struct Client {
    connection: Connection,
    database: PathBuf,
    /// Where that broker listens for clients, if it does.
    pub(crate) address: Option<SocketAddr>,
}

impl Client {
    /// Connects to the broker that has `database` open, waiting for one that is still starting. Returns `None` if no process
    /// has the database open.
    pub(crate) async fn connect(database: &Path) -> Result<Option<Client>, Error> {
        let attempts = async {
            loop {
                // The socket comes first: a broker releases the database's lock for a moment during a restore or reset.
                match Client::handshake(database).await {
                    Ok(client) => return Some(client),
                    Err(_) if !onceover_store::is_in_use(database) => return None,
                    Err(_) => sleep(POLL_INTERVAL).await,
                }
            }
        };
        match timeout(HANDSHAKE_TIMEOUT, attempts).await {
            Ok(client) => Ok(client),
            Err(_) if !onceover_store::is_in_use(database) => Ok(None),
            Err(_) => Err(Error::Unresponsive(format!("that uses {}", database.display()))),
        }
    }

    async fn handshake(database: &Path) -> io::Result<Client> {
        let credentials = Credentials::read(database)?;
        let mut connection = Connection::new(socket::connect(&credentials.socket).await?);
        let hello = Hello { secret: credentials.client_secret, database: database.to_string_lossy().into_owned() };
        connection.send(&hello).await?;
        let welcome: Welcome = connection.receive().await?;
        if !same_secret(credentials.server_secret.as_bytes(), welcome.secret.as_bytes()) {
            return Err(io::ErrorKind::PermissionDenied.into());
        }
        Ok(Client { connection, database: database.to_owned(), address: welcome.address })
    }

    /// Sends the command, and waits for its report or its preview.
    pub(crate) async fn run(mut self, command: &Maintenance, progress: &Progress) -> Step<(String, Client)> {
        match self.connection.send(command).await {
            Ok(()) => self.wait(command, progress, None).await,
            Err(error) => Step::Ended(Err(Error::System(error)).into()),
        }
    }

    /// Has the broker apply the plan that it has previewed on this connection.
    pub(crate) async fn confirm(mut self, command: &Maintenance, progress: &Progress) -> Step<(String, Client)> {
        // If this fails, the connection is closed, which the next read reports.
        let _ = self.connection.send(&Confirmation::Confirm).await;
        self.wait(command, progress, Some(Error::Outdated("the broker was stopped"))).await
    }

    /// Copies the broker's progress into `progress`, and passes a cancellation on. `if_not_started` is the error for a connection
    /// that closes before the broker has begun.
    async fn wait(
        mut self,
        command: &Maintenance,
        progress: &Progress,
        mut if_not_started: Option<Error>,
    ) -> Step<(String, Client)> {
        let (mut cancel_sent, mut record) = (false, None);
        let result = loop {
            if progress.is_canceled() && !std::mem::replace(&mut cancel_sent, true) {
                // If this fails, the connection is closed, which the next read reports.
                let _ = self.connection.send(&"cancel").await;
            }
            let Ok(response) = timeout(POLL_INTERVAL, self.connection.receive()).await else { continue };
            match response {
                Ok(Response::Waiting) => terminal::progress("Waiting for another maintenance command to finish"),
                Ok(Response::Started) => {
                    if_not_started = None;
                    terminal::progress("");
                }
                Ok(Response::Progress { done, total }) => {
                    progress.set_total(total);
                    progress.advance(done.saturating_sub(progress.counts().map_or(0, |(known, _)| known)));
                }
                Ok(Response::Preview(preview)) => return Step::NeedsConfirmation(Box::new((preview, self))),
                Ok(Response::Record(sent)) => record = Some(sent),
                Ok(Response::Done(report)) => break Ok(report),
                Ok(Response::Failed(message)) => break Err(Error::Failed(message)),
                Err(_) => {
                    let unknown = Error::Disconnected { file: self.database, advice: command.advice_if_unknown() };
                    break Err(if_not_started.unwrap_or(unknown));
                }
            }
        };
        Step::Ended(Report { result, record })
    }
}

/// Returns the database that is announced for exactly `address`, or `None` if this machine has no such broker.
pub(crate) async fn announced_database(address: SocketAddr) -> Result<Option<PathBuf>, Error> {
    let Ok(stream) = socket::connect(&address_socket(address)).await else { return Ok(None) };
    let Ok(Ok(Location { database })) = timeout(HANDSHAKE_TIMEOUT, Connection::new(stream).receive()).await else {
        return Err(Error::Unresponsive(format!("on {address}")));
    };
    if database == DataLocation::Memory.file() { Err(Error::Ephemeral) } else { Ok(Some(database)) }
}

/// Returns the database of the broker that listens on exactly `address`, or `None` if this machine has no such broker.
pub(crate) async fn find_database(address: SocketAddr) -> Result<Option<PathBuf>, Error> {
    let Some(database) = announced_database(address).await? else { return Ok(None) };
    // Any local process can bind that socket, so only the broker that has the database open is believed.
    match Client::connect(&database).await? {
        Some(client) => Ok((client.address == Some(address)).then_some(database)),
        None => Err(Error::Failed(format!(
            "cannot access {}, the database of the broker on {address}. Run the command as the user that runs the broker.",
            database.display()
        ))),
    }
}
