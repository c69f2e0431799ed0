//! Builds `disk.c` and preloads it into a node. It injects a fault, such as an I/O error or a power
//! failure, at a selected change to the node's files.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use minidlt_integration::{program, root};
use tempfile::TempDir;

/// What happens at the selected change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// SIGKILL instead of the change.
    Kill,
    /// A torn write: half of the bytes are written, then SIGKILL.
    Torn,
    /// A power failure: SIGKILL, and all data that was not synced is lost.
    Power,
    /// The change fails with EIO, as on a broken disk.
    Broken,
    /// The change fails with ENOSPC, as on a full disk.
    Full,
}

impl Fault {
    pub const ALL: [Self; 5] = [Self::Kill, Self::Torn, Self::Power, Self::Broken, Self::Full];

    fn word(self) -> &'static str {
        match self {
            Self::Kill => "kill",
            Self::Torn => "torn",
            Self::Power => "power",
            Self::Broken => "5",
            Self::Full => "28",
        }
    }

    /// Tells whether the fault kills the process.
    pub fn kills(self) -> bool {
        matches!(self, Self::Kill | Self::Torn | Self::Power)
    }

    /// Tells whether this fault, at this change, differs from the other faults.
    pub fn suits(self, change: &Change) -> bool {
        match self {
            Self::Torn => matches!(change.call.as_str(), "write" | "pwrite"),
            Self::Full => !matches!(change.call.as_str(), "fsync" | "fdatasync" | "unlink"),
            Self::Kill | Self::Power | Self::Broken => true,
        }
    }
}

/// A change to a file in the node's data directory.
#[derive(Debug, Clone)]
pub struct Change {
    pub call: String,
    /// Path relative to the data directory.
    pub path: String,
}

impl Change {
    /// Tells whether this syncs a batch of votes.
    pub fn syncs_votes(&self) -> bool {
        self.call == "fdatasync" && self.path.starts_with("signer-")
    }

    /// Tells whether a promise of the node depends on this change: a write or sync of the signer's
    /// log or the ledger's log. The index does not count, since the node can rebuild it.
    pub fn is_of_a_log(&self) -> bool {
        let of_log = self.path.ends_with(".log")
            && !self.path.contains("LOG")
            && !self.path.starts_with("index/");
        of_log && matches!(self.call.as_str(), "write" | "pwrite" | "fsync" | "fdatasync")
    }
}

/// The built library, and its trace of one node's changes.
pub struct Disk {
    folder: TempDir,
    data: PathBuf,
    /// If set, the number of a fault counts only changes by this call to files with this in their
    /// path.
    pub only: Option<[&'static str; 2]>,
}

impl Disk {
    /// Builds the library for the node with this data directory. Returns the reason if that is not
    /// possible.
    pub fn under(data: &Path) -> Result<Self, String> {
        let folder = tempfile::tempdir().map_err(|error| error.to_string())?;
        let source = root().join("integration/tests/fault_points/disk.c");
        let mut compiler = Command::new("cc");
        compiler.args(["-shared", "-fPIC", "-O2", "-Wall", "-Wextra", "-Werror", "-o"]);
        let output = compiler.arg(folder.path().join("disk.so")).arg(source).arg("-ldl").output();
        let output = output.map_err(|error| format!("cc: {error}"))?;
        if !output.status.success() {
            return Err(format!("cc: {}", String::from_utf8_lossy(&output.stderr)));
        }
        Ok(Self { folder, data: data.to_owned(), only: None })
    }

    fn trace(&self) -> PathBuf {
        self.folder.path().join("trace")
    }

    /// First words of a command that runs a program with the library. `fault` is the number of a
    /// change, from 1, and what happens there. Without it no fault happens.
    pub fn words(&self, fault: Option<(usize, Fault)>) -> Vec<String> {
        // The trace of the previous run must not remain.
        let _none_yet = fs::remove_file(self.trace());
        let mut words = vec![
            "env".to_owned(),
            format!("LD_PRELOAD={}", self.folder.path().join("disk.so").display()),
            format!("FAULT_UNDER={}", self.data.display()),
            format!("FAULT_TRACE={}", self.trace().display()),
        ];
        if let Some((at, fault)) = fault {
            words.extend([format!("FAULT_AT={at}"), format!("FAULT_DO={}", fault.word())]);
            let only = self.only.into_iter().flatten();
            words.extend(
                ["FAULT_CALL", "FAULT_FILE"]
                    .iter()
                    .zip(only)
                    .map(|(name, value)| format!("{name}={value}")),
            );
        }
        words
    }

    /// Prepares the program with these [`Self::words`].
    pub fn program(&self, fault: Option<(usize, Fault)>) -> Command {
        program(&self.words(fault).iter().map(String::as_str).collect::<Vec<_>>())
    }

    /// Returns the changes since the last call of [`Self::words`].
    pub fn changes(&self) -> Vec<Change> {
        let text = fs::read_to_string(self.trace()).unwrap_or_default();
        let change = |line: &str| {
            let (_, rest) = line.split_once(' ').expect("a number first");
            let (call, path) = rest.split_once(' ').expect("a call, then a path");
            let path = Path::new(path).strip_prefix(&self.data).expect("below the data");
            Change { call: call.to_owned(), path: path.display().to_string() }
        };
        text.lines().map(change).collect()
    }
}
