//! Stores connection passwords in the system keychain: the Secret Service on Linux, Keychain on macOS, Credential Manager on Windows.
//!
//! Each call runs on its own thread with a time limit, because it can wait indefinitely for an unlock prompt.

use keyring_core::api::CredentialStoreApi;
use keyring_core::{Entry, Error};
use onceover_backend_view::{Keychain, KeychainFuture};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::timeout;

#[cfg(target_os = "macos")]
use apple_native_keyring_store::keychain::Store;
#[cfg(target_os = "linux")]
use dbus_secret_service_keyring_store::Store;
#[cfg(windows)]
use windows_native_keyring_store::Store;

const SERVICE: &str = "Onceover";
const CHECK_TIMEOUT: Duration = Duration::from_secs(3);
/// Leaves time to enter the keychain's own password.
const CALL_TIMEOUT: Duration = Duration::from_secs(60);
/// Calls that have timed out keep their threads until the keychain responds.
const THREADS_MAX: usize = 4;

const MISSING: &str = "No system keychain was found. Start one, such as GNOME Keyring, KWallet or KeePassXC.";
const UNRESPONSIVE: &str = "The system keychain did not respond. Check whether it is waiting to be unlocked.";
const LOCKED: &str = "The system keychain is locked. Unlock it to use stored passwords.";

pub struct SystemKeychain {
    /// An ephemeral app forgets its connections, so their passwords would stay in the keychain forever.
    is_ephemeral: bool,
    threads: Arc<Semaphore>,
}

/// Tells a running call whether its caller has stopped waiting.
type IsAbandoned<'a> = &'a dyn Fn() -> bool;

impl SystemKeychain {
    pub fn new(is_ephemeral: bool) -> SystemKeychain {
        SystemKeychain { is_ephemeral, threads: Arc::new(Semaphore::new(THREADS_MAX)) }
    }

    fn call<T: Send + 'static>(
        &self,
        time_limit: Duration,
        call: impl FnOnce(&Store, IsAbandoned<'_>) -> Result<T, Error> + Send + 'static,
    ) -> KeychainFuture<T> {
        let (is_ephemeral, permit) = (self.is_ephemeral, Arc::clone(&self.threads).try_acquire_owned());
        Box::pin(async move {
            if is_ephemeral {
                return Err("Passwords are not stored with --ephemeral.".to_owned());
            }
            let permit = permit.map_err(|_| UNRESPONSIVE)?;
            let (sender, receiver) = oneshot::channel();
            let thread = std::thread::Builder::new().name("keychain".to_owned()).spawn(move || {
                let result = open().and_then(|store| call(&store, &|| sender.is_closed()).map_err(describe));
                drop(permit);
                // The caller may have timed out.
                let _ = sender.send(result);
            });
            thread.map_err(|error| format!("Cannot start a thread for the keychain: {error}."))?;
            timeout(time_limit, receiver).await.ok().and_then(Result::ok).ok_or(UNRESPONSIVE)?
        })
    }
}

impl Keychain for SystemKeychain {
    fn check(&self) -> KeychainFuture<Option<String>> {
        self.call(CHECK_TIMEOUT, |_, _| Ok(is_locked().then(|| LOCKED.to_owned())))
    }

    fn get(&self, id: &str) -> KeychainFuture<Option<String>> {
        let id = id.to_owned();
        self.call(CALL_TIMEOUT, move |store, _| if_present(entry(store, &id)?.get_password()))
    }

    fn set(&self, id: &str, secret: String) -> KeychainFuture<()> {
        let id = id.to_owned();
        self.call(CALL_TIMEOUT, move |store, is_abandoned| {
            let entry = entry(store, &id)?;
            entry.set_password(&secret)?;
            // The user was told that the password was not saved, so nothing would ever delete it.
            if is_abandoned() { entry.delete_credential() } else { Ok(()) }
        })
    }

    fn delete(&self, id: &str) -> KeychainFuture<()> {
        let id = id.to_owned();
        self.call(CALL_TIMEOUT, move |store, _| if_present(entry(store, &id)?.delete_credential()).map(drop))
    }
}

fn open() -> Result<Arc<Store>, String> {
    // Without this check, libdbus would start a session bus of its own.
    if cfg!(target_os = "linux") && !crate::shell::has_session_bus() {
        return Err(MISSING.to_owned());
    }
    Store::new().map_err(|error| {
        tracing::info!("cannot open the system keychain: {error}");
        MISSING.to_owned()
    })
}

fn entry(store: &Store, id: &str) -> Result<Entry, Error> {
    store.build(SERVICE, id, None)
}

fn if_present<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(Error::NoEntry) => Ok(None),
        result => result.map(Some),
    }
}

fn describe(error: Error) -> String {
    match error {
        Error::NoStorageAccess(_) => {
            "The system keychain is locked or denied access. Unlock it and try again.".to_owned()
        }
        error => format!("The system keychain failed: {error}."),
    }
}

/// Reads the lock state of the default collection, which the keyring library does not expose.
#[cfg(target_os = "linux")]
fn is_locked() -> bool {
    use gtk::glib::Variant;
    use gtk::glib::variant::ToVariant;

    let reply = crate::session_bus::call(
        ("org.freedesktop.secrets", "/org/freedesktop/secrets/aliases/default"),
        ("org.freedesktop.DBus.Properties", "Get"),
        &("org.freedesktop.Secret.Collection", "Locked").to_variant(),
    );
    reply.ok().and_then(|reply| reply.get::<(Variant,)>()?.0.get()).unwrap_or(false)
}

/// These systems unlock the keychain at login, and prompt if it is locked.
#[cfg(not(target_os = "linux"))]
fn is_locked() -> bool {
    false
}
