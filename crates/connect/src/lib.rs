//! Opens the place behind an address. The hosts of the window know no more of the kinds of places than this.

use onceover_backend::{Backend, Result};
use onceover_bullmq::{Address, BullMq};
use onceover_client::Broker;
use std::pin::Pin;
use std::sync::Arc;

type Opening = Pin<Box<dyn Future<Output = Result<Arc<dyn Backend>>> + Send>>;

/// Opens what listens at an address, as somebody typed it. A password or token beside it counts where the address has none.
pub fn open(address: String, password: Option<String>) -> Opening {
    Box::pin(async move {
        if let Some(broker) = onceover_client::Address::parse(&address) {
            let place: Arc<dyn Backend> = Arc::new(Broker::open(broker?.or_token(password)).await?);
            return Ok(place);
        }
        let address = Address::parse(&address)?;
        let address = password.iter().fold(address, |address, password| address.or_password(password));
        let place: Arc<dyn Backend> = Arc::new(BullMq::open(address).await?);
        Ok(place)
    })
}
