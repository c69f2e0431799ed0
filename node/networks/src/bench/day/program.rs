//! Runs one command at a time as a child process, which never outlives the bench.

use std::{
    fs::File,
    io,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use actix_rt::time::sleep;
use minidlt_client_base::Notices;

use crate::bench::{cluster::tail, error::BenchError, process::Usage};

const POLL_EVERY: Duration = Duration::from_millis(10);
const PROGRESS_EVERY: Duration = Duration::from_secs(6);

pub struct Program {
    /// An absolute path.
    pub executable: PathBuf,
    /// Where commands run.
    pub directory: PathBuf,
    pub timeout: Duration,
    pub notices: Notices,
}

struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ended_already = self.0.kill().and_then(|()| self.0.wait());
    }
}

impl Program {
    /// `arguments` are split at spaces. Returns the command's peak memory in MiB, as last seen
    /// while it ran.
    pub async fn run(&self, arguments: &str) -> Result<f64, BenchError> {
        let log = self.directory.join("command.log");
        let not_run =
            |reason| BenchError::File { path: self.executable.clone(), action: "be run", reason };
        let failed = |status| BenchError::Command {
            arguments: arguments.into(),
            status,
            output: tail(&log),
        };
        let mut child = KillOnDrop(self.spawn(arguments, &log).map_err(not_run)?);
        let began = Instant::now();
        let mut last_note = began;
        let mut peak_mib: f64 = 0.0;
        while began.elapsed() < self.timeout {
            sleep(POLL_EVERY).await;
            peak_mib = peak_mib.max(Usage::of(child.0.id()).peak_mib);
            if let Some(status) = child.0.try_wait().map_err(not_run)? {
                return if status.success() {
                    Ok(peak_mib)
                } else {
                    Err(failed(status.to_string()))
                };
            }
            if last_note.elapsed() >= PROGRESS_EVERY {
                last_note = Instant::now();
                let output = tail(&log);
                let progress = output.lines().last().unwrap_or("running");
                self.notices
                    .note(format_args!("after {} s: {progress}", began.elapsed().as_secs()));
            }
        }
        Err(failed(format!("not finished after {} s", self.timeout.as_secs())))
    }

    fn spawn(&self, arguments: &str, log: &Path) -> io::Result<Child> {
        let output = File::create(log)?;
        let mut command = Command::new(&self.executable);
        command.args(arguments.split(' ')).current_dir(&self.directory);
        command.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output).spawn()
    }
}
