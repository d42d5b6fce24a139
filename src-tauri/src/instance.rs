//! Keeps one app instance per database. A second instance forwards its arguments to the first and exits. If it cannot find the
//! first, the database lock stops it.

use onceover_broker::DataLocation;
use tauri::{App, AppHandle, Builder, Context, Wry};

/// Handles the arguments of a second instance, which include the program name.
type SecondInstanceHandler = fn(&AppHandle, Vec<String>);

/// The first instance for a database. It owns a session bus name derived from the database path.
#[cfg(target_os = "linux")]
pub struct Instance {
    /// The action that later instances activate.
    action: gtk::gio::SimpleAction,
}

#[cfg(target_os = "linux")]
impl Instance {
    /// Returns `None` if another instance is running, after forwarding the arguments to it.
    pub fn claim(data: &DataLocation) -> Option<Instance> {
        let action = gtk::gio::SimpleAction::new("start", Some(gtk::glib::VariantTy::STRING_ARRAY));
        // Any number of ephemeral instances can run side by side.
        let is_first = *data == DataLocation::Memory
            || acquire_or_forward(&bus_name(data), &action).unwrap_or_else(|error| {
                tracing::warn!("cannot check on the session bus whether Onceover is already running: {error}");
                true
            });
        is_first.then_some(Instance { action })
    }

    /// Builds the app, which calls `on_second` for each later instance.
    pub fn build(self, app: Builder<Wry>, context: Context, on_second: SecondInstanceHandler) -> tauri::Result<App> {
        let app = app.build(context)?;
        let handle = app.handle().clone();
        self.action
            .connect_activate(move |_, args| on_second(&handle, args.and_then(|args| args.get()).unwrap_or_default()));
        Ok(app)
    }
}

#[cfg(target_os = "linux")]
fn bus_name(data: &DataLocation) -> String {
    use std::hash::{DefaultHasher, Hash, Hasher};

    let file = data.file();
    let mut hasher = DefaultHasher::new();
    std::path::absolute(&file).unwrap_or(file).hash(&mut hasher);
    format!("dev.onceover.desktop.d{:016x}", hasher.finish())
}

/// Returns true if the bus name was acquired. Otherwise sends the arguments to its owner.
#[cfg(target_os = "linux")]
fn acquire_or_forward(name: &str, action: &gtk::gio::SimpleAction) -> Result<bool, gtk::glib::Error> {
    use gtk::gio::prelude::*;
    use gtk::gio::{Application, ApplicationFlags, Cancellable};

    let application = Application::new(Some(name), ApplicationFlags::empty());
    application.add_action(action);
    application.register(Cancellable::NONE)?;
    if let Some(bus) = application.dbus_connection().filter(|_| application.is_remote()) {
        application.activate_action(&action.name(), Some(&std::env::args().collect::<Vec<_>>().to_variant()));
        bus.flush_sync(Cancellable::NONE)?;
        return Ok(false);
    }
    // Dropping the application would release the name.
    std::mem::forget(application);
    Ok(true)
}

/// An instance that checks for an earlier one while its app is built.
#[cfg(not(target_os = "linux"))]
pub struct Instance {
    /// The plugin identifies instances by program name only, so it is used only for the default data folder.
    uses_default_folder: bool,
}

#[cfg(not(target_os = "linux"))]
impl Instance {
    /// Always returns `Some`, because other instances are detected later, in `build`.
    pub fn claim(data: &DataLocation) -> Option<Instance> {
        let default = onceover_broker::common::config::default_data_folder(|name| std::env::var(name).ok());
        Some(Instance { uses_default_folder: default.map(DataLocation::Folder).as_ref() == Some(data) })
    }

    /// Builds the app, which calls `on_second` for each later instance. Exits the process if an earlier instance is running.
    pub fn build(self, app: Builder<Wry>, context: Context, on_second: SecondInstanceHandler) -> tauri::Result<App> {
        if !self.uses_default_folder {
            return app.build(context);
        }
        app.plugin(tauri_plugin_single_instance::init(move |app, args, _| on_second(app, args))).build(context)
    }
}
