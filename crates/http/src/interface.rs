//! One broker's HTTP interface with its page: opened, closed, and opened again.

use crate::guard::{Guard, Right};
use crate::listener::{Service, Sockets};
use crate::outside::{Opening, Outside};
use crate::page::{self, Server};
use crate::page_token;
use crate::rest::Rest;
use crate::rest::cors::Cors;
use onceover_broker::BrokerHandle;
use onceover_inspect::{HttpHost, Inspector, Settings};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::runtime::Handle;
use tokio::sync::watch;

/// Who may do what, and where from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rules {
    pub opening: Opening,
    /// Other pages that are let in.
    pub cors: Cors,
    /// Programs may only look.
    pub read_only: bool,
}

/// Closed until it is opened, and when it is dropped.
pub struct Interface {
    service: Service,
    opening: Opening,
    guard: Arc<Guard>,
    /// Where connections are served.
    runtime: Handle,
    /// Wanted when it is opened again.
    port: u16,
    open: Mutex<Option<Open>>,
}

struct Open {
    addr: SocketAddr,
    /// Never sent on: whoever drops it closes the listener.
    _close: watch::Sender<()>,
}

impl Interface {
    /// For a broker whose app has these settings, which learn of it.
    ///
    /// # Errors
    /// The operating system gives no random bytes.
    pub fn new(
        broker: &BrokerHandle,
        (inspector, settings): (Inspector, &Settings),
        rules: Rules,
        port: u16,
        runtime: Handle,
    ) -> io::Result<Arc<Interface>> {
        let opening = rules.opening;
        let guard = Arc::new(Guard::new(page_token::of(&broker.data_file())?, opening.outside)?);
        let rest = Arc::new(Rest::new(Arc::clone(&guard), broker.clone(), rules));
        // Nobody can allow changes there.
        let only_looking = Settings::fixed(true);
        let server = Server {
            guard: Arc::clone(&guard),
            onlooker: Inspector::new(broker.clone()).with_settings(only_looking.clone()),
            inspector,
            broker: broker.clone(),
        };
        let service = Service::new(page::router(Arc::new(server), rest), broker.clone(), opening.outside);
        let interface = Arc::new(Interface { service, opening, guard, runtime, port, open: Mutex::default() });
        let host: Arc<dyn HttpHost> = Arc::clone(&interface) as _;
        settings.served_by(Arc::downgrade(&host));
        only_looking.served_by(Arc::downgrade(&host));
        Ok(interface)
    }

    /// Serves whoever connects there, and nowhere else any more.
    ///
    /// # Errors
    /// The system refuses.
    pub fn open(&self, sockets: Sockets) -> io::Result<SocketAddr> {
        let _inside = self.runtime.enter();
        let addr = sockets.addr();
        let close = sockets.serve(&self.service)?;
        *self.state() = Some(Open { addr, _close: close });
        Ok(addr)
    }

    /// The address that opens the page for others than this machine, with a secret in it; for this machine, if it is open to
    /// nobody else. None while it is closed.
    pub fn link_for_others(&self, right: Right) -> Option<String> {
        let (here, token) = (self.addr()?, self.guard.tokens().of(right));
        let certificate = self.service.broker.certificate().filter(|_| self.opening.outside == Outside::Tls);
        let Some(certificate) = certificate else { return Some(format!("http://{here}/#token={token}")) };
        let host = certificate.host.unwrap_or_else(|| match self.opening.host {
            host if host.is_unspecified() => here.ip().to_string(),
            IpAddr::V4(host) => host.to_string(),
            IpAddr::V6(host) => format!("[{host}]"),
        });
        // So that a certificate that nobody has signed is known, too.
        Some(format!("https://{host}:{}/#token={token},cert={}", here.port(), certificate.sha256))
    }

    /// Only replaced as a whole.
    fn state(&self) -> MutexGuard<'_, Option<Open>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl HttpHost for Interface {
    fn addr(&self) -> Option<SocketAddr> {
        self.state().as_ref().map(|open| open.addr)
    }

    fn page_link(&self) -> Option<String> {
        self.addr().map(|addr| format!("http://{addr}/#token={}", self.guard.tokens().change))
    }

    fn switch(&self, on: bool) -> Result<(), String> {
        if !on {
            *self.state() = None;
        } else if self.addr().is_none() {
            let opened = Sockets::bind_or_other(self.opening.host, self.port).and_then(|sockets| self.open(sockets));
            opened.map_err(|error| format!("Cannot start the HTTP API: {error}."))?;
        }
        Ok(())
    }
}
