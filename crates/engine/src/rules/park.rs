//! Parked requests: pulls that found no job, and requests that wait for a job to finish.
//!
//! Each is an entry with a deadline, not a thread. Later replies may overtake them, but effects do not.

use crate::api::effects::{Effects, Output};
use crate::api::rejection::Rejection;
use crate::api::reply::Reply;
use crate::api::worker_command::Pull;
use crate::model::ids::{ConnId, Generation, JobId, Origin, ParkId, QueueId};
use crate::model::job::{Blob, StoredState};
use crate::model::limits::PARKED_PER_CONN_MAX;
use crate::state::Engine;
use crate::state::limiter::Availability;
use crate::state::parked::{ParkedRequest, WaitTarget};
use crate::state::timers::Timer;
use crate::time::{Millis, Timestamp};

impl Engine {
    /// Parks a pull until a job is available or the pull times out.
    pub(crate) fn park_pull(
        &mut self,
        now: Timestamp,
        origin: Origin,
        queue: QueueId,
        pull: Pull,
    ) -> Result<(), Rejection> {
        let options = pull.group.clone();
        self.queues.get(queue).parked.has_room(&options)?;
        let until = now.plus(pull.timeout);
        let park = self.park(origin, until, WaitTarget::Pull { queue, pull })?;
        self.queues.get_mut(queue).parked.insert(options, park);
        // The pull may be waiting for a rate token, which needs a refill timer.
        self.queues_to_serve.push(queue);
        Ok(())
    }

    /// Handles WaitJob. Responds immediately for a finished job, and parks the request otherwise. The wait also ends if the job fails or is
    /// removed, whereas bunqueue 2.9.5 waits until the timeout.
    pub(crate) fn wait_job(
        &mut self,
        now: Timestamp,
        origin: Origin,
        id: &JobId,
        timeout: Millis,
    ) -> Result<Option<Reply>, Rejection> {
        let Some(job) = self.jobs.by_id(id) else {
            let removed = Reply::Waited { key: None, completed: true, result: Blob::Absent, failed: None };
            return if self.completed_ids.contains(id) { Ok(Some(removed)) } else { Err(Rejection::JobNotFound) };
        };
        if !job.is_live() {
            return Ok(Some(wait_response(job)));
        }
        let generation = job.generation;
        if timeout.0 == 0 {
            return Ok(Some(Reply::Waited { key: None, completed: false, result: Blob::Absent, failed: None }));
        }
        let park = self.park(origin, now.plus(timeout), WaitTarget::Job(generation))?;
        self.parked.waits_for.entry(generation).or_default().insert(park);
        Ok(None)
    }

    pub(crate) fn park(&mut self, origin: Origin, until: Timestamp, target: WaitTarget) -> Result<ParkId, Rejection> {
        let park = ParkId(self.parked.next);
        if let Origin::Client { conn, .. } = origin {
            let of_conn = self.parked.per_conn.entry(conn).or_default();
            if of_conn.len() >= PARKED_PER_CONN_MAX {
                return Err(Rejection::TooManyParked(PARKED_PER_CONN_MAX));
            }
            of_conn.insert(park);
        }
        self.parked.next += 1;
        self.timers.set(until, Timer::ParkTimeout(park));
        self.parked.requests.insert(park, ParkedRequest { origin, until, target });
        Ok(park)
    }

    /// Removes a parked request with its timer and index entries.
    fn unpark(&mut self, park: ParkId) -> Option<ParkedRequest> {
        let request = self.parked.requests.remove(&park)?;
        self.timers.cancel(request.until, Timer::ParkTimeout(park));
        if let Origin::Client { conn, .. } = request.origin
            && let Some(of_conn) = self.parked.per_conn.get_mut(&conn)
        {
            of_conn.remove(&park);
            if of_conn.is_empty() {
                self.parked.per_conn.remove(&conn);
            }
        }
        match &request.target {
            WaitTarget::Pull { queue, pull } => {
                self.queues.get_mut(*queue).parked.remove(&pull.group, park);
                self.cancel_unused_refill(*queue);
            }
            WaitTarget::Job(generation) => {
                if let Some(waiting) = self.parked.waits_for.get_mut(generation) {
                    waiting.remove(&park);
                    if waiting.is_empty() {
                        self.parked.waits_for.remove(generation);
                    }
                }
            }
        }
        Some(request)
    }

