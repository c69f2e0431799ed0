//! Signals that end the program, for commands that must clean up or report what they did until
//! then.

use std::{fmt, fs, future, io};

use actix_rt::signal::unix::{self, SignalKind, signal};

/// A signal that asks the program to end.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Signal {
    /// Ctrl-C.
    Interrupt,
    Terminate,
    /// The terminal was closed.
    HangUp,
}

impl Signal {
    /// The exit code that shells give to a process that this signal ended: 128 and the signal's
    /// number.
    pub const fn exit_code(self) -> u8 {
        match self {
            Self::Interrupt => 128 + 2,
            Self::Terminate => 128 + 15,
            Self::HangUp => 128 + 1,
        }
    }
}

impl fmt::Display for Signal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Interrupt => "SIGINT",
            Self::Terminate => "SIGTERM",
            Self::HangUp => "SIGHUP",
        })
    }
}

/// Receives the signals. Once it exists, they no longer end the process. So its owner must poll it
/// wherever it waits, and must not block.
pub struct Interrupts {
    interrupt: unix::Signal,
    terminate: unix::Signal,
    /// `None` if SIGHUP is ignored or handled elsewhere.
    hang_up: Option<unix::Signal>,
    last: Option<Signal>,
}

impl Interrupts {
    /// Must be called within a runtime.
    pub fn listen() -> io::Result<Self> {
        let hang_up = if hang_up_is_ignored() { None } else { Some(signal(SignalKind::hangup())?) };
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hang_up,
            last: None,
        })
    }

    /// Like [`Self::listen`], but leaves SIGHUP to the caller, which handles it itself.
    pub fn listen_beside_hang_up() -> io::Result<Self> {
        let interrupt = signal(SignalKind::interrupt())?;
        let terminate = signal(SignalKind::terminate())?;
        Ok(Self { interrupt, terminate, hang_up: None, last: None })
    }

    /// The result of `work`, unless a signal comes first: then `work` is dropped.
    pub async fn until_interrupted<T>(
        &mut self,
        work: impl Future<Output = T>,
    ) -> Result<T, Signal> {
        tokio::select! {
            biased;
            signal = self.next() => Err(signal),
            done = work => Ok(done),
        }
    }

    /// The next signal. No signal is lost if this future is dropped and `next` is called again.
    pub async fn next(&mut self) -> Signal {
        let signal = tokio::select! {
            _ = self.interrupt.recv() => Signal::Interrupt,
            _ = self.terminate.recv() => Signal::Terminate,
            () = heard(&mut self.hang_up) => Signal::HangUp,
        };
        *self.last.insert(signal)
    }

    /// The last signal that [`Self::next`] has returned.
    pub fn last(&self) -> Option<Signal> {
        self.last
    }
}

async fn heard(signal: &mut Option<unix::Signal>) {
    match signal {
        Some(signal) => {
            signal.recv().await;
        }
        None => future::pending().await,
    }
}

/// Whether this process was started to outlive its terminal, as with `nohup`. Catching SIGHUP would
/// undo that. Only Linux shows which signals are ignored.
fn hang_up_is_ignored() -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    ignored
        .and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok())
        .is_some_and(|mask| mask & 1 != 0)
}
