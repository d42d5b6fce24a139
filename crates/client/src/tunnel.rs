//! The page of a distant Onceover for a browser view, which knows no certificate but those that the system trusts.

use crate::Client;
use crate::address::Address;
use crate::link::{Link, Stream};
use onceover_backend::{Error, ErrorKind};
use std::net::Ipv4Addr;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;

/// Where the page is.
pub struct WebUi {
    /// With the token.
    pub url: String,
    /// The way there, if it needs one of its own. It ends when this is dropped.
    _tunnel: Option<Tunnel>,
}

/// A port of this machine that leads to the distant one.
struct Tunnel(JoinHandle<()>);

impl Drop for Tunnel {
    fn drop(&mut self) {
        self.0.abort();
    }
}

impl WebUi {
    /// Finds the page that a link leads to. Must be called inside a tokio runtime.
    ///
    /// # Errors
    /// Nobody answers there, or the token is wrong.
    pub async fn open(link: Link) -> Result<WebUi, Error> {
        // A view would show an empty page instead of the reason.
        Client::connect(Address::Http(link.clone())).await?;
        if !link.names_certificate() {
            return Ok(WebUi { url: link.page_at(&link.endpoint()), _tunnel: None });
        }
        let refused = |error| Error::new(ErrorKind::Other, format!("Cannot open a local port: {error}."));
        let socket = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(refused)?;
        let place = format!("http://{}", socket.local_addr().map_err(refused)?);
        let url = link.page_at(&place);
        Ok(WebUi { url, _tunnel: Some(Tunnel(tokio::spawn(lead(socket, link)))) })
    }
}

async fn lead(socket: TcpListener, link: Link) {
    while let Ok((near, _)) = socket.accept().await {
        let link = link.clone();
        tokio::spawn(async move {
            // When the distant end is gone the page says so, as it does at home.
            if let Ok(far) = link.connect().await {
                join(near, far).await;
            }
        });
    }
}

async fn join(mut near: TcpStream, mut far: Box<dyn Stream>) {
    // An error is the end of one of both.
    let _ = copy_bidirectional(&mut near, &mut far).await;
}
