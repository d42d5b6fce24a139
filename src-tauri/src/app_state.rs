//! What the shell holds while it runs: the broker, who answers the window, and the app's stream of hints.

use crate::log_tail::LogTail;
use crate::{kept, notification};
use onceover_args::desktop::Launch;
use onceover_broker::{Broker, BrokerConfig, BrokerHandle, BrokerStatus, StartError};
use onceover_http::{Cors, Interface, Opening, Rules, Sockets};
use onceover_inspect::{Closed, Connections, Inspector, Settings};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tauri::async_runtime::JoinHandle;
use tokio::sync::watch;

/// Managed by Tauri, shared by all commands.
pub struct AppState {
    /// As the program was started.
    start: Launch,
    running: Mutex<Running>,
    /// Who answers now, for the page and for its stream of hints.
    seen: watch::Sender<Seen>,
    hints: Mutex<Option<JoinHandle<()>>>,
    log: LogTail,
    places: Connections,
    /// Whether the page was told that the window is to close, and has not answered.
    closing: AtomicBool,
}

/// What a restart replaces.
#[derive(Default)]
struct Running {
    /// None when it could not be opened.
    broker: Option<Broker>,
    /// Closes when it is dropped.
    http: Option<Arc<Interface>>,
    maintenance: Option<onceover_maintenance::Server>,
}

impl Running {
    /// What was acknowledged is in the file, replies on their way are sent.
    fn stop(&mut self) {
        // First, since WebSockets are clients of the broker.
        self.http = None;
        self.maintenance = None;
        if let Some(broker) = self.broker.take() {
            broker.stop();
        }
    }
}

/// The broker as the page sees it; another one after a restart.
#[derive(Clone)]
pub struct Seen {
    /// Who answers.
    pub inspector: Inspector,
    /// Its hints; none when it could not be opened.
    pub changes: Option<watch::Receiver<u64>>,
}

/// Why no window is opened.
#[derive(Debug)]
pub enum OpenError {
    /// Another broker runs with the same data.
    InUse(StartError),
}

impl AppState {
    /// Opens the data and lets clients in. Data that cannot be used, or a taken port, is told by the window.
    ///
    /// # Errors
    /// The data belongs to a running broker.
    pub fn open(start: Launch, log: LogTail) -> Result<AppState, OpenError> {
        let places = Connections::new(start.address.clone());
        let (running, seen) = begin(&start, &places)?;
        Ok(AppState {
            places,
            start,
            running: Mutex::new(running),
            seen: watch::Sender::new(seen),
            hints: Mutex::new(None),
            log,
            closing: AtomicBool::new(false),
        })
    }

    /// Who answers.
    pub fn inspector(&self) -> Inspector {
        self.seen.borrow().inspector.clone()
    }

    /// The present broker and those that follow it.
    pub fn brokers(&self) -> watch::Receiver<Seen> {
        self.seen.subscribe()
    }

    /// Starts a broker in the place of the present one, with the settings that are kept.
    ///
    /// # Errors
    /// The text says why there is none.
    pub fn restart(&self) -> Result<(), String> {
        let mut running = locked(&self.running);
        // The file must be free before it is opened again.
        running.stop();
        let (started, seen) = begin(&self.start, &self.places).map_err(|OpenError::InUse(error)| error.to_string())?;
        *running = started;
        self.seen.send_replace(seen);
        Ok(())
    }

    /// Whether closing the window is worth a question. The second time in a row it is not: the page does not answer.
    pub fn asks_before_closing(&self) -> bool {
        let running = locked(&self.running).broker.as_ref().is_some_and(runs);
        running && !self.closing.swap(true, Ordering::Relaxed)
    }

    /// The page has the question on the screen.
    pub fn page_decides(&self) {
        self.closing.store(false, Ordering::Relaxed);
    }

    /// The folder of the data file.
    pub fn data_folder(&self) -> PathBuf {
        let open = locked(&self.running).broker.as_ref().map(|broker| broker.handle().data_file());
        let file = open.unwrap_or_else(|| self.start.config.data.file());
        file.parent().map_or_else(|| PathBuf::from("."), Path::to_path_buf)
    }

