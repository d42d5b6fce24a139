//! Generates the man pages and shell completions that the Linux packages install.

use clap::Command;
use clap_complete::Shell;
use clap_mangen::Man;
use onceover_args::{daemon, desktop};
use std::path::Path;
use std::{fs, io};

/// Writes the man pages of both programs to `folder/man1`, and their completions to `folder/completions`.
pub fn generate(folder: &Path) -> io::Result<()> {
    let (pages, completions) = (folder.join("man1"), folder.join("completions"));
    fs::create_dir_all(&pages)?;
    fs::create_dir_all(&completions)?;
    for root in [daemon::command(), desktop::command()] {
        let name = root.get_name().to_owned();
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish] {
            clap_complete::generate_to(shell, &mut root.clone(), &name, &completions)?;
        }
        let mut root = root.disable_help_subcommand(true);
        root.build();
        for command in root.get_subcommands().chain([&root]) {
            write_man_page(command, &pages)?;
        }
    }
    Ok(())
}

fn write_man_page(command: &Command, folder: &Path) -> io::Result<()> {
    let page = Man::new(command.clone()).source(concat!("Onceover ", env!("CARGO_PKG_VERSION")));
    let mut roff = Vec::new();
    page.render(&mut roff)?;
    // The end of a help page has examples and tables, so man must not reflow it.
    fs::write(
        folder.join(page.get_filename()),
        String::from_utf8_lossy(&roff).replace(".SH EXTRA\n", ".SH NOTES\n.nf\n"),
    )
}
