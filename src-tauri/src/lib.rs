//! The desktop app. It starts the broker, opens the window, passes requests between them, and stops the broker on exit.
//!
//! It contains no broker logic: the UI queries `onceover_inspect` through the commands in `rpc`. The window opens even if the
//! broker cannot start or its port is in use, and shows the error.

mod app_state;
mod assets;
mod display;
mod file_dialog;
mod instance;
mod keychain;
mod log_tail;
mod notification;
mod rpc;
mod save;
#[cfg(target_os = "linux")]
mod session_bus;
mod settings_file;
mod shell;
mod tray;

use crate::app_state::{AppState, OpenError};
use crate::assets::UiAssets;
use crate::instance::Instance;
use crate::log_tail::LogTail;
use onceover_args::USAGE;
use onceover_args::desktop::{self, Action, Launch};
use onceover_backend::interrupt;
use onceover_broker::signals::Signals;
use onceover_broker::{DataLocation, STACK_BYTES};
use onceover_maintenance::{self as maintenance, Maintenance, TargetFlags};
use onceover_terminal as terminal;
use std::process::ExitCode;
use tauri::webview::WebviewWindowBuilder;
use tauri::{App, AppHandle, Manager, RunEvent, Runtime, Url};
use tauri_plugin_window_state::StateFlags;
use tracing_subscriber::EnvFilter;

const PROGRAM: &str = "onceover";

const FAILURE: u8 = 1;
const DATA_IN_USE: u8 = 4;
const INTERRUPTED: u8 = 130;

/// The main window's label, as in `tauri.conf.json` and in the capabilities.
const MAIN: &str = "main";

/// Notifies the UI that it should switch to another connection.
const CONNECTION_EVENT: &str = "dispatchEvent(new Event('onceover-place'))";

/// Runs the program until its window is closed.
pub fn run() -> ExitCode {
    match onceover_args::arguments().and_then(|args| desktop::parse(args, &|name| std::env::var(name).ok())) {
        Ok(Action::Run(launch)) => {
            display::prepare();
            open(*launch, init_logging()).err().unwrap_or(ExitCode::SUCCESS)
        }
        Ok(Action::Maintain(command, target, launch)) => maintain(command, target, &launch),
        Err(exit) => terminal::finish(PROGRAM, exit.print(|| onceover_version::text(PROGRAM))),
    }
}

/// Runs a maintenance command, by default on the database that the app would open.
fn maintain(command: Maintenance, target: TargetFlags, launch: &Launch) -> ExitCode {
    let config = match settings_file::load_for(&launch.config) {
        Ok(saved) => settings_file::merge(launch, &saved),
        Err(text) => return fail(&text, FAILURE),
    };
    // Only a move needs a confirmation, and this program has no such command.
    match maintenance::run(command, target, config, |_| false) {
        Ok(report) => print(&report),
        Err(error @ (maintenance::Error::Target(_) | maintenance::Error::Ephemeral)) => fail(&error.to_string(), USAGE),
        Err(error @ maintenance::Error::Interrupted(_)) => fail(&error.to_string(), INTERRUPTED),
        Err(error) => fail(&error.to_string(), FAILURE),
    }
}

fn open(launch: Launch, log: LogTail) -> Result<(), ExitCode> {
    let Some(instance) = Instance::claim(&launch.config.data) else { return Ok(()) };
    display::connect().map_err(|text| fail(text, FAILURE))?;
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().thread_stack_size(STACK_BYTES).build();
    let runtime = runtime.map_err(|error| fail(&format!("cannot start threads: {error}"), FAILURE))?;
    tauri::async_runtime::set(runtime.handle().clone());
    // Listens before the database is opened, so that an early signal is not missed.
    let signals = tauri::async_runtime::block_on(async { Signals::listen() })
        .map_err(|error| fail(&format!("cannot install signal handlers: {error}"), FAILURE))?;
    let is_ephemeral = launch.config.data == DataLocation::Memory;
    let (app, state) = if cfg!(target_os = "linux") {
        // Anything that can exit comes first. Building the app starts a thread that connects to X11, and that thread crashes
        // if an exit unloads Xlib in the meantime.
        let state = open_state(launch, log)?;
        (build_app(instance, is_ephemeral)?, state)
    } else {
        // Here, building the app is what exits a second instance, which must not touch the database.
        (build_app(instance, is_ephemeral)?, open_state(launch, log)?)
    };
    exit_on_signal(app.handle().clone(), signals);
    app.manage(state);
    app.run(|app, event| {
        // A click in the Dock does not start a second instance, so the window is shown here.
        #[cfg(target_os = "macos")]
        if let RunEvent::Reopen { .. } = event {
            show(app);
        }
        if let RunEvent::Exit = event {
            interrupt::begin_exit();
            tauri::async_runtime::block_on(interrupt::wait_for_changes());
            app.state::<AppState>().stop();
        }
    });
    Ok(())
}

fn open_state(launch: Launch, log: LogTail) -> Result<AppState, ExitCode> {
    AppState::open(launch, log).map_err(|OpenError::InUse(error)| {
        tracing::error!("{error}");
        fail("Onceover is already running with this data folder", DATA_IN_USE)
    })
}

