//! What the sample application's producers add, and when.

use onceover_views::api::request::NewAdd;
use serde_json::{Value, json};

pub const QUEUES: [&str; 4] = ["docs", "search", "emails", "sales"];
const DOCS: usize = 0;
const SEARCH: usize = 1;
const EMAILS: usize = 2;
const SALES: usize = 3;
const ROUND_SECONDS: u32 = 20;
/// The name and key of the job that fails. The first report waits for it forever.
pub const EXPORT: &str = "export-sales";
/// The name of the job that runs long enough to miss an edit.
pub const PUBLISH: &str = "publish";

pub struct ScriptedAdd {
    /// An index into [`QUEUES`].
    pub queue: usize,
    pub add: NewAdd,
    pub payload: Value,
    pub waits_for_export: bool,
}

/// Returns the adds of one second. The lost edit and the stuck key happen once, and the rest in every round.
pub fn adds_at(second: u32) -> Vec<ScriptedAdd> {
    let report = || keyed(SALES, "send-report", "daily-report", json!({ "report": "daily" }));
    let save = |title| keyed(DOCS, PUBLISH, "doc-7", json!({ "doc": 7, "title": title }));
    let mut adds = match second {
        0 => vec![
            keyed(SALES, EXPORT, EXPORT, json!({ "table": "sales" })),
            ScriptedAdd { waits_for_export: true, ..report() },
            save("Draft"),
        ],
        2 => vec![save("Final")],
        _ => Vec::new(),
    };
    let user = 42 + second / ROUND_SECONDS;
    adds.extend(match second % ROUND_SECONDS {
        0 => vec![welcome(user), welcome(user), digest(user), search(user, "c")],
        1 => vec![search(user, "cof")],
        3 => vec![digest(user), search(user, "coffee"), report()],
        7 | 11 => vec![digest(user)],
        _ => Vec::new(),
    });
    adds
}

fn keyed(queue: usize, name: &str, key: &str, payload: Value) -> ScriptedAdd {
    let add = NewAdd { name: name.to_owned(), dedup_id: Some(key.to_owned()), ..NewAdd::default() };
    ScriptedAdd { queue, add, payload, waits_for_export: false }
}

fn welcome(user: u32) -> ScriptedAdd {
    let mut scripted = keyed(EMAILS, "welcome", &format!("welcome-{user}"), json!({ "user": user }));
    scripted.add.ttl_ms = Some(60_000);
    scripted
}

fn digest(user: u32) -> ScriptedAdd {
    let mut scripted = keyed(EMAILS, "digest", &format!("digest-{user}"), json!({ "user": user }));
    scripted.add = NewAdd { ttl_ms: Some(15_000), extend: true, delay_ms: Some(18_000), ..scripted.add };
    scripted
}

fn search(user: u32, text: &str) -> ScriptedAdd {
    let mut scripted = keyed(SEARCH, "search", &format!("search-{user}"), json!({ "text": text }));
    scripted.add = NewAdd { replace: true, delay_ms: Some(5_000), ..scripted.add };
    scripted
}
