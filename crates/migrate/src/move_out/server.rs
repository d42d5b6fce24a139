//! The connection to the bunqueue server.

use super::Move;
use crate::Error;
use bytes::BytesMut;
use onceover_backend::Error as BackendError;
use onceover_backend::{BoxFuture, ErrorKind};
use onceover_backend_bunqueue::{
    Address, Client, Identity, PAGE_ROWS_MAX, ServerKind, can_any_add_delete_deferred_add, find_key, uses_postgres,
};
use onceover_broker::Progress;
use onceover_connect::{ServerUrl, broker_address};
use onceover_wire::json::write_json;
use serde_json::{Value, json};

/// Requests in one round trip.
pub(super) const MAX_REQUESTS: usize = 500;
/// Bytes of jobs in one round trip, unless a single job is larger.
pub(super) const MAX_BYTES: usize = 1024 * 1024;

/// A response, or the server's reason for refusing the command.
pub(super) type Response = Result<Value, String>;

pub(super) enum KeyOwner {
    None,
    Job(String),
    /// The queue is too large to search.
    Unknown,
}

pub(super) struct Server {
    client: Client,
    address: String,
    progress: Progress,
    /// Taken for the one extra connection that a canceled move may open.
    reconnect_to: Option<Address>,
    pub(super) is_postgres: bool,
    pub(super) can_any_add_delete_deferred_add: bool,
}

impl Server {
    pub(super) async fn open(request: &Move, progress: Progress) -> Result<Server, Error> {
        let invalid = || Error::Move("The address must be bunqueue://HOST:PORT or bunqueue://TOKEN@HOST:PORT.".into());
        let url = ServerUrl::parse(&request.address).map_err(|error| failed(error.into()))?;
        let url = url.or_password(request.token.clone());
        let parsed = broker_address(&url).map_err(failed)?.ok_or_else(invalid)?;
        let address = parsed.endpoint();
        let client = Client::connect(parsed.clone()).await.map_err(failed)?;
        // It could be this very broker, which would confirm each job and then remove it.
        if client.kind() != ServerKind::Bunqueue {
            return Err(Error::Move(format!(
                "{address} is an Onceover server, not bunqueue. Use backup and restore to transfer the data."
            )));
        }
        if matches!(client.server_identity(), Identity::Unknown) {
            return Err(Error::Move(
                "The server does not report its uptime, which a move needs to recognize it.".into(),
            ));
        }
        let is_postgres = uses_postgres(&client).await.map_err(failed)?;
        let can_any_add_delete_deferred_add = can_any_add_delete_deferred_add(&client).await.map_err(failed)?;
        Ok(Server {
            client,
            address,
            progress,
            reconnect_to: Some(parsed),
            is_postgres,
            can_any_add_delete_deferred_add,
        })
    }

    pub(super) fn identity(&self) -> &Identity {
        self.client.server_identity()
    }

    /// Returns the host and port.
    pub(super) fn address(&self) -> &str {
        &self.address
    }

    pub(super) fn title(&self) -> &str {
        self.client.title()
    }

    /// Returns the most jobs that the `GetJobs` requests of one round trip may list.
    pub(super) fn max_listed_jobs(&self) -> usize {
        if self.is_postgres { PAGE_ROWS_MAX as usize } else { usize::MAX }
    }

    /// Returns the job that holds a key, given the one that the server has reported. On PostgreSQL, the server also reports a job that
    /// has finished, or whose key has expired.
    pub(super) async fn key_owner(&self, queue: &str, key: &str, reported: &str) -> Result<KeyOwner, Error> {
        if !self.is_postgres {
            return Ok(KeyOwner::Job(reported.to_owned()));
        }
        match Box::pin(find_key(&self.client, queue, key, 0)).await {
            Ok(key) => Ok(key.and_then(|key| key.owner).map_or(KeyOwner::None, |owner| KeyOwner::Job(owner.id))),
            Err(error) if error.kind == ErrorKind::TooLarge => Ok(KeyOwner::Unknown),
            Err(error) => Err(failed(error)),
        }
    }

    /// Sends MessagePack commands, which the server may execute in any order, and returns their responses in order.
    pub(super) async fn send_encoded(&mut self, commands: &[BytesMut]) -> Result<Vec<Response>, Error> {
        let responses = self.exchange(commands).await?;
        Ok(responses.into_iter().map(|response| response.map_err(|rejection| rejection.reason)).collect())
    }

