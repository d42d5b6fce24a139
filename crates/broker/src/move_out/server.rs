//! The bunqueue server that queues move to.

use crate::common::error::DataError;
use bytes::BytesMut;
use onceover_client::{Address, Broker};
use onceover_engine::model::ids::JobId;
use onceover_place::{Cause, Failure, Place};
use onceover_wire::encode::command::push_batch;
use onceover_wire::json::write_json;
use serde_json::{Value, json};

/// A job as it is sent.
pub(super) struct Parcel {
    pub(super) id: JobId,
    pub(super) has_key: bool,
    /// For PUSHB.
    pub(super) entry: BytesMut,
}

pub(super) struct Server {
    broker: Broker,
    place: String,
}

impl Server {
    pub(super) async fn open(address: &str, token: Option<String>) -> Result<Server, DataError> {
        let unknown =
            || DataError::Move("The address must be bunqueue://HOST:PORT or bunqueue://TOKEN@HOST:PORT.".into());
        let address = Address::parse(address).ok_or_else(unknown)?.map_err(failed)?.or_token(token);
        let place = address.place();
        let broker = Broker::open(address).await.map_err(failed)?;
        // It could be this very broker, which would confirm each job and then remove it.
        if !broker.is_bunqueue() {
            return Err(DataError::Move(format!(
                "{place} is an Onceover. Bring the data there by backup and restore."
            )));
        }
        Ok(Server { broker, place })
    }

    /// Host and port.
    pub(super) fn place(&self) -> &str {
        &self.place
    }

    pub(super) fn title(&self) -> &str {
        self.broker.title()
    }

    /// The answer to a command that must not be refused.
    pub(super) async fn ask(&self, command: &Value) -> Result<Value, DataError> {
        let mut packed = BytesMut::new();
        write_json(&mut packed, command);
        self.broker.send(&packed).await.map_err(failed)
    }

    /// The answer to a command, or why it was refused.
    pub(super) async fn offer(&self, command: &[u8]) -> Result<Result<Value, String>, DataError> {
        match self.broker.send(command).await {
            Err(Failure { cause: Cause::Other, text }) => Ok(Err(text)),
            answer => answer.map(Ok).map_err(failed),
        }
    }

    pub(super) async fn is_paused(&self, queue: &str) -> Result<bool, DataError> {
        Ok(self.ask(&json!({ "cmd": "IsPaused", "queue": queue })).await?["paused"] == true)
    }

    pub(super) async fn set_paused(&self, queue: &str, paused: bool) -> Result<(), DataError> {
        self.ask(&json!({ "cmd": if paused { "Pause" } else { "Resume" }, "queue": queue })).await.map(drop)
    }

    /// Sends jobs. For each: why the server does not have it afterwards.
    pub(super) async fn push(&self, queue: &str, parcels: &[Parcel]) -> Result<Vec<Option<String>>, DataError> {
        if let Ok(refusals) = self.push_together(queue, parcels).await? {
            return Ok(refusals);
        }
        // One that is refused must not keep the others here.
        let mut refusals = Vec::new();
        for parcel in parcels {
            match self.push_together(queue, std::slice::from_ref(parcel)).await? {
                Ok(one) => refusals.extend(one),
                Err(why) if self.has(&parcel.id).await? => return Err(DataError::Move(why)),
                Err(why) => refusals.push(Some(why)),
            }
        }
        Ok(refusals)
    }

    async fn push_together(
        &self,
        queue: &str,
        parcels: &[Parcel],
    ) -> Result<Result<Vec<Option<String>>, String>, DataError> {
        let answer = self.offer(&push_batch(queue, parcels.iter().map(|parcel| &parcel.entry[..]))).await?;
        let refusal = |parcel: &Parcel, id: &Value| {
            (id.as_str() != Some(&parcel.id.to_string())).then(|| format!("job {id} holds its key there."))
        };
        Ok(answer.map(|answer| parcels.iter().enumerate().map(|(at, one)| refusal(one, &answer["ids"][at])).collect()))
    }

    async fn has(&self, id: &JobId) -> Result<bool, DataError> {
        Ok(self.ask(&json!({ "cmd": "GetState", "id": id.to_string() })).await?["state"] != "unknown")
    }
}

fn failed(failure: Failure) -> DataError {
    DataError::Move(failure.text)
}
