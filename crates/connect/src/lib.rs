//! Opens the place behind an address. The hosts of the window know no more of the kinds of places than this.

use onceover_backend::{Backend, Result};
use onceover_bullmq::{Address, BullMq};
use onceover_bunqueue::Bunqueue;
use onceover_client::{Client, ServerKind};
use onceover_remote_onceover::RemoteOnceover;
use std::pin::Pin;
use std::sync::Arc;

type Opening = Pin<Box<dyn Future<Output = Result<Arc<dyn Backend>>> + Send>>;

/// Opens what listens at an address, as somebody typed it. A password or token beside it counts where the address has none.
pub fn open(address: String, password: Option<String>) -> Opening {
    Box::pin(async move {
        if let Some(broker) = onceover_client::Address::parse(&address) {
            return Ok(open_broker(broker?.or_token(password)).await?.into());
        }
        let address = Address::parse(&address)?;
        let address = password.iter().fold(address, |address, password| address.or_password(password));
        let place: Arc<dyn Backend> = Arc::new(BullMq::open(address).await?);
        Ok(place)
    })
}

/// Connects to a broker, and picks the backend that matches its response to `Hello`.
pub async fn open_broker(address: onceover_client::Address) -> Result<Box<dyn Backend>> {
    let client = Client::connect(address).await?;
    Ok(match client.kind() {
        ServerKind::Onceover => Box::new(RemoteOnceover::new(client)),
        ServerKind::Bunqueue => Box::new(Bunqueue::new(client)),
    })
}