    fn exchange<'a>(
        &'a mut self,
        commands: &'a [BytesMut],
    ) -> BoxFuture<'a, Result<Vec<onceover_backend_bunqueue::Response>, Error>> {
        Box::pin(async move {
            let mut responses = vec![None; commands.len()];
            let mut first = 0;
            loop {
                let pending: Vec<usize> =
                    (first..commands.len()).filter(|index| responses[*index].is_none()).take(MAX_REQUESTS).collect();
                let Some(&lowest) = pending.first() else { return Ok(responses.into_iter().flatten().collect()) };
                first = lowest;
                let encoded: Vec<&[u8]> = pending.iter().map(|index| &commands[*index][..]).collect();
                let received = self
                    .client
                    .connection()
                    .send_all(&encoded, &|| !self.progress.is_canceled())
                    .await
                    .map_err(failed)?;
                let is_rate_limited = received.iter().any(Option::is_none);
                for (index, response) in pending.into_iter().zip(received) {
                    responses[index] = response;
                }
                if is_rate_limited {
                    self.reconnect_after_cancel().await?;
                }
            }
        })
    }

    /// Lets a canceled move finish its batch and resume its queues without waiting a minute: the rate limit is per connection.
    async fn reconnect_after_cancel(&mut self) -> Result<(), Error> {
        let limited = || Error::Move("The move was canceled while it waited for the server's rate limit.".into());
        let client = Client::connect(self.reconnect_to.take().ok_or_else(limited)?).await.map_err(failed)?;
        if !client.server_identity().matches(self.identity()) {
            return Err(limited());
        }
        self.client = client;
        Ok(())
    }

    pub(super) async fn send(&mut self, commands: Vec<Value>) -> Result<Vec<Response>, Error> {
        self.send_encoded(&encode(&commands)).await
    }

    /// Sends commands that must all succeed.
    pub(super) async fn require(&mut self, commands: Vec<Value>) -> Result<Vec<Value>, Error> {
        self.send(commands).await?.into_iter().map(|response| response.map_err(refused)).collect()
    }

    /// Sends lookups such as `GetJob` and returns `field` of each response, or `None` for an item that does not exist.
    pub(super) async fn look_up(&mut self, commands: Vec<Value>, field: &str) -> Result<Vec<Option<Value>>, Error> {
        let found = |response: onceover_backend_bunqueue::Response| match response {
            Ok(mut response) => Ok(Some(response[field].take())),
            Err(rejection) if rejection.is_not_found() => Ok(None),
            Err(rejection) => Err(refused(rejection.reason)),
        };
        self.exchange(&encode(&commands)).await?.into_iter().map(found).collect()
    }

    /// Returns at most one job, counted from the newest of a queue. This bounds a response when the size of the jobs is unknown.
    pub(super) async fn job_at(&mut self, queue: &str, offset: usize) -> Result<Option<Value>, Error> {
        let page = self.require(vec![newest_jobs(queue, offset, 1)]).await?;
        Ok(page.into_iter().flat_map(jobs_of).next())
    }
}

/// Builds a request for jobs in descending order of creation time and ID.
pub(super) fn newest_jobs(queue: &str, offset: usize, limit: usize) -> Value {
    json!({ "cmd": "GetJobs", "queue": queue, "offset": offset, "limit": limit, "asc": false })
}

/// Returns the jobs of a `GetJobs` response.
pub(super) fn jobs_of(mut page: Value) -> Vec<Value> {
    match page["jobs"].take() {
        Value::Array(jobs) => jobs,
        _ => Vec::new(),
    }
}

/// Returns the number of jobs in all states of a `GetJobCounts` response.
pub(super) fn total_jobs(response: &Value) -> u64 {
    response["counts"].as_object().into_iter().flat_map(|counts| counts.values()).filter_map(Value::as_u64).sum()
}

fn encode(commands: &[Value]) -> Vec<BytesMut> {
    let encode_one = |command| {
        let mut encoded = BytesMut::new();
        write_json(&mut encoded, command);
        encoded
    };
    commands.iter().map(encode_one).collect()
}

fn refused(reason: String) -> Error {
    Error::Move(format!("The server refused a request: {reason}"))
}

fn failed(error: BackendError) -> Error {
    Error::Move(error.message)
}