    /// Places elsewhere that the page can look at.
    pub fn places(&self) -> &Connections {
        &self.places
    }

    /// The last lines of the log, oldest first.
    pub fn log_lines(&self) -> Vec<String> {
        self.log.lines()
    }

    /// The app's stream of hints from now on. The one before ends: the page was loaded again.
    pub fn stream(&self, hints: JoinHandle<()>) {
        if let Some(before) = locked(&self.hints).replace(hints) {
            before.abort();
        }
    }

    /// Stops the broker: what was acknowledged is in the file, replies on their way are sent.
    pub fn stop(&self) {
        locked(&self.running).stop();
    }
}

fn runs(broker: &Broker) -> bool {
    match broker.handle().status() {
        BrokerStatus::Listening { .. } | BrokerStatus::NotListening { .. } => true,
        BrokerStatus::Failed { .. } | BrokerStatus::Stopped => false,
    }
}

fn begin(start: &Launch, places: &Connections) -> Result<(Running, Seen), OpenError> {
    let place = kept::place(&start.config);
    let kept = match kept::load(&place) {
        Ok(kept) => kept,
        Err(message) => return Ok(closed(message, &start.config, places)),
    };
    let config = kept::merged(start, &kept);
    let addr = config.addr();
    match Broker::open(config.clone()) {
        Ok(broker) => {
            if let Err(error) = broker.listen(addr) {
                tracing::warn!("{error}");
            }
            let handle = broker.handle();
            let pinned = start.pinned.iter().map(|name| (*name).to_owned()).collect();
            let settings = Settings::keeping(kept, pinned, kept::keeper(place));
            let inspector =
                Inspector::new(handle.clone()).with_settings(settings.clone()).with_connections(places.clone());
            let inspector = inspector.with_alerts(notification::show);
            let http = serve_http(start, &handle, (inspector.clone(), &settings));
            let maintenance = onceover_maintenance::Server::start(handle.clone());
            let running = Running { broker: Some(broker), http, maintenance };
            Ok((running, Seen { inspector, changes: Some(handle.changes()) }))
        }
        Err(error @ StartError::DataInUse(_)) => Err(OpenError::InUse(error)),
        Err(
            error @ (StartError::Data(_)
            | StartError::Rows(_)
            | StartError::Tls(_)
            | StartError::Listen(_)
            | StartError::System(_)),
        ) => Ok(closed(error.to_string(), &config, places)),
    }
}

/// The HTTP interface, open unless it was switched off. Without it the app works all the same.
fn serve_http(start: &Launch, broker: &BrokerHandle, page: (Inspector, &Settings)) -> Option<Arc<Interface>> {
    let is_on = start.http_enabled.or(page.1.kept().http).unwrap_or(true);
    let cors = Cors::read(|name| std::env::var(name).ok(), broker.auth_tokens().is_empty()).unwrap_or_else(|error| {
        tracing::warn!("cross-origin requests are disabled: {error}");
        Cors::default()
    });
    let rules = Rules { opening: Opening::default(), cors, read_only: false };
    let runtime = tauri::async_runtime::handle().inner().clone();
    let interface = Interface::new(broker, page, rules, start.http_port, runtime);
    let opened = interface.and_then(|interface| {
        if is_on {
            interface.open(Sockets::bind_or_other(Opening::default().host, start.http_port)?)?;
        }
        Ok(interface)
    });
    opened.inspect_err(|error| tracing::error!("cannot start the HTTP API: {error}")).ok()
}

/// No broker, and why. Places elsewhere can be looked at all the same.
fn closed(message: String, config: &BrokerConfig, places: &Connections) -> (Running, Seen) {
    tracing::error!("{message}");
    let data_file = config.data.file().display().to_string();
    let closed = Closed { message, addr: config.addr(), data_file, at: now_ms() };
    let inspector = Inspector::closed(closed).with_connections(places.clone());
    (Running::default(), Seen { inspector, changes: None })
}

/// Both locks guard a value that is only replaced as a whole.
fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn now_ms() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_millis()).unwrap_or(i64::MAX)
}
