//! The desktop shell: it opens the broker, opens the window, carries requests between the two, and stops the broker at exit.
//!
//! No rule of the broker and no text about a decision stands here: the window asks `onceover_inspect`, through the two
//! commands of [`rpc`]. The window opens also when the broker cannot be opened or its port is taken, and says so.

mod app_state;
mod display;
mod instance;
mod kept;
mod log_tail;
mod notification;
mod page;
mod rpc;
mod save;
mod shell;
mod visit;

use crate::app_state::{AppState, OpenError};
use crate::instance::Instance;
use crate::log_tail::LogTail;
use crate::page::Page;
use onceover_args::USAGE;
use onceover_args::desktop::{self, Action, Launch};
use onceover_broker::signals::Signals;
use onceover_maintenance::{self as maintenance, Maintenance, TargetFlags};
use std::process::ExitCode;
use tauri::webview::WebviewWindowBuilder;
use tauri::{App, AppHandle, Manager, RunEvent, Runtime, Url};
use tauri_plugin_window_state::StateFlags;
use tracing_subscriber::EnvFilter;

const FAILURE: u8 = 1;
const DATA_IN_USE: u8 = 4;
const INTERRUPTED: u8 = 130;

/// The main window's label, as in `tauri.conf.json` and in the capabilities.
const MAIN: &str = "main";

/// The page listens for this when it is to look elsewhere.
const PLACE: &str = "dispatchEvent(new Event('onceover-backend'))";

/// Runs the program until its window is closed.
pub fn run() -> ExitCode {
    match desktop::parse(std::env::args().skip(1).collect(), &|name| std::env::var(name).ok()) {
        Ok(Action::Run(start)) => {
            display::prepare();
            open(*start, start_log()).err().unwrap_or(ExitCode::SUCCESS)
        }
        Ok(Action::Maintain(command, target, start)) => maintain(command, target, &start),
        Err(exit) => exit.print(|| onceover_version::text("onceover")),
    }
}

/// Runs a maintenance command, by default on the database that the app would open.
fn maintain(command: Maintenance, target: TargetFlags, start: &Launch) -> ExitCode {
    let config = match kept::load(&kept::place(&start.config)) {
        Ok(kept) => kept::merged(start, &kept),
        Err(text) => return fail(&text, FAILURE),
    };
    match maintenance::run(command, target, config) {
        Ok(report) => print(&report),
        Err(error @ maintenance::Error::Target(_)) => fail(&error.to_string(), USAGE),
        Err(error @ maintenance::Error::Interrupted(_)) => fail(&error.to_string(), INTERRUPTED),
        Err(error) => fail(&error.to_string(), FAILURE),
    }
}

fn open(start: Launch, log: LogTail) -> Result<(), ExitCode> {
    let Some(instance) = Instance::claim(&start.config.data) else { return Ok(()) };
    display::connect().map_err(|text| fail(text, FAILURE))?;
    // Before the data is opened, so that a signal that comes early is not missed.
    let signals = tauri::async_runtime::block_on(async { Signals::listen() })
        .map_err(|error| fail(&format!("cannot install signal handlers: {error}"), FAILURE))?;
    let (app, desk) = if cfg!(target_os = "linux") {
        // Whatever may end the program comes first. Building the app starts a thread that connects to X11, and it crashes
        // when an exit unloads Xlib meanwhile.
        let desk = open_desk(start, log)?;
        (build_app(instance)?, desk)
    } else {
        // Here it is building the app that ends a second start, which must not touch the data.
        (build_app(instance)?, open_desk(start, log)?)
    };
    end_when_asked(app.handle().clone(), signals);
    app.manage(desk);
    app.run(|app, event| {
        // A click in the Dock, which starts no second program that could bring the window back.
        #[cfg(target_os = "macos")]
        if let RunEvent::Reopen { .. } = event {
            show(app);
        }
        if let RunEvent::Exit = event {
            app.state::<AppState>().stop();
        }
    });
    Ok(())
}

