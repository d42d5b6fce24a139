//! One window per data file: a second start hands its arguments to the first and ends. Where the first cannot be found, the
//! lock of the data file refuses the second.

use onceover_broker::DataPlace;
use tauri::{App, AppHandle, Builder, Context, Wry};

/// What the first start does with the arguments of a second one, the program's name among them.
type OnSecond = fn(&AppHandle, Vec<String>);

/// A start that has found no earlier one on the session bus, where each has a name that is made of its data file.
#[cfg(target_os = "linux")]
pub struct Instance {
    /// What later starts activate.
    start: gtk::gio::SimpleAction,
}

#[cfg(target_os = "linux")]
impl Instance {
    /// `None` when an earlier start has taken over the arguments.
    pub fn claim(data: &DataPlace) -> Option<Instance> {
        let start = gtk::gio::SimpleAction::new("start", Some(gtk::glib::VariantTy::STRING_ARRAY));
        let is_first = own_or_hand_over(&bus_name(data), &start).unwrap_or_else(|error| {
            tracing::warn!("cannot check on the session bus whether Onceover is already running: {error}");
            true
        });
        is_first.then_some(Instance { start })
    }

    /// Builds the app, which hears of later starts once it runs.
    pub fn build(self, app: Builder<Wry>, context: Context, on_second: OnSecond) -> tauri::Result<App> {
        let app = app.build(context)?;
        let handle = app.handle().clone();
        self.start
            .connect_activate(move |_, args| on_second(&handle, args.and_then(|args| args.get()).unwrap_or_default()));
        Ok(app)
    }
}

#[cfg(target_os = "linux")]
fn bus_name(data: &DataPlace) -> String {
    use std::hash::{DefaultHasher, Hash, Hasher};

    let file = data.file();
    let mut hasher = DefaultHasher::new();
    std::path::absolute(&file).unwrap_or(file).hash(&mut hasher);
    format!("dev.onceover.desktop.d{:016x}", hasher.finish())
}

/// Whether the name is ours now. If not, its owner has been sent the arguments.
#[cfg(target_os = "linux")]
fn own_or_hand_over(name: &str, start: &gtk::gio::SimpleAction) -> Result<bool, gtk::glib::Error> {
    use gtk::gio::prelude::*;
    use gtk::gio::{Application, ApplicationFlags, Cancellable};

    let named = Application::new(Some(name), ApplicationFlags::empty());
    named.add_action(start);
    named.register(Cancellable::NONE)?;
    if let Some(bus) = named.dbus_connection().filter(|_| named.is_remote()) {
        named.activate_action(&start.name(), Some(&std::env::args().collect::<Vec<_>>().to_variant()));
        bus.flush_sync(Cancellable::NONE)?;
        return Ok(false);
    }
    // Dropping it would give the name up.
    std::mem::forget(named);
    Ok(true)
}

/// A start that looks for an earlier one while its app is built.
#[cfg(not(target_os = "linux"))]
pub struct Instance {
    /// A program is found by its name alone, so only the one on the account's own data is looked for.
    has_own_data: bool,
}

#[cfg(not(target_os = "linux"))]
impl Instance {
    /// Never `None`: nothing is known of other starts yet.
    pub fn claim(data: &DataPlace) -> Option<Instance> {
        let own = onceover_broker::common::config::default_data_folder(|name| std::env::var(name).ok());
        Some(Instance { has_own_data: own.map(DataPlace::Folder).as_ref() == Some(data) })
    }

    /// Builds the app, which hears of later starts once it runs. Ends the program if there is an earlier one.
    pub fn build(self, app: Builder<Wry>, context: Context, on_second: OnSecond) -> tauri::Result<App> {
        if !self.has_own_data {
            return app.build(context);
        }
        app.plugin(tauri_plugin_single_instance::init(move |app, args, _| on_second(app, args))).build(context)
    }
}
