//! What the web view needs of the system before it starts.

#[cfg(target_os = "linux")]
use std::path::Path;

/// On Linux, WebKit draws into buffers that it shares with the graphics device. With NVIDIA's own driver the window then
/// stays blank, and without a device the processor has to copy them: a third of a core for an idle page.
/// `WEBKIT_DISABLE_DMABUF_RENDERER` makes it draw directly. WebKit reads that variable when it is loaded, so the program
/// sets it and replaces itself with a new start (`exec`).
#[cfg(target_os = "linux")]
pub fn prepare() {
    use std::os::unix::process::CommandExt;
    const SWITCH: &str = "WEBKIT_DISABLE_DMABUF_RENDERER";
    if shares_buffers(Path::new("/")) || std::env::var_os(SWITCH).is_some() {
        return;
    }
    let Ok(program) = std::env::current_exe() else { return };
    let error = std::process::Command::new(program).args(std::env::args_os().skip(1)).env(SWITCH, "1").exec();
    eprintln!("onceover: the window may stay blank, because {SWITCH} could not be set: {error}");
}

/// Whether the system below `root` has a graphics device whose driver can share buffers.
#[cfg(target_os = "linux")]
fn shares_buffers(root: &Path) -> bool {
    const NVIDIA: [&str; 2] = ["proc/driver/nvidia", "sys/module/nvidia"];
    root.join("dev/dri").exists() && !NVIDIA.iter().any(|sign| root.join(sign).exists())
}

/// Nothing: only WebKit on Linux needs this.
#[cfg(not(target_os = "linux"))]
pub fn prepare() {}

/// Reaches the display before Tauri does, which panics where there is none.
///
/// # Errors
/// The text says what to do instead.
pub fn connect() -> Result<(), &'static str> {
    #[cfg(target_os = "linux")]
    if gtk::init().is_err() {
        return Err(
            "cannot open a display. Check DISPLAY or WAYLAND_DISPLAY, or use onceoverd, which does not need one.",
        );
    }
    Ok(())
}

#[cfg(all(test, target_os = "linux"))]
#[path = "display_tests.rs"]
mod display_tests;
