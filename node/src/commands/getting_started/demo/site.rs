//! The place of a demo's network, and what its user types to start and to stop it.

use std::{
    fmt, fs, io,
    path::{self, Path, PathBuf},
};

use minidlt_config::typed;

use super::process::{self, Process};
use crate::say::note;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Site {
    /// The absolute path of the network's directory, which is also in the command lines of its
    /// nodes.
    pub directory: PathBuf,
    /// `minidlt demo`, or the script that calls it.
    pub command: String,
}

impl Site {
    pub fn new(directory: &Path, command: &str) -> io::Result<Self> {
        let whole = match fs::canonicalize(directory) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => path::absolute(directory),
            found => found,
        };
        Ok(Self { directory: whole?, command: command.into() })
    }

    pub fn stop_command(&self) -> String {
        format!("{} stop --dir {}", self.command, typed(&self.directory))
    }

    /// Stops all nodes that were started here, by any run. Names those that somebody started by
    /// hand.
    pub fn stop(&self) {
        self.end(&Process::all(&self.directory));
        for (id, name) in process::started_by_hand(&self.directory) {
            note(format_args!(
                "{name} is still running, because it was started manually; to stop it: kill {id}"
            ));
        }
    }

    /// Stops these nodes, and reports this.
    pub fn end(&self, nodes: &[Process]) {
        if nodes.is_empty() {
            return note(format_args!(
                "nothing to stop: no node of {self} runs that {} has started",
                self.command
            ));
        }
        Process::end_all(nodes);
        note(format_args!("stopped: {} nodes", nodes.len()));
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.directory.display().fmt(f)
    }
}
