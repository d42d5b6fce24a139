//! Connects the MCP SDK to stdin and stdout, and adds two parts of JSON-RPC that it lacks: parse errors and batches.
//!
//! Protocol version 2025-03-26 requires batches. The SDK gets their messages one by one, and its responses are collected here.

use crate::mcp::arguments::with_data_as_text;
use rmcp::model::{ClientJsonRpcMessage, ErrorData};
use rmcp::transport::async_rw::DEFAULT_MAX_LINE_LENGTH;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::io::{self, BufRead, Read};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, DuplexStream};
use tokio::runtime::Handle;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::JoinHandle;

const PIPE_BYTES: usize = 64 * 1024;
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// What the reader tells the writer, before the SDK gets the messages concerned.
enum Event {
    Invalid(ErrorData),
    Batch(Batch),
    /// The request with this ID will get no response.
    Canceled(Value),
}

#[derive(Default)]
struct Batch {
    pending_ids: Vec<Value>,
    responses: Vec<Value>,
}

/// Returns the SDK's transport, and a task that ends once that transport is dropped and all responses are written.
pub fn start() -> ((DuplexStream, DuplexStream), JoinHandle<io::Result<()>>) {
    let (to_sdk, sdk_input) = tokio::io::duplex(PIPE_BYTES);
    let (sdk_output, from_sdk) = tokio::io::duplex(PIPE_BYTES);
    let (sender, receiver) = unbounded_channel();
    let runtime = Handle::current();
    // A read of stdin cannot be canceled, so a task would keep the runtime from shutting down.
    std::thread::spawn(move || read_requests(&runtime, to_sdk, &sender));
    ((sdk_input, sdk_output), tokio::spawn(write_responses(from_sdk, receiver)))
}

fn read_requests(runtime: &Handle, mut to_sdk: DuplexStream, sender: &UnboundedSender<Event>) -> io::Result<()> {
    let mut input = io::stdin().lock();
    let mut starts_line = true;
    loop {
        let mut bytes = Vec::new();
        if input.by_ref().take(DEFAULT_MAX_LINE_LENGTH as u64).read_until(b'\n', &mut bytes)? == 0 {
            return Ok(());
        }
        let ends_line = bytes.ends_with(b"\n");
        let mut events = Vec::new();
        // A line that is too long goes to the SDK in pieces, and the SDK rejects it.
        if starts_line && ends_line {
            bytes = unpack(bytes, &mut events);
        }
        starts_line = ends_line;
        for event in events {
            sender.send(event).map_err(io::Error::other)?;
        }
        runtime.block_on(to_sdk.write_all(&bytes))?;
    }
}

/// Returns the lines that the SDK should get for one line of input.
fn unpack(line: Vec<u8>, events: &mut Vec<Event>) -> Vec<u8> {
    let text = line.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&line);
    if text.trim_ascii().is_empty() {
        return Vec::new();
    }
    match serde_json::from_slice::<Value>(text) {
        Ok(Value::Array(mut messages)) if !messages.is_empty() => {
            let texts: Vec<&RawValue> = serde_json::from_slice(text).unwrap_or_default();
            for (message, text) in messages.iter_mut().zip(texts) {
                if let Some(call) = with_data_as_text(text) {
                    *message = call;
                }
            }
            unpack_batch(&messages, events)
        }
        Ok(message) => {
            events.extend(cancellation(&message));
            match serde_json::from_slice(text).ok().and_then(with_data_as_text) {
                Some(call) => format!("{call}\n").into_bytes(),
                None => line,
            }
        }
        Err(error) => {
            events.push(Event::Invalid(ErrorData::parse_error(format!("Parse error: {error}"), None)));
            Vec::new()
        }
    }
}

fn unpack_batch(messages: &[Value], events: &mut Vec<Event>) -> Vec<u8> {
    let mut batch = Batch::default();
    let mut lines = Vec::new();
    for message in messages {
        let line = format!("{message}\n");
        let id = &message["id"];
        match serde_json::from_slice::<ClientJsonRpcMessage>(line.as_bytes()) {
            Ok(ClientJsonRpcMessage::Request(_)) if !batch.pending_ids.contains(id) => {
                batch.pending_ids.push(id.clone());
                lines.extend(line.bytes());
            }
            Ok(ClientJsonRpcMessage::Request(_)) | Err(_) => {
                batch.responses.push(error_response(id, &ErrorData::invalid_request("Invalid request", None)));
            }
            Ok(_) => lines.extend(line.bytes()),
        }
    }
    events.push(Event::Batch(batch));
    events.extend(messages.iter().filter_map(cancellation));
    lines
}

fn cancellation(message: &Value) -> Option<Event> {
    if message["method"] != "notifications/cancelled" {
        return None;
    }
    Some(Event::Canceled(message["params"]["requestId"].clone()))
}

fn error_response(id: &Value, error: &ErrorData) -> Value {
    json!({ "jsonrpc": "2.0", "id": id, "error": error })
}

async fn write_responses(from_sdk: DuplexStream, mut events: UnboundedReceiver<Event>) -> io::Result<()> {
    let (_, mut output) = rmcp::transport::stdio();
    let mut responses = BufReader::new(from_sdk).lines();
    let mut batches: Vec<Batch> = Vec::new();
    let mut is_closed = false;
    while !is_closed {
        let mut lines = Vec::new();
        tokio::select! {
            // A batch must be known before its first response is read.
            biased;
            Some(event) = events.recv() => match event {
                Event::Invalid(error) => lines.push(error_response(&Value::Null, &error).to_string()),
                Event::Batch(batch) => batches.push(batch),
                Event::Canceled(id) => {
                    for batch in &mut batches {
                        batch.pending_ids.retain(|pending| *pending != id);
                    }
                }
            },
            line = responses.next_line() => match line? {
                Some(line) => lines.extend(collect(&mut batches, line)),
                None => is_closed = true,
            },
        }
        for batch in std::mem::take(&mut batches) {
            if !is_closed && !batch.pending_ids.is_empty() {
                batches.push(batch);
            } else if !batch.responses.is_empty() {
                lines.push(Value::Array(batch.responses).to_string());
            }
        }
        for line in lines {
            output.write_all(format!("{line}\n").as_bytes()).await?;
            output.flush().await?;
        }
    }
    Ok(())
}

/// Adds a response to the batch that waits for it. Returns the line if no batch does.
fn collect(batches: &mut [Batch], line: String) -> Option<String> {
    let response: Value = serde_json::from_str(&line).unwrap_or_default();
    for batch in batches {
        if let Some(index) = batch.pending_ids.iter().position(|id| *id == response["id"]) {
            batch.pending_ids.swap_remove(index);
            batch.responses.push(response);
            return None;
        }
    }
    Some(line)
}
