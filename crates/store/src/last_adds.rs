//! Stores the add log. Its entries and its state are opaque to this crate.

use crate::writer::row_id;
use rusqlite::{Connection, OptionalExtension, Result, Row, params};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredAdd {
    pub number: u64,
    pub entry: String,
    pub payload: Option<Vec<u8>>,
}

/// The changes of one transaction, which are applied in this order.
#[derive(Debug, Default)]
pub struct AddLogChange<'a> {
    pub deletes_all: bool,
    pub deleted: &'a [u64],
    pub written: &'a [StoredAdd],
    pub state: &'a str,
}

/// Overwrites what it deletes, so that a cleared log leaves no payload in a free page.
pub(crate) fn write(conn: &Connection, change: &AddLogChange<'_>) -> Result<()> {
    conn.pragma_update_and_check(None, "secure_delete", true, |_| Ok(()))?;
    let written = write_rows(conn, change);
    conn.pragma_update_and_check(None, "secure_delete", false, |_| Ok(()))?;
    written
}

fn write_rows(conn: &Connection, change: &AddLogChange<'_>) -> Result<()> {
    let transaction = conn.unchecked_transaction()?;
    write_state(conn, change.state)?;
    if change.deletes_all {
        conn.execute("DELETE FROM last_adds", [])?;
    }
    let mut delete = conn.prepare_cached("DELETE FROM last_adds WHERE number = ?1")?;
    for number in change.deleted {
        delete.execute([row_id(*number)])?;
    }
    let mut put = conn.prepare_cached("REPLACE INTO last_adds (number, entry, payload) VALUES (?1, ?2, ?3)")?;
    for add in change.written {
        put.execute(params![row_id(add.number), add.entry, add.payload])?;
    }
    transaction.commit()
}

pub(crate) fn write_state(conn: &Connection, state: &str) -> Result<()> {
    conn.prepare_cached("REPLACE INTO add_log_state VALUES (1, ?1)")?.execute([state]).map(drop)
}

pub(crate) fn read_state(conn: &Connection) -> Result<Option<String>> {
    conn.query_row("SELECT state FROM add_log_state", [], |row| row.get(0)).optional()
}

pub(crate) fn read_after(conn: &Connection, after: u64, bytes_max: usize) -> Result<Vec<StoredAdd>> {
    let mut select =
        conn.prepare_cached("SELECT number, entry, payload FROM last_adds WHERE number > ?1 ORDER BY number")?;
    let mut adds = Vec::new();
    let mut bytes = 0;
    for add in select.query_map([row_id(after)], read_add)? {
        let add = add?;
        bytes += add.entry.len() + add.payload.as_ref().map_or(0, Vec::len);
        adds.push(add);
        if bytes >= bytes_max {
            break;
        }
    }
    Ok(adds)
}

/// Returns an empty entry for a value of the wrong type, so that one damaged row does not hide the others.
fn read_add(row: &Row<'_>) -> Result<StoredAdd> {
    let number: i64 = row.get(0)?;
    Ok(StoredAdd {
        number: number.cast_unsigned(),
        entry: row.get(1).unwrap_or_default(),
        payload: row.get(2).unwrap_or_default(),
    })
}

#[cfg(test)]
mod last_adds_tests {
    use super::{AddLogChange, StoredAdd};
    use crate::fixtures::TempDir;
    use crate::{SqliteStore, Storage, with_suffix};

    fn add(number: u64, entry: &str) -> StoredAdd {
        StoredAdd { number, entry: entry.to_owned(), payload: None }
    }

    #[test]
    fn changes_remain_after_they_are_loaded() {
        let folder = TempDir::new();
        let mut store = SqliteStore::open(&folder.file()).unwrap();
        assert_eq!(store.load_add_log_state().unwrap(), None);
        store.save_add_log(&AddLogChange { written: &[add(1, "a"), add(2, "b")], ..AddLogChange::default() }).unwrap();
        let written = [StoredAdd { payload: Some(vec![0, 1]), ..add(2, "注文") }, add(7, "c")];
        store
            .save_add_log(&AddLogChange { deleted: &[1], written: &written, state: "saved", deletes_all: false })
            .unwrap();
        store.stage_add_log_state("staged".to_owned());
        assert_eq!(store.load_add_log_state().unwrap().unwrap(), "saved");
        store.commit_keyspace(&[]).unwrap();
        assert_eq!(store.load_add_log_state().unwrap().unwrap(), "staged");
        assert_eq!(store.load_adds(0, 100).unwrap(), written);
        assert_eq!(store.load_adds(0, 1).unwrap(), written[..1]);
        assert_eq!(store.load_adds(2, 100).unwrap(), written[1..]);
    }

    #[test]
    fn a_cleared_log_leaves_no_bytes_behind() {
        let folder = TempDir::new();
        let mut store = SqliteStore::open(&folder.file()).unwrap();
        for repeats in [10, 5_000, 20] {
            let written: Vec<StoredAdd> = (1..50).map(|number| add(number, &"hunter".repeat(repeats))).collect();
            store.save_add_log(&AddLogChange { written: &written, ..AddLogChange::default() }).unwrap();
        }
        store.save_add_log(&AddLogChange { deletes_all: true, ..AddLogChange::default() }).unwrap();
        for suffix in ["", "-wal"] {
            let bytes = std::fs::read(with_suffix(&folder.file(), suffix)).unwrap();
            assert!(!bytes.windows(6).any(|part| part == b"hunter"), "the file with the suffix `{suffix}`");
        }
    }
}
