//! Formats the workers of BullMQ and Bull queues, for `onceoverd queues` and MCP.

use onceover_backend::{Queue, WorkerConnection};
use onceover_terminal as terminal;
use onceover_views::text::queue::describe_worker;
use onceover_views::text::words::visible;
use serde_json::{Value, json};

/// The most workers of one queue that a summary names.
const NAMED_MAX: usize = 10;

/// Prints to stderr, because scripts expect one line for each queue on stdout.
pub fn print(queues: &[Queue]) {
    for queue in queues.iter().filter(|queue| !queue.worker_connections.is_empty()) {
        terminal::note(format!("\nWorkers of {}:", visible(&queue.name.to_string())));
        for worker in &queue.worker_connections {
            terminal::note(format!("  {}", describe_worker(worker)));
        }
    }
}

/// Returns a queue's workers in parentheses, or nothing if none is known.
pub fn summary(queue: &Queue) -> String {
    let workers = &queue.worker_connections;
    if workers.is_empty() {
        return String::new();
    }
    let mut named: Vec<String> = workers.iter().take(NAMED_MAX).map(describe_worker).collect();
    if workers.len() > NAMED_MAX {
        named.push(format!("and {} more", workers.len() - NAMED_MAX));
    }
    format!(" ({})", named.join("; "))
}

pub fn to_json(worker: &WorkerConnection) -> Value {
    json!({ "address": worker.address, "name": worker.name, "connectedMs": worker.age_ms() })
}
