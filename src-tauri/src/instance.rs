//! One window per data file: a second start hands its arguments to the first and ends. Where the first cannot be found, the
//! lock of the data file refuses the second.

use onceover_broker::DataPlace;
use tauri::{AppHandle, Builder, Wry};

/// What the first start does with the arguments of a second one, the program's name among them.
type OnSecond = fn(&AppHandle, Vec<String>);

/// The first is found on the session bus, by a name that is made of its data file.
#[cfg(target_os = "linux")]
pub fn single(app: Builder<Wry>, data: &DataPlace, on_second: OnSecond) -> Builder<Wry> {
    use std::hash::{DefaultHasher, Hash, Hasher};

    let file = data.file();
    let mut hasher = DefaultHasher::new();
    std::path::absolute(&file).unwrap_or(file).hash(&mut hasher);
    let name = format!("dev.onceover.desktop.d{:016x}", hasher.finish());
    let plugin = tauri::plugin::Builder::<Wry>::new("single-instance").setup(move |app, _| {
        if let Err(error) = own_or_hand_over(&name, app.clone(), on_second) {
            tracing::warn!("the session bus does not tell whether Onceover runs already: {error}");
        }
        Ok(())
    });
    app.plugin(plugin.build())
}

/// Ends the program if another one owns the name.
#[cfg(target_os = "linux")]
fn own_or_hand_over(name: &str, app: AppHandle, on_second: OnSecond) -> Result<(), gio::glib::Error> {
    use gio::prelude::*;

    let start = gio::SimpleAction::new("start", Some(gio::glib::VariantTy::STRING_ARRAY));
    start.connect_activate(move |_, args| on_second(&app, args.and_then(|args| args.get()).unwrap_or_default()));
    let instance = gio::Application::new(Some(name), gio::ApplicationFlags::empty());
    instance.add_action(&start);
    instance.register(gio::Cancellable::NONE)?;
    if let Some(bus) = instance.dbus_connection().filter(|_| instance.is_remote()) {
        instance.activate_action(&start.name(), Some(&std::env::args().collect::<Vec<_>>().to_variant()));
        bus.flush_sync(gio::Cancellable::NONE)?;
        std::process::exit(0);
    }
    // Dropping it would give the name up.
    std::mem::forget(instance);
    Ok(())
}

/// A program is found by its name alone, so only the one on the account's own data is looked for.
#[cfg(not(target_os = "linux"))]
pub fn single(app: Builder<Wry>, data: &DataPlace, on_second: OnSecond) -> Builder<Wry> {
    let own = onceover_broker::common::config::default_data_folder(|name| std::env::var(name).ok());
    if own.map(DataPlace::Folder).as_ref() != Some(data) {
        return app;
    }
    app.plugin(tauri_plugin_single_instance::init(move |app, args, _| on_second(app, args)))
}
