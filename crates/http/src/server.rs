//! The HTTP server of one broker, which can be started and stopped at runtime.

use crate::assets;
use crate::guard::{Access, Guard};
use crate::listener::{Service, Sockets};
use crate::rest::Rest;
use crate::tokens;
use crate::web_ui::{self, WebUi};
use onceover_activity::Source;
use onceover_broker::BrokerHandle;
use onceover_broker::http_config::{Cors, ListenConfig, RemoteAccess};
use onceover_inspect::{HttpHost, Inspector, Settings};
use parking_lot::{Mutex, MutexGuard};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::watch;

/// Where the server listens, and what it allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HttpConfig {
    pub listen: ListenConfig,
    /// The foreign origins that may use the HTTP API.
    pub cors: Cors,
    /// Rejects changes through the HTTP API.
    pub read_only: bool,
}

/// Serves the HTTP API and the web UI from [`Self::open`] until it is switched off or dropped.
pub struct HttpServer {
    service: Service,
    listen: ListenConfig,
    guard: Arc<Guard>,
    runtime: Handle,
    /// The preferred port when the server is switched on again.
    port: u16,
    open: Mutex<Option<Listening>>,
}

struct Listening {
    addr: SocketAddr,
    /// Dropping this closes the listener.
    _close: watch::Sender<()>,
}

impl HttpServer {
    /// Creates a server that is not listening yet, and registers it with `settings` so that the UI can switch it on and off.
    ///
    /// # Errors
    /// The system's random number generator fails.
    pub fn new(
        broker: &BrokerHandle,
        (inspector, settings): (Inspector, &Settings),
        rules: HttpConfig,
        ui_files: assets::Files,
        port: u16,
        runtime: Handle,
    ) -> io::Result<Arc<HttpServer>> {
        let listen = rules.listen;
        let tokens = if broker.is_ephemeral() { tokens::generate() } else { tokens::load(&broker.data_file()) };
        let guard = Arc::new(Guard::new(tokens?, listen.remote_access)?);
        let server = inspector.local_server().map_err(io::Error::other)?.clone();
        let rest = Arc::new(Rest::new(Arc::clone(&guard), server.clone(), rules).with_state_of(&inspector));
        // Fixed, so that the holder of a read-only link cannot turn read-only mode off.
        let read_only_settings = Settings::transient(true);
        let activity = inspector.activity().clone().with_source(Source::Web);
        let ui = WebUi {
            guard: Arc::clone(&guard),
            read_only_inspector: Inspector::new(server)
                .with_alerts_of(&inspector)
                .with_settings(read_only_settings.clone())
                .with_connections(inspector.read_only_connections())
                .with_activity(activity.clone()),
            inspector: inspector.with_activity(activity),
            broker: broker.clone(),
            files: ui_files,
        };
        let service = Service::new(web_ui::router(Arc::new(ui), rest), broker.clone(), listen.remote_access);
        let server = Arc::new(HttpServer { service, listen, guard, runtime, port, open: Mutex::default() });
        let host: Arc<dyn HttpHost> = Arc::clone(&server) as _;
        settings.set_http_host(Arc::downgrade(&host));
        read_only_settings.set_http_host(Arc::downgrade(&host));
        Ok(server)
    }

    /// Starts serving on `sockets`, and closes the previous ones.
    pub fn open(&self, sockets: Sockets) -> io::Result<SocketAddr> {
        let _context = self.runtime.enter();
        let addr = sockets.addr();
        let close = sockets.serve(&self.service)?;
        *self.state() = Some(Listening { addr, _close: close });
        Ok(addr)
    }

    /// Returns a link to the web UI that includes the token: an HTTPS link if remote access uses TLS, otherwise a loopback
    /// link. Returns `None` while the server is not listening.
    pub fn share_link(&self, access: Access) -> Option<String> {
        let (local_addr, token) = (self.addr()?, self.guard.tokens().get(access));
        let certificate = self.service.broker.certificate().filter(|_| self.listen.remote_access == RemoteAccess::Tls);
        let Some(certificate) = certificate else { return Some(format!("http://{local_addr}/#token={token}")) };
        let host = certificate.host.unwrap_or_else(|| match self.listen.host {
            host if host.is_unspecified() => local_addr.ip().to_string(),
            IpAddr::V4(host) => host.to_string(),
            IpAddr::V6(host) => format!("[{host}]"),
        });
        // The fingerprint lets clients verify a self-signed certificate.
        Some(format!("https://{host}:{}/#token={token},cert={}", local_addr.port(), certificate.sha256))
    }

    fn state(&self) -> MutexGuard<'_, Option<Listening>> {
        self.open.lock()
    }
}

impl HttpHost for HttpServer {
    fn addr(&self) -> Option<SocketAddr> {
        self.state().as_ref().map(|open| open.addr)
    }

    fn web_ui_link(&self) -> Option<String> {
        self.addr().map(|addr| format!("http://{addr}/#token={}", self.guard.tokens().read_write))
    }

    fn set_enabled(&self, on: bool) -> Result<(), String> {
        if !on {
            *self.state() = None;
        } else if self.addr().is_none() {
            let opened = Sockets::bind_or_any(self.listen.host, self.port).and_then(|sockets| self.open(sockets));
            opened.map_err(|error| format!("Cannot start the HTTP API: {error}."))?;
        }
        Ok(())
    }
}
