//! Settings that can change at runtime: the listen address, the tokens and the database.
//!
//! Each change either succeeds completely or has no effect. Nothing is persisted here: the caller saves the setting for the next start.

use crate::broker::open_core;
use crate::common::access::check_tokens;
use crate::common::config::DataLocation;
use crate::common::error::{DataError, ListenError, StartError, TlsError, TokensError};
use crate::common::loopback::bind_ipv6_loopback;
use crate::core::message::{Message, Switch};
use crate::handle::{ActiveListener, BrokerHandle, Data, Shared, State};
use crate::net::certificate::Certificate;
use crate::net::listener::{accept, bind, try_bind};
use crate::net::tls::{HandshakeError, handshake};
use onceover_store::{SqliteStore, is_same_file};
use std::net::SocketAddr;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::oneshot;

/// How long to wait for a closed address to become free. It normally takes microseconds.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

impl BrokerHandle {
    /// Listens on `addr` and returns the bound address. Port 0 selects any free port. Can be called again to change the address: existing
    /// connections stay open, and new clients must use the new address.
    ///
    /// # Errors
    /// The address cannot be bound, or it is reachable from other machines and no token is set. The previous address stays open.
    pub fn listen(&self, addr: SocketAddr) -> Result<SocketAddr, ListenError> {
        let mut state = self.0.state();
        if state.ended.is_some() {
            return Err(ListenError::Stopped { addr });
        }
        if let Some(open) = state.open.as_ref().filter(|open| open.addr == addr) {
            return Ok(open.addr);
        }
        let mut opened = self.0.open(addr);
        if matches!(opened, Err(ListenError::InUse { .. })) && state.has_port(addr.port()) {
            opened = self.0.rebind(&mut state, addr);
        }
        state.requested_addr = addr;
        state.error = opened.as_ref().err().cloned();
        let open = opened?;
        let bound = open.addr;
        state.open = Some(open);
        Ok(bound)
    }

    /// Returns the valid tokens. If there are none, any client may connect. Show these secrets only to users who may change them.
    #[must_use]
    pub fn auth_tokens(&self) -> Vec<String> {
        self.0.listener.config.access.tokens()
    }

    /// Returns whether `token` grants client access. Always true if no tokens are set.
    #[must_use]
    pub fn accepts_token(&self, token: Option<&str>) -> bool {
        self.0.listener.config.access.accepts_token(token)
    }

    /// Replaces the tokens, and immediately disconnects clients that authenticated with a removed one. Setting the first token disconnects
    /// the clients that connected without one.
    ///
    /// # Errors
    /// A token is invalid, or the last token would be removed while other machines can connect.
    pub fn set_auth_tokens(&self, tokens: &[String]) -> Result<(), TokensError> {
        check_tokens(tokens)?;
        // Hold the lock until the end, so that the listen address cannot change in between.
        let state = self.0.state();
        match &state.open {
            Some(open) if tokens.is_empty() && !open.addr.ip().is_loopback() => {
                return Err(TokensError::PubliclyReachable { addr: open.addr });
            }
            Some(_) | None => {}
        }
        self.0.listener.config.access.replace(tokens);
        // If the core has stopped, no clients are left.
        let _ = self.0.inbox.send(Message::AccessChanged(Arc::clone(&self.0.listener.config.access)));
        Ok(())
    }

    /// Returns whether clients must use TLS. This cannot change at runtime.
    #[must_use]
    pub fn uses_tls(&self) -> bool {
        self.0.listener.config.tls.is_some()
    }

    /// Returns the certificate details for a link to this broker, or `None` without TLS.
    #[must_use]
    pub fn certificate(&self) -> Option<Certificate> {
        self.0.listener.config.tls.as_ref()?.certificate()
    }

    /// Performs the TLS handshake for a connection on another port, such as the HTTP port. Returns `None` if there is no certificate or the
    /// handshake fails.
    pub async fn accept_tls(&self, socket: TcpStream) -> Option<impl AsyncRead + AsyncWrite + Unpin + Send + use<>> {
        let acceptor = self.0.listener.config.tls.as_ref()?.acceptor().await;
        match handshake(&acceptor, socket).await {
            Ok(stream) => Some(stream),
            Err(HandshakeError { problem, .. }) => {
                tracing::debug!("TLS connection failed: {}", problem.map(|problem| problem.text).unwrap_or_default());
                None
            }
        }
    }

