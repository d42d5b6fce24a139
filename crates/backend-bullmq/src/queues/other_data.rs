//! Says what a Redis server holds instead of the queues that a user expected.

use crate::layout::flavor;
use crate::layout::scan::Scanner;
use crate::transport::connection::Connection;
use crate::transport::keyspace::{DEFAULT_PREFIX, candidate_bases, parse_dedup_key};
use crate::transport::servers::Servers;
use crate::transport::value::text;
use onceover_backend::Error;
use onceover_backend::other_libraries::{self, Libraries, library_of};
use redis::cmd;
use std::collections::{BTreeMap, BTreeSet};

/// The Redis keys whose names are read on each server.
const SAMPLE_SIZE: u64 = 20_000;
/// The queues that are checked for leftover keys.
const BASES_MAX: usize = 100;
/// The keys of each library that are checked for belonging to a BullMQ or Bull queue instead.
const SUSPECTS_MAX: usize = 20;

/// What the names of some Redis keys show.
#[derive(Default)]
struct Sample {
    libraries: Libraries,
    /// The bases of deduplication keys under the default prefix.
    bases: BTreeSet<String>,
}

async fn sample(conn: &Connection) -> Result<Sample, Error> {
    let mut scanner = Scanner::new(conn.clone(), "*".to_owned());
    let mut sample = Sample::default();
    let mut suspects: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    while scanner.scanned < SAMPLE_SIZE
        && let Some(names) = scanner.next().await?
    {
        for name in names {
            if let Some(library) = library_of(&name) {
                let names = suspects.entry(library).or_default();
                names.push(name);
                names.truncate(SUSPECTS_MAX);
            } else if name.split(':').next() == Some(DEFAULT_PREFIX) && sample.bases.len() < BASES_MAX {
                sample.bases.extend(parse_dedup_key(&name).next().map(|(base, _)| base.to_owned()));
            }
        }
    }
    for (library, names) in suspects {
        let bases: BTreeSet<&str> = names.iter().flat_map(|name| candidate_bases(name)).collect();
        let queues = flavor::queues(conn, &Vec::from_iter(bases)).await?;
        if names.iter().any(|name| !queues.iter().any(|queue| name.starts_with(&queue.key("")))) {
            sample.libraries.insert(library);
        }
    }
    Ok(sample)
}

pub async fn libraries(servers: &Servers) -> Result<Libraries, Error> {
    let mut libraries = Libraries::new();
    for conn in servers.all().await? {
        libraries.extend(sample(&conn).await?.libraries);
    }
    Ok(libraries)
}

/// Returns sentences about other libraries, the keys of deleted queues, and other databases.
pub async fn describe(servers: &Servers) -> Result<Option<String>, Error> {
    let conns = servers.all().await?;
    let mut libraries = Libraries::new();
    let mut deleted = None;
    for conn in &conns {
        let sample = sample(conn).await?;
        libraries.extend(sample.libraries);
        let bases: Vec<&str> = sample.bases.iter().map(String::as_str).collect();
        let found = flavor::detect(conn, &bases).await?;
        deleted = deleted
            .or(found.iter().position(|kind| *kind == flavor::Detection::Other).map(|index| bases[index].to_owned()));
    }
    let mut sentences = Vec::from_iter(other_libraries::note(&libraries));
    sentences.extend(deleted.map(|base| format!(
        "Deduplication keys of `{base}` have outlived their queue, as they can after `obliterate()`. They still block adds."
    )));
    if let Some(conn) = conns.first() {
        sentences.extend(other_databases(conn).await?);
    }
    Ok((!sentences.is_empty()).then(|| sentences.join(" ")))
}

async fn other_databases(conn: &Connection) -> Result<Option<String>, Error> {
    let response = text(&conn.try_query_one(cmd("INFO").arg("keyspace")).await?).unwrap_or_default();
    let current = conn.address.database().to_string();
    let numbers = response.lines().filter_map(|line| line.split_once(':')?.0.strip_prefix("db"));
    Ok(match &numbers.filter(|number| *number != current).collect::<Vec<_>>()[..] {
        [] => None,
        [database] => Some(format!(
            "Database {database} contains Redis keys. To use it, connect to redis://HOST:PORT/{database}."
        )),
        several => Some(format!(
            "Databases {} contain Redis keys. To use one, connect to redis://HOST:PORT/NUMBER.",
            several.join(", ")
        )),
    })
}
