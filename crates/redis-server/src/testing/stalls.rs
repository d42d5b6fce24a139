//! Recovers jobs that have lost their lock, without waiting for the real timer of a worker's stall check.

use super::QueueKeys;
use crate::client::ClientId;
use crate::commands::{Executor, Handler, ServerCommand, Target};
use crate::state::State;
use onceover_engine::time::Millis;
use onceover_keyspace::{Bytes, Reply, number};

/// A worker that checks at least this often finds lost locks itself, and so emits its own `stalled` event.
const SHORT_INTERVAL_MS: i64 = 1_000;
/// Limits on the stall checks that are kept for one client.
const CHECKS_MAX: usize = 100;
const CHECK_BYTES_MAX: usize = 32 << 10;

/// The locks of a queue's active jobs.
#[derive(Default)]
pub(super) struct Locks {
    /// The IDs of the jobs whose lock is gone.
    pub(super) lost: Vec<Bytes>,
    /// The time until each lock of a disconnected worker expires.
    pub(super) abandoned: Vec<Millis>,
}

impl State {
    /// Returns whether the request is a stall check.
    pub(super) fn remember_stall_check(&mut self, command: &str, args: &[&[u8]]) -> bool {
        let prefix = args.iter().find_map(|key| key.strip_suffix(b"stalled-check"));
        let Some(prefix) = prefix.filter(|_| matches!(command, "eval" | "evalsha")) else { return false };
        let checks = &mut self.client().stall_checks;
        if checks.len() < CHECKS_MAX && args.iter().map(|arg| arg.len() + 1).sum::<usize>() <= CHECK_BYTES_MAX {
            checks.insert(prefix.into(), args.iter().map(|arg| Bytes::from(*arg)).collect());
        }
        true
    }

    /// Also marks the jobs with lost locks, so that the next stall check recovers them. That normally takes two checks.
    pub(super) fn check_locks(&mut self, db: u8, prefix: &[u8]) -> Locks {
        let (mut queue, mut locks) = (QueueKeys { keyspace: &mut self.keyspace, db, prefix }, Locks::default());
        let Some(testing) = &self.testing else { return locks };
        for id in queue.ids("lrange", "active", &[b"0", b"-1"]) {
            let name = [&id[..], b":lock"].concat();
            // Bull locks a job only after it has become active.
            let Some(holder) = testing.locks.get(&(db, Bytes::from([prefix, &name].concat()))) else { continue };
            match queue.call("pttl", name, &[]) {
                Reply::Integer(-2) => locks.lost.push(id),
                // A key expires in the millisecond after its TTL.
                Reply::Integer(ttl @ 0..) if !self.clients.contains_key(holder) => {
                    locks.abandoned.push(Millis(ttl + 1))
                }
                _ => {}
            }
        }
        if !locks.lost.is_empty() {
            queue.call("del", "stalled-check", &[]);
            queue.call("del", "stalled", &[]);
            queue.call("sadd", "stalled", &locks.lost.iter().map(|id| &id[..]).collect::<Vec<_>>());
        }
        locks
    }

    /// A Bull worker stores its error about a missing lock in the job, which must not overwrite the result of the stall check.
    fn is_bull_worker_busy(&mut self, db: u8, prefix: &[u8]) -> bool {
        let is_waiting = self.waiters.contains_key(&(db, Bytes::from([prefix, b"wait"].concat())));
        !is_waiting && !QueueKeys { keyspace: &mut self.keyspace, db, prefix }.is_bullmq()
    }

    /// Returns the stall check of one of a queue's workers, unless a worker will soon send its own.
    fn slow_stall_check(&self, db: u8, prefix: &[u8]) -> Option<(ClientId, Vec<Bytes>)> {
        let clients = self.clients.iter().filter(|(_, client)| client.db == db && !client.is_closing);
        let checks = clients.filter_map(|(id, client)| {
            let check = client.stall_checks.get(prefix)?;
            Some((number::integer(check.last()?).ok()?, *id, check))
        });
        let (_, id, check) = checks.min().filter(|(interval, ..)| *interval > SHORT_INTERVAL_MS)?;
        let mut check = check.clone();
        // The arguments end with the worker's time and its interval.
        *check.iter_mut().nth_back(1)? = self.now.to_string().as_bytes().into();
        Some((id, check))
    }
}

impl Executor {
    pub(crate) fn run_stall_checks(&mut self) {
        let queues = self.state().testing.as_ref().map(|testing| testing.queues.clone()).unwrap_or_default();
        for (db, prefix) in queues.into_keys() {
            if self.state().check_locks(db, &prefix).lost.is_empty() {
                continue;
            }
            if self.state().is_bull_worker_busy(db, &prefix) {
                continue;
            }
            let Some((client, check)) = self.state().slow_stall_check(db, &prefix) else { continue };
            let args: Vec<&[u8]> = check.iter().map(|arg| &arg[..]).collect();
            if let Some(Target::Server(ServerCommand { handler: Handler::Script(run), .. })) = Target::find(args[0]) {
                self.state().current = client;
                // After an error the job stays active, which the wait for idleness reports.
                let _ = run(self, &args);
                self.state().serve_waiters();
            }
        }
    }
}