    /// Reloads the certificate and key for new connections, and logs the result. The files are also checked periodically.
    ///
    /// # Errors
    /// The files are invalid. New connections keep using the previous certificate.
    pub fn renew_certificate(&self) -> Result<(), TlsError> {
        self.0.listener.config.tls.as_ref().map_or(Ok(()), |tls| tls.reload())
    }

    /// Returns the database location as it was requested.
    #[must_use]
    pub fn data_location(&self) -> DataLocation {
        self.0.state().data.location.clone()
    }

    /// Switches to another database. Answers pending requests from the previous one, then closes the clients' connections, as a restart
    /// does. The add log starts over, but its sequence numbers continue.
    ///
    /// # Errors
    /// The new database cannot be used. The broker keeps the current one.
    pub async fn open_data(&self, location: DataLocation) -> Result<(), DataError> {
        self.expect_file()?;
        let _alone = self.0.switching.lock().await;
        let before = self.0.state().data.clone();
        if is_same_file(&before.file, &location.file()) {
            self.0.state().data.location = location;
            return Ok(());
        }
        let (path, engine, time) = (location.file(), self.0.engine.clone(), self.0.time);
        let open = move || {
            let store = SqliteStore::open(&path)?;
            let file = store.file().to_owned();
            Ok::<_, StartError>((open_core(Box::new(store), engine, time)?, file))
        };
        // The runtime shuts down only with the broker.
        let opened = self.0.runtime.spawn_blocking(open).await.map_err(|_| self.down())?;
        let (core, file) = opened.inspect_err(|_| location.remove_if_temporary())?;
        let (respond_to, responded) = oneshot::channel();
        let announce = self.data_replacer();
        let next = Box::new(|| {
            announce();
            Ok(core)
        });
        let switch = Message::Switch(Box::new(Switch { next, respond_to }));
        self.0.inbox.send(switch).map_err(|_| self.down())?;
        responded.await.map_err(|_| self.down())?;
        self.0.state().data = Data { location, file };
        self.renew_data_id();
        before.location.remove_if_temporary();
        Ok(())
    }
}

impl State {
    fn has_port(&self, port: u16) -> bool {
        self.open.as_ref().is_some_and(|open| open.addr.port() == port)
    }
}

impl ActiveListener {
    /// Closes the listeners, waits until the address is free, and returns it.
    pub(crate) fn close(self) -> SocketAddr {
        let ActiveListener { addr, close, closed } = self;
        drop(close);
        // Nothing is ever sent. This waits for the senders to be dropped.
        let _ = closed.recv_timeout(CLOSE_TIMEOUT);
        addr
    }
}

impl Shared {
    fn open(&self, addr: SocketAddr) -> Result<ActiveListener, ListenError> {
        if !addr.ip().is_loopback() && self.listener.config.access.is_open() {
            return Err(ListenError::NeedsToken { addr });
        }
        let _inside = self.runtime.enter();
        let socket = bind(addr)?;
        let bound = socket.local_addr().map_err(|error| ListenError::System { addr, cause: error.to_string() })?;
        let (open, closed) = mpsc::channel();
        let sockets = [Some(socket), bind_ipv6_loopback(bound, try_bind)];
        let accepting = sockets.into_iter().flatten().map(|socket| {
            let (close, closing) = oneshot::channel();
            let (listener, open) = (Arc::clone(&self.listener), open.clone());
            self.runtime.spawn(async move {
                accept(socket, listener, closing).await;
                drop(open);
            });
            close
        });
        Ok(ActiveListener { addr: bound, close: accepting.collect(), closed })
    }

    /// Listens on an address whose port this broker already holds, for example to switch from loopback to all addresses.
    fn rebind(&self, state: &mut State, addr: SocketAddr) -> Result<ActiveListener, ListenError> {
        let before = state.open.take().map(ActiveListener::close);
        self.open(addr).inspect_err(|_| {
            // Reopen the previous address. If another program has just taken it, the status reports that.
            state.open = before.and_then(|before| self.open(before).ok());
        })
    }
}