fn build_app(instance: Instance, is_ephemeral: bool) -> Result<App, ExitCode> {
    let window_state = tauri_plugin_window_state::Builder::default()
        .with_state_flags(StateFlags::SIZE | StateFlags::POSITION | StateFlags::MAXIMIZED)
        .build();
    let app = rpc::with_commands(tauri::Builder::default());
    // The plugin saves the window's size and position in a file.
    let app = if is_ephemeral { app } else { app.plugin(window_state) };
    let app = app
        .on_window_event(shell::on_window_event)
        // Runs when the event loop starts, which is after the database is opened.
        .setup(|app| Ok(open_window(app.handle())?));
    instance
        .build(app, tauri::generate_context!(assets = UiAssets), on_second_instance)
        .map_err(|error| fail(&format!("cannot start the desktop app: {error}"), FAILURE))
}

/// Exits cleanly on Ctrl-C, logout, `kill` or a closed terminal.
fn exit_on_signal(app: AppHandle, mut signals: Signals) {
    tauri::async_runtime::spawn(async move {
        signals.next().await;
        tracing::info!("stopping");
        app.exit(0);
    });
}

/// Creates the window described in `tauri.conf.json`. Tauri does not create it, because the state must exist first.
fn open_window(app: &AppHandle) -> tauri::Result<()> {
    let config = app.config().app.windows.iter().find(|window| window.label == MAIN);
    let config = config.expect("tauri.conf.json describes the main window");
    let dev_url = app.config().build.dev_url.clone().filter(|_| tauri::is_dev());
    let window = configure_storage(app, WebviewWindowBuilder::from_config(app, config)?);
    // The window stays hidden until the UI has applied its theme, to avoid a flash of the wrong background.
    let window = window.visible(false).on_navigation(move |url| is_app_url(url, dev_url.as_ref())).build()?;
    shell::show_after_timeout(window);
    Ok(())
}

/// Keeps a window's web storage and caches in memory if the broker is ephemeral.
fn configure_storage<'a, R: Runtime>(
    app: &AppHandle<R>,
    window: WebviewWindowBuilder<'a, R, AppHandle<R>>,
) -> WebviewWindowBuilder<'a, R, AppHandle<R>> {
    if !app.state::<AppState>().is_ephemeral() {
        return window;
    }
    // Tauri creates the web view's folder unless it exists, although WebKit does not use it in incognito mode.
    let window = if cfg!(target_os = "linux") { window.data_directory("/dev/null".into()) } else { window };
    window.incognito(true)
}

/// Returns whether a URL belongs to the embedded UI. Navigation to any other URL is blocked.
fn is_app_url(url: &Url, dev_url: Option<&Url>) -> bool {
    url.scheme() == "tauri"
        || url.host_str() == Some("tauri.localhost")
        || dev_url.is_some_and(|dev| dev.origin() == url.origin())
}

/// Shows the window, and connects to the address that the second instance was given, if any.
fn on_second_instance(app: &AppHandle, args: Vec<String>) {
    show(app);
    if let Some(address) = args.into_iter().skip(1).find(|arg| desktop::is_address(arg)) {
        connect_to(app, &address);
    }
}

/// Sets the initial connection and notifies the UI, which requests it again.
fn connect_to<R: Runtime>(app: &AppHandle<R>, address: &str) {
    app.state::<AppState>().connections().set_startup_address(address);
    if let Some(Err(error)) = app.get_webview_window(MAIN).map(|window| window.eval(CONNECTION_EVENT)) {
        tracing::warn!("cannot switch the window to the requested connection: {error}");
    }
}

fn show<R: Runtime>(app: &AppHandle<R>) {
    let Some(window) = app.get_webview_window(MAIN) else { return };
    tray::set_visible(app, false);
    // Each step is tried even if the desktop rejects another.
    let results = [window.unminimize(), window.show(), window.set_focus()];
    for error in results.into_iter().filter_map(Result::err) {
        tracing::warn!("cannot show the window: {error}");
    }
}

fn init_logging() -> LogTail {
    let level = std::env::var("RUST_LOG").ok().filter(|level| !level.trim().is_empty());
    let filter =
        level.and_then(|level| EnvFilter::try_new(level.trim()).ok()).unwrap_or_else(|| EnvFilter::new("info"));
    let tail = LogTail::default();
    let writer = tail.clone();
    let builder =
        tracing_subscriber::fmt().with_env_filter(filter).with_writer(move || writer.writer()).with_ansi(false);
    tracing::dispatcher::set_global_default(builder.into()).expect("logging is set up once");
    // Panics are logged so that they appear in the UI's error report.
    std::panic::set_hook(Box::new(|panic| tracing::error!("{panic}")));
    tail
}

fn print(text: &str) -> ExitCode {
    terminal::print(text);
    terminal::finish(PROGRAM, 0)
}

fn fail(text: &str, code: u8) -> ExitCode {
    terminal::error(PROGRAM, text);
    ExitCode::from(code)
}
