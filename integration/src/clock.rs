//! Clocks that a test sets.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{Cluster, process::program};

/// A clock for nodes and commands, shifted by the preloaded library of `faketime`. The monotonic
/// clock is not changed, as when an administrator sets a clock.
pub struct Clock {
    file: PathBuf,
    words: Vec<String>,
    /// The nodes that have used this clock.
    processes: Vec<u32>,
}

impl Clock {
    /// Creates a clock that is right. Returns the reason if that is not possible here.
    pub fn of(cluster: &Cluster, node: usize) -> Result<Self, String> {
        Self::in_file(cluster.directory.path().join(format!("clock{node}")))
    }

    /// The same without a cluster. The file gets the difference to the real time.
    pub fn in_file(file: PathBuf) -> Result<Self, String> {
        let found = Command::new("faketime")
            .args(["-m", "-f", "+0", "sh", "-c", r#"echo "$LD_PRELOAD""#])
            .output();
        let found = found.map_err(|error| format!("faketime: {error}"))?;
        let library = String::from_utf8_lossy(&found.stdout).trim().to_owned();
        if !found.status.success() || library.is_empty() {
            return Err(String::from_utf8_lossy(&found.stderr).trim().to_owned());
        }
        let words = [
            "env".to_owned(),
            format!("LD_PRELOAD={library}"),
            format!("FAKETIME_TIMESTAMP_FILE={}", file.display()),
            // The library reads the file once a second.
            "FAKETIME_CACHE_DURATION=1".to_owned(),
            "FAKETIME_DONT_FAKE_MONOTONIC=1".to_owned(),
        ];
        let clock = Self { file, words: words.into(), processes: Vec::new() };
        clock.set("+0");
        Ok(clock)
    }

    /// Sets the difference to the real time, in seconds, such as `-3600`. Renaming is atomic, so
    /// the library never reads a partly written file.
    pub fn set(&self, seconds: &str) {
        let new = self.file.with_extension("new");
        fs::write(&new, seconds)
            .and_then(|()| fs::rename(&new, &self.file))
            .expect("the clock's file is written");
    }

    pub fn start(&mut self, cluster: &mut Cluster, node: usize) {
        cluster.start_node_by(node, &self.words());
        self.processes.push(cluster.pid(node));
    }

    /// Prepares the program under test with this clock.
    pub fn program(&self) -> Command {
        program(&self.words())
    }

    fn words(&self) -> Vec<&str> {
        self.words.iter().map(String::as_str).collect()
    }
}

impl Drop for Clock {
    /// Removes two small files that the library leaves for each process.
    fn drop(&mut self) {
        for process in &self.processes {
            for name in [format!("faketime_shm_{process}"), format!("sem.faketime_sem_{process}")] {
                let _none = fs::remove_file(Path::new("/dev/shm").join(name));
            }
        }
    }
}
