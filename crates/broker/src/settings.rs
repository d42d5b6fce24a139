//! Settings that change while the broker runs: where clients connect, who may, and which data it works on.
//!
//! Each either happens as a whole or leaves everything as it was. Nothing here is remembered: whoever changes a setting
//! keeps it for the next start.

use crate::broker::open_core;
use crate::common::access::check_tokens;
use crate::common::config::DataPlace;
use crate::common::error::{DataError, ListenError, StartError, TlsError, TokensError};
use crate::common::loopback::bind_beside;
use crate::core::message::{Message, Switch};
use crate::handle::{BrokerHandle, Data, Open, Shared, State};
use crate::net::certificate::Certificate;
use crate::net::listener::{accept, bind, try_bind};
use crate::net::tls::{NoTls, handshake};
use onceover_store::{SqliteStore, is_same};
use std::net::SocketAddr;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::sync::oneshot;

/// How long an address that is let go of may take to be free; it takes microseconds.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

impl BrokerHandle {
    /// Lets clients connect at `addr` (port 0 = any free port) and returns the address really bound. May be called again
    /// for another address: clients that are connected stay, new ones find the new address only.
    ///
    /// # Errors
    /// The address cannot be had, or other machines could reach it and there is no token; an address that was open before
    /// stays open.
    pub fn listen(&self, addr: SocketAddr) -> Result<SocketAddr, ListenError> {
        let mut state = self.0.state();
        if state.ended.is_some() {
            return Err(ListenError::Ended { addr });
        }
        if let Some(open) = state.open.as_ref().filter(|open| open.addr == addr) {
            return Ok(open.addr);
        }
        let mut opened = self.0.open(addr);
        if matches!(opened, Err(ListenError::InUse { .. })) && state.has_port(addr.port()) {
            opened = self.0.open_instead(&mut state, addr);
        }
        state.wanted = addr;
        state.error = opened.as_ref().err().cloned();
        let open = opened?;
        let bound = open.addr;
        state.open = Some(open);
        Ok(bound)
    }

    /// The tokens of which clients must know one; none = everybody may connect. They are secrets: show them to nobody who
    /// could not change them.
    #[must_use]
    pub fn auth_tokens(&self) -> Vec<String> {
        self.0.listener.rules.access.tokens()
    }

    /// Whether whoever shows this token may ask what clients may. Without tokens everybody may.
    #[must_use]
    pub fn lets_in(&self, token: Option<&str>) -> bool {
        self.0.listener.rules.access.lets_in(token)
    }

    /// From now on these tokens and no others. Clients that came in by a token that is not among them are closed at once,
    /// and with the first token those that came in without one.
    ///
    /// # Errors
    /// A token that cannot be used, or the last one would go while other machines can connect.
    pub fn set_auth_tokens(&self, tokens: &[String]) -> Result<(), TokensError> {
        check_tokens(tokens)?;
        // Held until the end, so that no address is opened meanwhile.
        let state = self.0.state();
        match &state.open {
            Some(open) if tokens.is_empty() && !open.addr.ip().is_loopback() => {
                return Err(TokensError::StillOpen { addr: open.addr });
            }
            Some(_) | None => {}
        }
        self.0.listener.rules.access.replace(tokens);
        // When the core has ended, no clients are left.
        let _ = self.0.inbox.send(Message::AccessChanged(Arc::clone(&self.0.listener.rules.access)));
        Ok(())
    }

    /// Whether clients must speak TLS. That does not change while the broker runs.
    #[must_use]
    pub fn uses_tls(&self) -> bool {
        self.0.listener.rules.tls.is_some()
    }

    /// The certificate, for a link that leads here; none without TLS.
    #[must_use]
    pub fn certificate(&self) -> Option<Certificate> {
        self.0.listener.rules.tls.as_ref()?.certificate()
    }

    /// Makes the TLS handshake with somebody who has connected to another port, such as that for HTTP. None when there is no
    /// certificate, or when the handshake fails.
    pub async fn speak_tls(&self, socket: TcpStream) -> Option<impl AsyncRead + AsyncWrite + Unpin + Send + use<>> {
        let acceptor = self.0.listener.rules.tls.as_ref()?.acceptor().await;
        match handshake(&acceptor, socket).await {
            Ok(stream) => Some(stream),
            Err(NoTls { problem, .. }) => {
                tracing::debug!("TLS connection failed: {}", problem.map(|problem| problem.text).unwrap_or_default());
                None
            }
        }
    }

