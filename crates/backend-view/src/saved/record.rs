//! One saved connection, as it is stored.

use crate::saved::fields::{system_of, to_fields};
use onceover_backend::System;
use onceover_connect::{Secrets, ServerUrl};
use onceover_views::api::view::{Environment, SavedConnection};
use serde::{Deserialize, Serialize};
use std::hash::{BuildHasher, RandomState};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Stored", into = "Stored")]
pub struct Record {
    /// Also names the keychain entry.
    pub id: String,
    pub name: String,
    pub environment: Environment,
    pub read_only: bool,
    pub saves_jobs: bool,
    /// Has no secrets.
    url: ServerUrl,
    pub system: System,
    pub in_keychain: bool,
}

/// The JSON form of a record.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Stored {
    id: String,
    name: String,
    environment: Environment,
    read_only: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    saves_jobs: Option<bool>,
    address: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fingerprint: Option<String>,
    system: String,
    in_keychain: bool,
}

impl Record {
    /// Creates an unnamed, read-only production connection with a new ID. The secrets in `url` are dropped.
    pub fn new(url: &ServerUrl, system: Option<System>) -> Record {
        Record {
            id: format!("{:016x}", RandomState::new().hash_one(std::time::SystemTime::now())),
            name: String::new(),
            environment: Environment::Production,
            read_only: true,
            saves_jobs: true,
            url: url.clone().with_secrets(Secrets::default()),
            system: system_of(url, system),
            in_keychain: false,
        }
    }

    pub fn url(&self) -> &ServerUrl {
        &self.url
    }

    pub fn address(&self) -> String {
        self.url.to_string()
    }

    pub fn opens_writable(&self) -> bool {
        !self.read_only && self.environment != Environment::Production
    }

    pub fn view(&self) -> SavedConnection {
        SavedConnection {
            id: self.id.clone(),
            name: self.name.clone(),
            environment: self.environment,
            read_only: !self.opens_writable(),
            saves_jobs: (!self.saves_jobs).then_some(false),
            address: self.address(),
            location: self.url.location_with_database(),
            label: self.system.name().to_owned(),
            server: to_fields(&self.url, Some(self.system)),
            in_keychain: self.in_keychain,
        }
    }
}

impl TryFrom<Stored> for Record {
    type Error = String;

    fn try_from(stored: Stored) -> Result<Record, String> {
        let Stored { id, name, environment, saves_jobs, read_only, address, fingerprint, system, in_keychain } = stored;
        let url = ServerUrl::parse(&address).map_err(|_| format!("the address of \"{name}\" is invalid"))?;
        let system = [System::Bull, System::Onceover].into_iter().find(|known| known.name() == system);
        let record = Record::new(&url.or_fingerprint(fingerprint.as_deref()), system);
        Ok(Record { id, name, environment, read_only, saves_jobs: saves_jobs != Some(false), in_keychain, ..record })
    }
}

impl From<Record> for Stored {
    fn from(record: Record) -> Stored {
        let Record { id, name, environment, saves_jobs, read_only, url, system, in_keychain } = record;
        let (address, fingerprint) = (url.to_string(), url.fingerprint().map(str::to_owned));
        Stored {
            id,
            name,
            environment,
            read_only,
            saves_jobs: (!saves_jobs).then_some(false),
            address,
            fingerprint,
            system: system.name().to_owned(),
            in_keychain,
        }
    }
}
