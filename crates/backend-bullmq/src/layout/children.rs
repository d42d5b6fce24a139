//! Lists the children of a job in a flow. BullMQ stores their results and errors with their names, but only the names
//! are needed.

use crate::transport::budget::BATCH_SIZE;
use crate::transport::connection::Connection;
use crate::transport::error;
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, number, size, text};
use onceover_backend::budget::ROUND_TRIP_BYTES;
use onceover_backend::{Error, FlowLink, LinkKind};
use redis::{Pipeline, Value, cmd};

/// The `COUNT` of one scan.
const SCAN_COUNT: usize = 20;
/// Maximum number of finished children whose names are read in one command.
const NAMES_MAX: i64 = 1_000;

/// Returns some of the jobs that a job waits or waited for, and whether there are more. A user without permission gets none.
pub async fn read(conn: &Connection, keyspace: &Keyspace, id: &str) -> Result<(Vec<String>, bool), Error> {
    let (links, has_more) = read_links(conn, &keyspace.key(id), SCAN_COUNT).await?;
    Ok((links.into_iter().map(|link| link.name).collect(), has_more))
}

/// Works like [`read`], for the job with this Redis key. Each scan stops after about `limit` children.
pub async fn read_links(conn: &Connection, hash: &str, limit: usize) -> Result<(Vec<FlowLink>, bool), Error> {
    let key = |kind: &str| format!("{hash}:{kind}");
    // `unsuccessful` has the children that caused the parent to fail.
    let scans = [("SSCAN", "dependencies", 1), ("ZSCAN", "unsuccessful", 2)];
    let mut commands = Pipeline::new();
    for (command, kind, _) in scans {
        commands.cmd(command).arg(key(kind)).arg(0).arg("COUNT").arg(SCAN_COUNT);
    }
    commands.cmd("EXISTS").arg(key("processed"));
    commands.cmd("EXISTS").arg(key("failed"));
    let responses = conn.try_query(&commands).await?;
    let link = |name, is_pending| FlowLink { name, kind: LinkKind::Child, is_pending: Some(is_pending) };
    let mut links = Vec::new();
    let mut has_more = false;
    for ((command, kind, step), response) in scans.into_iter().zip(&responses) {
        let (mut names, mut cursor) = parse_scan(response, step);
        while names.len() < limit
            && let Some(from) = &cursor
        {
            let response = conn.query_one(cmd(command).arg(key(kind)).arg(from).arg("COUNT").arg(BATCH_SIZE)).await?;
            let (found, next) = parse_scan(&response, step);
            names.extend(found);
            cursor = next;
        }
        has_more |= cursor.is_some();
        links.extend(names.into_iter().map(|name| link(name, kind == "dependencies")));
    }
    for (kind, exists) in ["processed", "failed"].into_iter().zip(responses.iter().skip(scans.len())) {
        if number(exists) == Some(1) {
            let (names, more) = hash_fields(conn, &key(kind)).await?;
            links.extend(names.into_iter().map(|name| link(name, false)));
            has_more |= more;
        }
    }
    Ok((links, has_more))
}

/// Returns field names of a hash whose values can be large, and whether there are more.
async fn hash_fields(conn: &Connection, key: &str) -> Result<(Vec<String>, bool), Error> {
    let query = async |command: &mut Pipeline| Ok::<_, Error>(conn.try_query(command).await?.pop().unwrap_or_default());
    let headroom = conn.headroom().await?;
    // A child's name is its queue and ID, so it is about as long as the name of the hash.
    let names_max = NAMES_MAX.min((headroom.budget() / key.len()) as i64);
    if number(&query(Pipeline::new().cmd("HLEN").arg(key)).await?).is_some_and(|length| length <= names_max) {
        let fields = query(Pipeline::new().cmd("HKEYS").arg(key)).await?;
        if !error::is_unavailable(&fields) {
            return Ok((list(&fields).iter().filter_map(text).collect(), false));
        }
    }
    // `HSCAN` returns values too, and even with `COUNT 1` all fields of one hash bucket.
    let has_headroom = headroom.check_read("results", 2 * ROUND_TRIP_BYTES as u64).is_ok();
    let (mut fields, mut cursor, mut bytes) = (Vec::new(), Some("0".to_owned()), 0);
    while let Some(from) =
        cursor.as_ref().filter(|_| has_headroom && fields.len() < SCAN_COUNT && bytes < headroom.budget())
    {
        let response = query(Pipeline::new().cmd("HSCAN").arg(key).arg(from).arg("COUNT").arg(1)).await?;
        let (found, next) = parse_scan(&response, 2);
        fields.extend(found);
        (cursor, bytes) = (next, bytes + size(&response));
    }
    Ok((fields, cursor.is_some()))
}

/// Returns every `step`th item of a scan's response, and the cursor unless the scan is complete.
pub fn parse_scan(response: &Value, step: usize) -> (Vec<String>, Option<String>) {
    let [cursor, items] = list(response) else { return (Vec::new(), None) };
    (list(items).iter().step_by(step).filter_map(text).collect(), text(cursor).filter(|cursor| cursor != "0"))
}
