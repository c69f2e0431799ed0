//! Runs a command as a terminal does: it can receive Ctrl-C, and its output is read while it runs.

use std::{
    io::{BufRead, BufReader, Read, pipe},
    os::unix::process::CommandExt,
    process::{Child, Command},
    sync::mpsc::{Receiver, channel},
    thread,
    time::{Duration, Instant},
};

use crate::process::{PATIENCE, ended, signal};

/// A command in its own process group, as a shell starts it.
pub struct Foreground {
    child: Child,
    lines: Receiver<String>,
    /// All lines that were read until now, from stdout and stderr.
    pub seen: Vec<String>,
}

impl Foreground {
    pub fn start(mut command: Command) -> Self {
        // One pipe for both outputs, so that their lines stay in order.
        let (reader, writer) = pipe().expect("a pipe");
        command
            .stdout(writer.try_clone().expect("a second handle"))
            .stderr(writer)
            .process_group(0);
        let child = command.spawn().unwrap_or_else(|error| panic!("{command:?}: {error}"));
        // The `Command` holds further handles of the pipe. While they are open, the pipe does not
        // end.
        drop(command);
        Self { child, lines: lines_of(reader), seen: Vec::new() }
    }

    /// Waits for a line that contains this text.
    pub fn wait_for(&mut self, part: &str, limit: Duration) {
        let deadline = Instant::now() + limit;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            match self.lines.recv_timeout(left) {
                Ok(line) => self.seen.push(line),
                Err(error) => panic!(
                    "{part:?} is not printed ({error}); printed was:\n{}",
                    self.seen.join("\n")
                ),
            }
            if self.seen.last().is_some_and(|line| line.contains(part)) {
                return;
            }
        }
    }

    /// Sends SIGINT to the process group, as a terminal does on Ctrl-C. Returns the exit code.
    pub fn interrupt(&mut self) -> Option<i32> {
        signal("INT", -i64::from(self.child.id()));
        self.end()
    }

    /// Waits until the command ends. Returns the exit code.
    pub fn end(&mut self) -> Option<i32> {
        let status = ended(&mut self.child, "the command");
        // Reads the rest of the output, up to the end of the pipe.
        while let Ok(line) = self.lines.recv_timeout(PATIENCE) {
            self.seen.push(line);
        }
        status.code()
    }

    /// In MiB.
    pub fn peak_memory(&self) -> u64 {
        crate::process::peak_memory(self.child.id())
    }

    pub fn saw(&self, part: &str) -> bool {
        self.seen.iter().any(|line| line.contains(part))
    }
}

impl Drop for Foreground {
    fn drop(&mut self) {
        // The command is still running only if the test has failed.
        let _gone_already = self.child.kill();
        let _reaped = self.child.wait();
    }
}

/// Reads lines on a separate thread, so that a test can wait for a line with a time limit.
fn lines_of(from: impl Read + Send + 'static) -> Receiver<String> {
    let (to, lines) = channel();
    thread::spawn(move || {
        for line in BufReader::new(from).lines().map_while(Result::ok) {
            if to.send(line).is_err() {
                return;
            }
        }
    });
    lines
}