fn open_desk(start: Launch, log: LogTail) -> Result<AppState, ExitCode> {
    AppState::open(start, log).map_err(|OpenError::InUse(error)| {
        tracing::error!("{error}");
        fail("Onceover is already running with this data folder", DATA_IN_USE)
    })
}

fn build_app(instance: Instance) -> Result<App, ExitCode> {
    let place = tauri_plugin_window_state::Builder::default()
        .with_state_flags(StateFlags::SIZE | StateFlags::POSITION | StateFlags::MAXIMIZED)
        .build();
    let app = rpc::with_commands(tauri::Builder::default())
        .plugin(place)
        .on_window_event(shell::on_window_event)
        // Runs when the event loop does, that is after the data was opened.
        .setup(|app| Ok(open_window(app.handle())?));
    instance
        .build(app, tauri::generate_context!(assets = Page), on_second_start)
        .map_err(|error| fail(&format!("cannot start the desktop app: {error}"), FAILURE))
}

/// Ctrl-C, a logout, `kill` or a closed terminal end the program as its own window does.
fn end_when_asked(app: AppHandle, mut signals: Signals) {
    tauri::async_runtime::spawn(async move {
        signals.next().await;
        tracing::info!("stopping");
        app.exit(0);
    });
}

/// The window stands in `tauri.conf.json`, but is made only when there is something that can answer it.
fn open_window(app: &AppHandle) -> tauri::Result<()> {
    let config = app.config().app.windows.iter().find(|window| window.label == MAIN);
    let config = config.expect("tauri.conf.json describes the main window");
    let dev_url = app.config().build.dev_url.clone().filter(|_| tauri::is_dev());
    let window = WebviewWindowBuilder::from_config(app, config)?;
    // Not to be seen before the page has its colours: whichever the theme is, no other one flashes up first.
    let window = window.visible(false).on_navigation(move |url| is_ours(url, dev_url.as_ref())).build()?;
    shell::show_late(window);
    Ok(())
}

/// The page never leaves what is built in: links to other places do nothing.
fn is_ours(url: &Url, dev_url: Option<&Url>) -> bool {
    url.scheme() == "tauri"
        || url.host_str() == Some("tauri.localhost")
        || dev_url.is_some_and(|dev| dev.origin() == url.origin())
}

/// A second start shows this window, at the address that it was given.
fn on_second_start(app: &AppHandle, args: Vec<String>) {
    show(app);
    if let Some(address) = args.into_iter().skip(1).find(|arg| desktop::is_address(arg)) {
        look_at(app, &address);
    }
}

/// The page asks where to begin once more.
fn look_at<R: Runtime>(app: &AppHandle<R>, address: &str) {
    app.state::<AppState>().places().begin_at(address);
    if let Some(Err(error)) = app.get_webview_window(MAIN).map(|window| window.eval(PLACE)) {
        tracing::warn!("cannot switch the window to the requested connection: {error}");
    }
}

fn show<R: Runtime>(app: &AppHandle<R>) {
    let Some(window) = app.get_webview_window(MAIN) else { return };
    // Whatever of it a desktop refuses, the rest still helps to find the window.
    let results = [window.unminimize(), window.show(), window.set_focus()];
    for error in results.into_iter().filter_map(Result::err) {
        tracing::warn!("cannot show the window: {error}");
    }
}

fn start_log() -> LogTail {
    let filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new("info"));
    let tail = LogTail::default();
    let writer = tail.clone();
    tracing_subscriber::fmt().with_env_filter(filter).with_writer(move || writer.writer()).with_ansi(false).init();
    // A fault's place and reason belong into the report that the window offers.
    std::panic::set_hook(Box::new(|fault| tracing::error!("{fault}")));
    tail
}

fn print(text: &str) -> ExitCode {
    println!("{text}");
    ExitCode::SUCCESS
}

fn fail(text: &str, code: u8) -> ExitCode {
    eprintln!("onceover: {text}");
    ExitCode::from(code)
}
