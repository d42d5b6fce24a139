//! Detects job options that are not in the table. Every add is checked, so a cheap comparison of names comes first.

use super::DecodeContext;
use super::fields::{Fields, NameSet};
use crate::schema::{self, Field, UnknownOptions, collect_unknown};
use onceover_engine::model::add_notes::AddNotes;
use std::sync::{Arc, LazyLock};

/// The number of unknown options that the add log keeps for one add.
const LOGGED_MAX: usize = 10;

pub static PUSH: LazyLock<KnownOptions> = LazyLock::new(|| KnownOptions::new(&schema::PUSH));
pub static BATCH_JOB: LazyLock<KnownOptions> = LazyLock::new(|| KnownOptions::new(&schema::BATCH_JOB));
pub static DEDUP: LazyLock<NameSet> = LazyLock::new(|| schema::DEDUP.iter().map(|field| field.name).collect());
pub static BACKOFF: LazyLock<NameSet> = LazyLock::new(|| schema::BACKOFF.iter().map(|field| field.name).collect());

/// The options of one kind of add.
pub struct KnownOptions {
    table: &'static [Field],
    /// The names that need no further check, apart from [`Nested`].
    names: NameSet,
}

/// The result of checking `dedup` and `backoff` while they are decoded.
#[derive(Clone, Copy, Default)]
pub struct Nested {
    pub has_unknown: bool,
}

impl Nested {
    #[inline]
    pub fn check(&mut self, fields: &Fields<'_>, names: &NameSet) {
        self.has_unknown |= !fields.has_only(names);
    }
}

impl KnownOptions {
    fn new(table: &'static [Field]) -> KnownOptions {
        let is_checked = |field: &&Field| field.kind.fields().is_empty() || matches!(field.name, "dedup" | "backoff");
        let names = table.iter().filter(is_checked).map(|field| field.name).chain(["cmd", "reqId"]).collect();
        KnownOptions { table, names }
    }

    /// Returns true only if the add certainly has no unknown option.
    #[inline]
    pub fn has_no_unknown(&self, add: &Fields<'_>, nested: Nested) -> bool {
        !nested.has_unknown && add.has_only(&self.names)
    }

    /// Records the add's unknown options for the add log and for the connection.
    #[cold]
    pub fn record(&self, add: &Fields<'_>, notes: &mut Option<Arc<AddNotes>>, ctx: &mut DecodeContext) {
        let mut unknown = UnknownOptions::default();
        collect_unknown(add.entries(), self.table, "", &mut unknown);
        let mut paths = unknown.into_paths();
        if !paths.is_empty() {
            paths.truncate(LOGGED_MAX);
            report(&paths, ctx);
            Arc::make_mut(notes.get_or_insert_default()).unknown_options = paths;
        }
    }
}

/// Reports options that were set on a batch instead of its jobs.
pub fn of_batch(batch: &Fields<'_>, ctx: &mut DecodeContext) {
    let mut unknown = UnknownOptions::default();
    collect_unknown(batch.entries().filter(|(name, _)| !matches!(*name, b"queue" | b"jobs")), &[], "", &mut unknown);
    report(&unknown.into_paths(), ctx);
}

pub fn of_schedule(schedule: &Fields<'_>, ctx: &mut DecodeContext) {
    let mut unknown = UnknownOptions::default();
    collect_unknown(schedule.entries(), schema::fields_of("Cron").unwrap_or_default(), "", &mut unknown);
    report(&unknown.into_paths(), ctx);
}

fn report(paths: &[String], ctx: &mut DecodeContext) {
    for path in paths {
        if ctx.unknown_options.len() < LOGGED_MAX && !ctx.unknown_options.contains(path) {
            ctx.unknown_options.push(path.clone());
        }
    }
}
