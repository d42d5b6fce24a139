//! Failed commits and replaced data, over real sockets.

use crate::host::Observer;
use crate::listener::Listener;
use crate::port::{OpenPort, bind};
use crate::{CommitError, DataVersion, Entrance, Host, Limits, StartError};
use onceover_broker::add_log::scripted::ScriptEvent;
use onceover_keyspace::Change;
use parking_lot::Mutex;
use std::io::{BufRead, BufReader, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use tokio::sync::watch;

/// Stores string keys that are written only once.
#[derive(Default)]
struct Disk {
    rows: Mutex<Vec<Change>>,
    version: watch::Sender<DataVersion>,
    is_full: AtomicBool,
    is_unreadable: AtomicBool,
    has_broken_clock: AtomicBool,
}

impl Observer for Arc<Disk> {}

impl Host for Arc<Disk> {
    fn now(&self) -> i64 {
        assert!(!self.has_broken_clock.swap(false, SeqCst), "a panic that the test wants");
        0
    }

    fn lets_in(&self, _: Option<&str>) -> bool {
        true
    }

    fn data_version(&self) -> watch::Receiver<DataVersion> {
        self.version.subscribe()
    }

    async fn load(&self) -> Result<(DataVersion, Vec<Change>), String> {
        let loaded = (*self.version.borrow(), self.rows.lock().clone());
        if self.is_unreadable.load(SeqCst) { Err("unreadable".to_owned()) } else { Ok(loaded) }
    }

    async fn commit(
        &self,
        version: DataVersion,
        changes: Vec<Change>,
        _: &mut Vec<ScriptEvent>,
    ) -> Result<(), CommitError> {
        if self.is_full.load(SeqCst) || version != *self.version.borrow() {
            return Err(CommitError { message: "the disk is full".to_owned(), is_locked: false });
        }
        self.rows.lock().extend(changes);
        Ok(())
    }
}

struct Connection(BufReader<TcpStream>);

impl Connection {
    fn to(listener: &(OpenPort, Listener)) -> Connection {
        Connection(BufReader::new(TcpStream::connect(listener.0.address).unwrap()))
    }

    fn ask(&mut self, line: &str) -> String {
        self.0.get_mut().write_all(format!("{line}\r\n").as_bytes()).unwrap();
        self.read()
    }

    /// Returns an empty line once the connection is closed.
    fn read(&mut self) -> String {
        let mut line = String::new();
        let _ = self.0.read_line(&mut line);
        line.trim_end().to_owned()
    }
}

fn start() -> (Arc<Disk>, (OpenPort, Listener), Connection) {
    let disk = Arc::new(Disk::default());
    let listener = Listener::start(Arc::clone(&disk), Limits::default()).unwrap();
    let listener = (listener.listen(bind(None, 0).unwrap(), &Entrance::Extra).unwrap(), listener);
    let mut connection = Connection::to(&listener);
    assert_eq!(connection.ask("set kept 1"), "+OK");
    (disk, listener, connection)
}

#[test]
fn a_failed_commit_is_an_error_and_keeps_what_was_acknowledged() {
    let (disk, _listener, mut connection) = start();
    disk.is_full.store(true, SeqCst);
    assert_eq!(connection.ask("set lost 1"), "-ERR Storage error: the disk is full");
    assert_eq!([connection.ask("exists kept"), connection.ask("exists lost")], [":1", ":0"]);
    disk.is_full.store(false, SeqCst);
    assert_eq!(connection.ask("set later 1"), "+OK");
}

#[test]
fn replaced_data_closes_connections_and_is_loaded() {
    let (disk, listener, mut connection) = start();
    disk.rows.lock().clear();
    disk.version.send_replace(1);
    assert_eq!(connection.read(), "");
    let mut connection = Connection::to(&listener);
    assert_eq!([connection.ask("dbsize"), connection.ask("set new 1")], [":0", "+OK"]);
}

#[test]
fn data_that_cannot_be_loaded_is_an_error_and_never_an_empty_database() {
    let (disk, listener, mut connection) = start();
    disk.is_unreadable.store(true, SeqCst);
    disk.version.send_replace(1);
    assert_eq!(connection.read(), "");
    let mut connection = Connection::to(&listener);
    let replies = ["dbsize", "select 1", "info cluster"].map(|line| connection.ask(line));
    assert_eq!(replies, ["-ERR Storage error: unreadable", "+OK", "$30"]);
    assert!(matches!(Listener::start(disk, Limits::default()), Err(StartError::Data(_))));
}

#[test]
fn a_panic_closes_connections_and_the_server_continues() {
    let (disk, listener, mut connection) = start();
    disk.has_broken_clock.store(true, SeqCst);
    // The panic may already have closed the connection.
    let _ = connection.0.get_mut().write_all(b"ping\r\n");
    assert_eq!(connection.read(), "");
    assert_eq!(Connection::to(&listener).ask("exists kept"), ":1");
}

#[test]
fn a_client_that_stops_sending_still_gets_its_replies() {
    let (_, _listener, mut connection) = start();
    assert_eq!(connection.ask("blpop list 0.01"), "*-1");
    connection.0.get_mut().write_all(b"set last 1\r\n").unwrap();
    connection.0.get_mut().shutdown(Shutdown::Write).unwrap();
    assert_eq!([connection.read(), connection.read()], ["+OK", ""]);
}

#[test]
fn the_port_is_on_loopback_and_cannot_be_shared() {
    let (_, listener, _) = start();
    assert!(listener.0.address.ip().is_loopback());
    assert!(matches!(bind(None, listener.0.address.port()), Err(StartError::PortInUse(_))));
}
