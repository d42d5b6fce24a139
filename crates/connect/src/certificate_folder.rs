//! Limits the files that an address may name if it comes from a visitor, who may have no account on this machine.

use crate::ServerUrl;
use onceover_backend::{Error, ErrorKind, Result};
use onceover_tls::{TlsOption, read_certificates};
use std::path::Path;

impl ServerUrl {
    /// Checks that the client certificate and key are inside `folder`, because a visitor could otherwise use any identity on this
    /// machine, and have its certificate sent anywhere. A CA certificate never leaves the process, so it may be elsewhere.
    ///
    /// # Errors
    /// The message is the same whether or not a file exists.
    pub fn check_files(&self, folder: &Path) -> Result<()> {
        let Some(tls) = &self.tls else { return Ok(()) };
        let is_inside = |path: &Path| {
            folder.canonicalize().is_ok_and(|folder| path.canonicalize().is_ok_and(|path| path.starts_with(folder)))
        };
        let refuse = |message| Err(Error::new(ErrorKind::InvalidInput, message));
        if !tls.cert.iter().chain(&tls.key).all(|path| is_inside(path)) {
            return refuse(format!(
                "The web UI can use client certificates only from {}. Copy the certificate and its key there, and enter their \
                 full paths.",
                folder.display()
            ));
        }
        if tls
            .cacert
            .as_ref()
            .is_some_and(|path| !path.is_file() || read_certificates(path, TlsOption::CaCert).is_err())
        {
            return refuse("cacert must be a readable certificate file on the machine that runs onceoverd.".to_owned());
        }
        Ok(())
    }
}
