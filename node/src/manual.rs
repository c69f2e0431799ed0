//! `minidlt manual`: writes manual pages and shell completions, for a package. They come from the
//! definitions by which the arguments are parsed. The program writes them itself, so that nothing
//! else has to be compiled for this.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use clap::Args;
use clap_complete::Shell;
use minidlt_client::ClientError;

use crate::failure::Failure;

const SHELLS: [Shell; 3] = [Shell::Bash, Shell::Zsh, Shell::Fish];

/// Write a manual page for each command, and completions for bash, zsh and fish
#[derive(Debug, Args)]
#[command(hide = true)]
pub struct Manual {
    /// The output directory; created if it does not exist
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

impl Manual {
    pub fn run(self, program: &clap::Command) -> Result<(), Failure> {
        write(&self.directory, program).map_err(|reason| {
            ClientError::File { path: self.directory, action: "be written to", reason }.into()
        })
    }
}

pub fn write(directory: &Path, program: &clap::Command) -> io::Result<()> {
    fs::create_dir_all(directory)?;
    for shell in SHELLS {
        // A copy, because this adds commands such as `help`.
        clap_complete::generate_to(shell, &mut program.clone(), "minidlt", directory)?;
    }
    clap_mangen::generate_to(program.clone(), directory)
}
