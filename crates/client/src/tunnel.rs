//! Opens a remote Onceover's web UI in a webview. Webviews take no TLS settings, so a link that has some gets a local tunnel.

use crate::Client;
use crate::address::Address;
use crate::link::Link;
use onceover_backend::{Error, ErrorKind};
use std::net::Ipv4Addr;
use tokio::io::copy_bidirectional;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

/// The location of a remote web UI. Dropping it stops its tunnel from accepting connections.
pub struct WebUi {
    /// Includes the token.
    pub url: String,
    _tunnel: Option<Tunnel>,
}

/// The task that forwards a loopback port to the server.
struct Tunnel(JoinHandle<()>);

impl Drop for Tunnel {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl WebUi {
    /// Checks the link, and starts a tunnel if it needs one. Must be called inside a tokio runtime.
    pub async fn open(link: Link) -> Result<WebUi, Error> {
        // A webview would show a blank page instead of the error.
        Client::connect(Address::Http(link.clone())).await?;
        if !link.has_custom_tls() {
            return Ok(WebUi { url: link.web_ui_url(&link.origin()), _tunnel: None });
        }
        let bind_error = |error| Error::new(ErrorKind::Other, format!("Cannot open a local port: {error}."));
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(bind_error)?;
        let origin = format!("http://{}", listener.local_addr().map_err(bind_error)?);
        let url = link.web_ui_url(&origin);
        Ok(WebUi { url, _tunnel: Some(Tunnel(tokio::spawn(forward(listener, link)))) })
    }
}

async fn forward(listener: TcpListener, link: Link) {
    while let Ok((mut local, _)) = listener.accept().await {
        let link = link.clone();
        // Any error closes the local connection, which the web UI reports.
        tokio::spawn(async move {
            if let Ok(mut remote) = link.connect().await {
                let _ = copy_bidirectional(&mut local, &mut remote).await;
            }
        });
    }
}