    /// Responds to a parked request that has timed out.
    pub(crate) fn park_timed_out(&mut self, park: ParkId, effects: &mut Effects) {
        let Some(request) = self.unpark(park) else { return };
        let reply = match request.target {
            WaitTarget::Pull { pull, .. } => Engine::empty_pull(&pull),
            WaitTarget::Job(_) => Reply::Waited { key: None, completed: false, result: Blob::Absent, failed: None },
        };
        effects.outputs.push(Output::Reply { to: request.origin, reply });
    }

    /// Responds to the parked requests that have timed out. Use it while other timers must not run.
    pub fn expire_parked(&mut self, now: Timestamp, effects: &mut Effects) {
        let due = self.timers.iter().take_while(|(at, _)| at.is_due(now));
        let over = due.filter_map(|(_, timer)| match timer {
            Timer::ParkTimeout(park) => Some(*park),
            _ => None,
        });
        over.collect::<Vec<_>>().into_iter().for_each(|park| self.park_timed_out(park, effects));
    }

    /// Delivers ready jobs to parked pulls in FIFO order. If only a rate token is missing, sets a timer to recheck the pulls when the token
    /// is available.
    pub(crate) fn serve_parked(&mut self, queue: QueueId, now: Timestamp, effects: &mut Effects) {
        loop {
            let found = self.queues.get(queue);
            let next_pull = || found.parked.first_of(|options| found.ready.first(options, &found.groups).is_some());
            let (park, refill_at) = match found.availability(now) {
                Availability::Open => (next_pull(), None),
                Availability::Closed => (None, None),
                Availability::Until(at) => (None, next_pull().map(|_| at)),
            };
            self.wait_for_refill(queue, refill_at);
            let Some(park) = park else { return };
            let Some(request) = self.unpark(park) else { return };
            let WaitTarget::Pull { pull, .. } = request.target else {
                unreachable!("only pulls stand in a queue's line")
            };
            let reply = self.deliver(now, request.origin, &pull, effects);
            effects.outputs.push(Output::Reply { to: request.origin, reply });
        }
    }

    /// Responds to the requests that are waiting for a job that has now finished.
    pub(crate) fn respond_to_waits(&mut self, generation: Generation, effects: &mut Effects) {
        let Some(parks) = self.parked.waits_for.get(&generation).cloned() else { return };
        let reply = wait_response(self.job(generation));
        for park in parks {
            let Some(request) = self.unpark(park) else { continue };
            effects.outputs.push(Output::Reply { to: request.origin, reply: reply.clone() });
        }
    }

    /// Ends the waits for a job that is about to be removed, so that they report that it did not complete.
    pub(crate) fn end_waits(&mut self, generation: Generation) {
        let parks = self.parked.waits_for.remove(&generation).unwrap_or_default();
        for park in parks {
            // Time out immediately, so that the end of this step responds with `completed: false`.
            if let Some(request) = self.parked.requests.get_mut(&park) {
                self.timers.cancel(request.until, Timer::ParkTimeout(park));
                request.until = Timestamp(0);
                self.timers.set(request.until, Timer::ParkTimeout(park));
            }
        }
    }

    /// Shifts the deadlines of parked requests after a clock jump, so that they keep their remaining time.
    pub(crate) fn shift_parked(&mut self, by: Millis) {
        for (park, request) in &mut self.parked.requests {
            self.timers.cancel(request.until, Timer::ParkTimeout(*park));
            request.until = request.until.plus(by);
            self.timers.set(request.until, Timer::ParkTimeout(*park));
        }
    }

    /// Drops a connection's parked requests without responding.
    pub(crate) fn drop_parked_of(&mut self, conn: ConnId) {
        for park in self.parked.per_conn.get(&conn).cloned().unwrap_or_default() {
            self.unpark(park);
        }
    }
}

/// Builds the WaitJob response for a finished job.
fn wait_response(job: &crate::model::job::Job) -> Reply {
    let completed = job.state == StoredState::Completed;
    let failed = job.failure().map(|failure| failure.error.clone().unwrap_or_default());
    Reply::Waited { key: Some(job.generation), completed, result: job.result.clone(), failed }
}
