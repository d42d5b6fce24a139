//! Persists the newest entries of the add log across restarts. The entries are opaque to this crate.

use rusqlite::Connection;

/// Replaces the stored entries.
pub(crate) fn write(conn: &mut Connection, texts: &[String]) -> rusqlite::Result<()> {
    let all = conn.transaction()?;
    all.execute("DELETE FROM last_adds", [])?;
    let mut insert = all.prepare("INSERT INTO last_adds (entry) VALUES (?1)")?;
    texts.iter().try_for_each(|text| insert.execute([text]).map(drop))?;
    drop(insert);
    all.commit()
}

/// Removes the entries and returns them in order. Does not write to the file if there are none.
pub(crate) fn take(conn: &mut Connection) -> rusqlite::Result<Vec<String>> {
    let all = conn.transaction()?;
    let mut select = all.prepare("SELECT entry FROM last_adds ORDER BY number")?;
    let texts: Vec<String> = select.query_map([], |row| row.get(0))?.collect::<rusqlite::Result<_>>()?;
    drop(select);
    if !texts.is_empty() {
        all.execute("DELETE FROM last_adds", [])?;
    }
    all.commit()?;
    Ok(texts)
}

#[cfg(test)]
mod last_adds_tests {
    use crate::fixtures::TempDir;
    use crate::{SqliteStore, Storage};

    #[test]
    fn saved_adds_are_returned_once_at_the_next_start() {
        let folder = TempDir::new();
        let open = || Box::new(SqliteStore::open(&folder.file()).unwrap());
        let mut store = open();
        assert_eq!(store.take_add_log().unwrap(), [""; 0]);
        store.save_add_log(&["old".to_owned()]).unwrap();
        let texts = ["{\"a\": 1}", "注文"].map(str::to_owned);
        store.save_add_log(&texts).unwrap();
        store.close().unwrap();
        let mut store = open();
        assert_eq!(store.take_add_log().unwrap(), texts);
        assert_eq!(store.take_add_log().unwrap(), [""; 0]);
    }
}