    /// Reads the certificate and its key again, for the connections to come, and says in the log what came of it. They are looked
    /// at now and then without that, too.
    ///
    /// # Errors
    /// They cannot be used: new connections get the old ones.
    pub fn renew_certificate(&self) -> Result<(), TlsError> {
        self.0.listener.rules.tls.as_ref().map_or(Ok(()), |tls| tls.read_again())
    }

    /// Where the data is, as it was requested.
    #[must_use]
    pub fn data_place(&self) -> DataPlace {
        self.0.state().data.place.clone()
    }

    /// Opens other data and goes on with it. The clients' connections are closed as by a restart, after what they had sent
    /// was answered from the data before; the log of adds begins anew, its numbers go on.
    ///
    /// # Errors
    /// The other data cannot be used: the broker goes on with what it has.
    pub async fn open_data(&self, place: DataPlace) -> Result<(), DataError> {
        self.expect_file()?;
        let _alone = self.0.switching.lock().await;
        let before = self.0.state().data.clone();
        if is_same(&before.file, &place.file()) {
            self.0.state().data.place = place;
            return Ok(());
        }
        let (path, engine, time) = (place.file(), self.0.engine.clone(), self.0.time);
        let open = move || {
            let store = SqliteStore::open(&path)?;
            let file = store.file().to_owned();
            Ok::<_, StartError>((open_core(Box::new(store), engine, time)?, file))
        };
        // The runtime ends only with the broker.
        let opened = self.0.runtime.spawn_blocking(open).await.map_err(|_| self.down())?;
        let (core, file) = opened.inspect_err(|_| place.let_go())?;
        let (answer, answered) = oneshot::channel();
        let announce = self.data_replacer();
        let next = Box::new(|| {
            announce();
            Ok(core)
        });
        let switch = Message::Switch(Box::new(Switch { next, answer }));
        self.0.inbox.send(switch).map_err(|_| self.down())?;
        answered.await.map_err(|_| self.down())?;
        self.0.state().data = Data { place, file };
        self.renew_data_id();
        before.place.let_go();
        Ok(())
    }
}

impl State {
    fn has_port(&self, port: u16) -> bool {
        self.open.as_ref().is_some_and(|open| open.addr.port() == port)
    }
}

impl Open {
    /// Lets go of the address, and returns it once it is free.
    pub(crate) fn close(self) -> SocketAddr {
        let Open { addr, close, closed } = self;
        drop(close);
        // Nothing is ever sent: its end is what is waited for.
        let _ = closed.recv_timeout(CLOSE_TIMEOUT);
        addr
    }
}

impl Shared {
    fn open(&self, addr: SocketAddr) -> Result<Open, ListenError> {
        if !addr.ip().is_loopback() && self.listener.rules.access.is_open() {
            return Err(ListenError::NeedsToken { addr });
        }
        let _inside = self.runtime.enter();
        let socket = bind(addr)?;
        let bound = socket.local_addr().map_err(|error| ListenError::System { addr, cause: error.to_string() })?;
        let (open, closed) = mpsc::channel();
        let sockets = [Some(socket), bind_beside(bound, try_bind)];
        let accepting = sockets.into_iter().flatten().map(|socket| {
            let (close, closing) = oneshot::channel();
            let (listener, open) = (Arc::clone(&self.listener), open.clone());
            self.runtime.spawn(async move {
                accept(socket, listener, closing).await;
                drop(open);
            });
            close
        });
        Ok(Open { addr: bound, close: accepting.collect(), closed })
    }

    /// Opens an address whose port is in the way because we have it ourselves, such as all addresses instead of loopback.
    fn open_instead(&self, state: &mut State, addr: SocketAddr) -> Result<Open, ListenError> {
        let before = state.open.take().map(Open::close);
        self.open(addr).inspect_err(|_| {
            // It was ours a moment ago; should another program have been quicker, the status tells.
            state.open = before.and_then(|before| self.open(before).ok());
        })
    }
}
