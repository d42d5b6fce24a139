//! A deterministic simulation of the broker's core, with concurrent clients, a virtual clock, failing commits and crashes.
//!
//! The core, engine and outbox are real. Time and storage are simulated, so a seed replays exactly. Large payloads and whole-queue
//! commands span several turns. A simulation panics at the first of these violations:
//! - A restart loses an acknowledged change, or alters a job or key ([`snapshot`]).
//! - A response or event is sent before its turn is committed.
//! - A job has two valid locks or completes twice, or a deduplication window moves ([`ledger`]).
//! - A restart loses a limit, group or webhook ([`settings`]).
//! - A scheduled run is lost or duplicated ([`schedules`]).
//! - A concurrency or rate limit is exceeded, or a group is skipped ([`throttles`]).
//! - A change becomes visible while another program locks the database.
//! - An engine invariant fails.
//! - A request has no response, or a job is unreachable, after the traffic has ended ([`world`]).
//!
//! The engine's model test checks the individual deduplication rules. [`keyspace`] is a separate simulation for Redis data.

pub mod client;
mod flows;
pub mod keyspace;
pub mod ledger;
pub mod random;
pub mod schedules;
pub mod settings;
pub mod snapshot;
pub mod tally;
pub mod throttles;
pub mod traffic;
pub mod world;

pub use tally::Tally;
pub use world::World;

/// Runs one simulation of about `steps` steps.
///
/// # Panics
/// An invariant is violated.
#[must_use]
pub fn run(seed: u64, steps: u32) -> Tally {
    let mut world = World::new(seed);
    for _ in 0..steps {
        world.step();
    }
    world.finish()
}
