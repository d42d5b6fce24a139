//! The cryptography behind the TLS of listeners and webhooks.

use std::sync::Arc;
use tokio_rustls::rustls::crypto::{CryptoProvider, ring};

#[expect(deprecated, reason = "ring has no post-quantum key exchange, but aws-lc takes ten times as long to build")]
pub(crate) fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}
