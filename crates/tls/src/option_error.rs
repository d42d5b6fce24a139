//! The error for a TLS option that cannot be used.

use onceover_backend::{Error, ErrorKind};

/// A field of [`TlsOptions`](crate::TlsOptions).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsOption {
    CaCert,
    Cert,
    Key,
    Sni,
}

/// Why an option cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OptionError {
    /// The option that has to change.
    pub option: TlsOption,
    pub cause: String,
    /// The fix on the command line, with a leading space, or an empty string.
    pub(crate) flag_hint: &'static str,
}

impl From<OptionError> for Error {
    fn from(error: OptionError) -> Error {
        Error::new(ErrorKind::InvalidInput, error.cause + error.flag_hint)
    }
}
