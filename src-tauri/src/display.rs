//! Prepares the display before the web view starts.

#[cfg(target_os = "linux")]
use std::path::Path;

/// Disables WebKit's DMA-BUF renderer where it does not work well. With NVIDIA's proprietary driver the window stays blank, and
/// without a graphics device the CPU copies the buffers, which costs a third of a core when idle. WebKit reads
/// `WEBKIT_DISABLE_DMABUF_RENDERER` when it is loaded, so the program sets the variable and restarts itself with `exec`.
#[cfg(target_os = "linux")]
pub fn prepare() {
    use std::os::unix::process::CommandExt;
    const VARIABLE: &str = "WEBKIT_DISABLE_DMABUF_RENDERER";
    if supports_dma_buf(Path::new("/")) || std::env::var_os(VARIABLE).is_some() {
        return;
    }
    let Ok(program) = std::env::current_exe() else { return };
    let error = std::process::Command::new(program).args(std::env::args_os().skip(1)).env(VARIABLE, "1").exec();
    onceover_terminal::warn(&format!("The window may stay blank, because {VARIABLE} could not be set: {error}"));
}

/// Returns whether the system mounted at `root` has a graphics device whose driver supports DMA-BUF.
#[cfg(target_os = "linux")]
fn supports_dma_buf(root: &Path) -> bool {
    const NVIDIA: [&str; 2] = ["proc/driver/nvidia", "sys/module/nvidia"];
    root.join("dev/dri").exists() && !NVIDIA.iter().any(|path| root.join(path).exists())
}

/// Does nothing, because only WebKit on Linux needs preparation.
#[cfg(not(target_os = "linux"))]
pub fn prepare() {}

/// Connects to the display before Tauri does, because Tauri panics if there is none.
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
