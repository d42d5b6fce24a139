//! Lists, saves, deletes and imports connections.

use super::fields::form_problem;
use crate::Connections;
use crate::saved::fields::problem;
use crate::saved::keychain;
use crate::saved::record::Record;
use onceover_backend::System;
use onceover_backend::budget::time_limit;
use onceover_connect::{Detected, Secrets, ServerUrl};
use onceover_views::api::request::{ConnectionDraft, RecentConnection};
use onceover_views::api::view::{
    ApiError, ApiErrorCode, ConnectionOpened, ConnectionSaved, Environment, FormField, FormProblem, KeychainStatus,
    SavedConnectionsView,
};
use std::time::Duration;

const SAVED_MAX: usize = 200;
const NAME_CHARS_MAX: usize = 80;
/// Includes the paths of certificate files.
const ADDRESS_BYTES_MAX: usize = 2048;
/// How long "Save and connect" lists queues to tell Bull from BullMQ.
const IDENTIFY_TIME: Duration = Duration::from_millis(300);

/// One window's access to the saved connections.
pub struct Editor<'a> {
    pub(super) connections: &'a Connections,
}

impl<'a> Editor<'a> {
    /// # Errors
    /// The UI is read-only, and so may neither see nor change saved connections.
    pub fn new(connections: &'a Connections, read_only: bool) -> Result<Editor<'a>, ApiError> {
        if !connections.are_allowed(read_only) {
            let message = "Saved connections are not available in read-only mode.".to_owned();
            return Err(ApiError::new(ApiErrorCode::ReadOnly, message));
        }
        Ok(Editor { connections })
    }

    pub fn list(&self) -> Result<SavedConnectionsView, ApiError> {
        let store = self.connections.store();
        let mut connections: Vec<_> = store.list()?.iter().map(Record::view).collect();
        connections.sort_by_cached_key(|connection| connection.name.to_lowercase());
        Ok(SavedConnectionsView { connections, warning: store.warning(), persistent: store.is_persistent() })
    }

    pub async fn keychain_status(&self) -> KeychainStatus {
        let checked = match self.connections.keychain() {
            Some(keychain) => keychain.check().await,
            None => Err("Only the desktop app can store passwords.".to_owned()),
        };
        let supported = self.connections.keychain().is_some();
        KeychainStatus { supported, available: checked.is_ok(), reason: checked.unwrap_or_else(Some) }
    }

    /// Saves a connection, and then opens it if `connect` is set. The server is contacted before saving only if its type is unknown.
    pub async fn save(&self, draft: &ConnectionDraft, connect: bool) -> Result<ConnectionSaved, ApiError> {
        let refused = |problem| Ok(ConnectionSaved { problem: Some(problem), ..ConnectionSaved::default() });
        let detected = match self.resolve(draft).await {
            Ok(detected) => detected,
            Err(problem) => return refused(problem),
        };
        let (mut record, previous) = match self.connections.store().update(|records| put(records, draft, &detected))? {
            Ok(saved) => saved,
            Err(problem) => return refused(problem),
        };
        let connection = if connect { Some(self.connect(draft, &mut record).await) } else { None };
        // A password that the server has just rejected must not replace the stored one.
        let is_rejected = matches!(&connection, Some(Err(FormProblem { field: FormField::Password, .. })));
        let warning = self.sync_keychain(draft, &detected.url, &mut record, previous.as_ref(), is_rejected).await;
        self.connections.store().update(|records| {
            for stored in records.iter_mut().filter(|stored| stored.id == record.id) {
                (stored.system, stored.in_keychain) = (record.system, record.in_keychain);
            }
        })?;
        if let Some(previous) = previous.as_ref().filter(|previous| previous.address() != record.address()) {
            self.connections.revoke_write_access(&previous.address());
        }
        if is_stricter(&record, previous.as_ref()) {
            self.connections.revoke_write_access(&record.address());
        }
        let (opened, problem) = match connection.transpose() {
            Ok(opened) => (opened, None),
            Err(problem) => (None, Some(problem)),
        };
        Ok(ConnectionSaved { connection: Some(record.view()), opened, problem, warning })
    }

    /// Deletes a connection with its stored password, and closes it in all windows. An unknown ID is not an error.
    pub async fn delete(&self, id: &str) -> Result<SavedConnectionsView, ApiError> {
        let remove = |records: &mut Vec<Record>| records.extract_if(.., |record| record.id == id).next();
        let Some(record) = self.connections.store().update(remove)? else { return self.list() };
        self.connections.close(&record.address());
        let warning = if record.in_keychain { self.forget_password(id).await.err() } else { None };
        self.list().map(|view| SavedConnectionsView { warning: warning.or(view.warning), ..view })
    }

    /// Adds the entries whose address is valid and not saved yet.
    pub fn import(&self, recent: &[RecentConnection]) -> Result<SavedConnectionsView, ApiError> {
        let mut left_out = 0;
        self.connections.store().update(|records| {
            for entry in recent {
                let Ok(url) = ServerUrl::parse(&entry.address) else { continue };
                // Earlier releases stored only this title, so its wording can no longer change.
                let mut record = Record::new(&url, entry.title.starts_with("Onceover").then_some(System::Onceover));
                if records.iter().any(|other| other.address() == record.address()) {
                    continue;
                }
                if records.len() >= SAVED_MAX || is_too_long(&url) {
                    left_out += 1;
                    continue;
                }
                record.name = free_name(records, &record);
                if entry.production == Some(false) {
                    record.environment = Environment::Development;
                }
                records.push(record);
            }
        })?;
        let warning = (left_out > 0).then(|| {
            format!(
                "{left_out} of the recent connections could not be imported. The limits are {SAVED_MAX} connections and \
                 {ADDRESS_BYTES_MAX} bytes per address."
            )
        });
        self.list().map(|view| SavedConnectionsView { warning: warning.or(view.warning), ..view })
    }

    /// Adds the form's passwords to an address. Without any, uses those of the open connection or the keychain for the same server.
    pub(super) async fn with_passwords(&self, draft: &ConnectionDraft, url: &ServerUrl) -> Result<ServerUrl, String> {
        let mut login = url.clone().with_secrets(entered_secrets(draft, url).or(self.connections.known_secrets(url)));
        if let Some(keychain) = self.connections.keychain().filter(|_| login.secrets().password.is_none())
            && let Some(record) = self.find(draft).map_err(|error| error.message)?
        {
            let secrets = login.secrets().or(keychain::load(keychain, &record, url).await?);
            login = login.with_secrets(secrets);
        }
        Ok(login)
    }

    fn find(&self, draft: &ConnectionDraft) -> Result<Option<Record>, ApiError> {
        Ok(self.connections.store().list()?.into_iter().find(|record| Some(&record.id) == draft.id.as_ref()))
    }

    async fn resolve(&self, draft: &ConnectionDraft) -> Result<Detected, FormProblem> {
        let address = self.read(&draft.server)?;
        let chosen = draft.server.server_type.map(System::from);
        if !address.needs_detection {
            return Ok(Detected { url: address.url, system: chosen });
        }
        let detected = onceover_connect::detect(address.url, true).await.map_err(|error| {
            let FormProblem { field, message } = form_problem(error.1);
            let hint = " To save without connecting, start the URL with redis://, bunqueue:// or http://.";
            FormProblem { field, message: if field == FormField::Url { message + hint } else { message } }
        })?;
        Ok(Detected { system: detected.system.or(chosen), ..detected })
    }

    async fn connect(&self, draft: &ConnectionDraft, record: &mut Record) -> Result<ConnectionOpened, FormProblem> {
        let url = record.url().clone().with_secrets(self.read(&draft.server)?.url.secrets());
        onceover_connect::detect(url.clone(), false).await.map_err(|error| form_problem(error.1))?;
        let (login, backend) = self.log_in(draft, &url).await?;
        if let Ok(survey) = onceover_connect::survey(&backend, time_limit(IDENTIFY_TIME)).await
            && (survey.queues > 0 || record.system != System::Bull)
        {
            record.system = survey.system;
        }
        Ok(self.connections.adopt(login, backend, record))
    }

    /// Stores, keeps or deletes the password as the form asks, and updates `record.in_keychain`. Returns a warning if that fails.
    async fn sync_keychain(
        &self,
        draft: &ConnectionDraft,
        url: &ServerUrl,
        record: &mut Record,
        previous: Option<&Record>,
        is_rejected: bool,
    ) -> Option<String> {
        let is_same_server = previous.is_some_and(|previous| previous.url().login_scope() == url.login_scope());
        let keychain = self.connections.keychain();
        // The web UI has no keychain switch, so it leaves a stored password alone.
        let is_wanted = draft.use_keychain || keychain.is_none();
        let is_current = record.in_keychain && is_same_server && entered_secrets(draft, url).is_empty();
        let mut warning = None;
        if let Some(keychain) = keychain.filter(|_| is_wanted && !is_current && !is_rejected) {
            let stored = match self.with_passwords(draft, url).await {
                Ok(login) if login.secrets().is_empty() => Ok(false),
                Ok(login) => keychain::store(keychain, &record.id, &login).await.map(|()| true),
                Err(cause) => Err(cause),
            };
            match stored {
                Ok(true) => {
                    record.in_keychain = true;
                    return None;
                }
                Ok(false) => {}
                Err(cause) => warning = Some(format!("The password was not saved. {cause}")),
            }
        }
        if record.in_keychain && !(is_wanted && is_same_server) {
            // If this fails, the flag stays set so that the next save or delete tries again.
            if let Err(cause) = self.forget_password(&record.id).await {
                return Some(cause);
            }
            record.in_keychain = false;
            let changed = "The address has changed, so the stored password was removed from the keychain.";
            warning = warning.or(is_wanted.then(|| changed.to_owned()));
        }
        warning
    }

    async fn forget_password(&self, id: &str) -> Result<(), String> {
        let deleted = match self.connections.keychain_for_deleting() {
            Some(keychain) => keychain.delete(id).await,
            None => Err("Only the desktop app can remove it.".to_owned()),
        };
        deleted.map_err(|cause| format!("The password is still in the system keychain, under Onceover {id}. {cause}"))
    }
}

/// Returns the passwords that the user has typed or pasted.
pub(super) fn entered_secrets(draft: &ConnectionDraft, url: &ServerUrl) -> Secrets {
    let non_empty = |text: &Option<String>| text.clone().filter(|text| !text.is_empty());
    let typed =
        Secrets { password: non_empty(&draft.password), sentinel_password: non_empty(&draft.sentinel_password) };
    let pasted = draft.pasted.as_deref().and_then(|text| ServerUrl::parse(text).ok()).map(|url| url.secrets());
    typed.or(url.secrets()).or(pasted.unwrap_or_default())
}

/// Validates the draft, and adds it to the list or replaces its record. Returns the new record and the replaced one.
fn put(
    records: &mut Vec<Record>,
    draft: &ConnectionDraft,
    detected: &Detected,
) -> Result<(Record, Option<Record>), FormProblem> {
    let index = records.iter().position(|record| Some(&record.id) == draft.id.as_ref());
    let previous = index.map(|index| records[index].clone());
    let mut record = Record::new(&detected.url, detected.system);
    (record.environment, record.read_only) = (draft.environment, draft.read_only);
    record.saves_jobs = draft.saves_jobs != Some(false);
    if let Some(previous) = &previous {
        (record.id, record.in_keychain) = (previous.id.clone(), previous.in_keychain);
        if previous.system == System::Bull && previous.address() == record.address() {
            record.system = System::Bull;
        }
    }
    record.name = draft.name.split_whitespace().collect::<Vec<_>>().join(" ");
    if record.name.is_empty() {
        record.name = free_name(records, &record);
    }
    validate(records, &record, previous.is_none())?;
    match index {
        Some(index) => records[index] = record.clone(),
        None => records.push(record.clone()),
    }
    Ok((record, previous))
}

fn validate(records: &[Record], record: &Record, is_new: bool) -> Result<(), FormProblem> {
    let twin = records.iter().find(|other| other.id != record.id && other.address() == record.address());
    let (field, message) = if let Some(twin) = twin {
        (FormField::Url, format!("This address is already saved as \"{}\".", twin.name))
    } else if is_too_long(record.url()) {
        (FormField::Url, format!("The address and its file paths are longer than {ADDRESS_BYTES_MAX} bytes."))
    } else if record.name.chars().count() > NAME_CHARS_MAX {
        (FormField::Name, format!("The name is longer than {NAME_CHARS_MAX} characters."))
    } else if is_name_taken(records, &record.id, &record.name) {
        (FormField::Name, format!("Another connection is already named \"{}\".", record.name))
    } else if record.environment == Environment::Production && !record.read_only {
        (FormField::ReadOnly, "A production connection always opens read-only.".to_owned())
    } else if is_new && records.len() >= SAVED_MAX {
        (FormField::Name, format!("At most {SAVED_MAX} connections can be saved. Delete one first."))
    } else {
        return Ok(());
    };
    Err(problem(field, message))
}

fn is_too_long(url: &ServerUrl) -> bool {
    url.to_string().len() + url.fingerprint().map_or(0, str::len) > ADDRESS_BYTES_MAX
}

fn is_name_taken(records: &[Record], id: &str, name: &str) -> bool {
    records.iter().any(|other| other.id != id && other.name.to_lowercase() == name.to_lowercase())
}

/// Returns the host, port and database, with a number if another connection has that name.
fn free_name(records: &[Record], record: &Record) -> String {
    let base: String = record.url().location_with_database().chars().take(NAME_CHARS_MAX - " (200)".len()).collect();
    let mut names = std::iter::once(base.clone()).chain((2..=SAVED_MAX + 1).map(|number| format!("{base} ({number})")));
    names.find(|name| !is_name_taken(records, &record.id, name)).unwrap_or_default()
}

/// Returns whether write access that was granted before this change would now be too generous.
fn is_stricter(record: &Record, previous: Option<&Record>) -> bool {
    let is_production = |record: &Record| record.environment == Environment::Production;
    match previous.filter(|previous| previous.address() == record.address()) {
        Some(previous) => {
            (is_production(record) && !is_production(previous))
                || (previous.opens_writable() && !record.opens_writable())
        }
        None => is_production(record),
    }
}
