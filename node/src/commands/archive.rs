//! `minidlt archive`: saves the chain in a directory, and keeps that up.

use std::{
    io::{self, Write as _},
    net::{SocketAddr, TcpListener},
    path::PathBuf,
    time::{Duration, Instant},
};

use minidlt_actors::api::health;
use minidlt_client::{
    Progress,
    archive::{Coverage, Run},
    block_on,
    time::parse_duration,
};
use minidlt_config::Recipient;
use minidlt_networks::interrupt::{Interrupts, Signal};
use minidlt_protocol::types::Height;
use thiserror::Error;
use tokio::sync::watch;

use crate::{check::time_left, failure::Failure, flags::connect::Connect, output::write_file, progress::Meter, say};

/// Limit: the longest `--every`.
const LONGEST_WAIT: Duration = Duration::from_secs(24 * 3_600);

/// Save the chain in a directory of files that never change, or add what is new
///
/// Each block is checked from the genesis on, so no node is trusted. minidlt verify and minidlt restore read the
/// directory. Exits with 1 if the archive may lack blocks of the network.
#[derive(Debug, clap::Args)]
pub struct ArchiveCommand {
    /// Keep the archive in this directory; it is made if it is missing
    #[arg(value_name = "ARCHIVE")]
    directory: PathBuf,
    #[command(flatten)]
    connect: Connect,
    /// Ask this node, https://HOST:PORT; may be repeated [default: all of the user's own]
    #[arg(long, value_name = "URL")]
    node: Vec<String>,
    /// Go on with new blocks, until Ctrl-C; if no node answers, wait for one
    #[arg(long)]
    follow: bool,
    /// Gather new blocks for this long, and write them as one file
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = every)]
    every: Duration,
    /// Also save the private records of the user's organisation, encrypted to the key in this certificate
    ///
    /// A purge does not reach them there.
    #[arg(long, value_name = "CERTIFICATE")]
    private: Option<PathBuf>,
    /// Leave out private records that all nodes of the organisation lack, and name them; they may be lost for good
    #[arg(long, requires = "private", conflicts_with = "follow")]
    without_lost: bool,
    /// Serve /metrics at this loopback address, such as 127.0.0.1:3404
    #[arg(long, value_name = "ADDRESS", requires = "follow")]
    health_listen: Option<SocketAddr>,
    /// Write the metrics to this file whenever the archive is complete, for the textfile collector of Prometheus
    #[arg(long, value_name = "FILE")]
    metrics_file: Option<PathBuf>,
}

fn every(text: &str) -> Result<Duration, String> {
    let time = parse_duration(text)?;
    if time <= LONGEST_WAIT { Ok(time) } else { Err("at most 24h".into()) }
}

#[derive(Debug, Error)]
enum NotArchived {
    #[error("--health-listen {0}: {1}")]
    Listen(SocketAddr, io::Error),
    #[error("interrupted by {0} at block {1}; the same command goes on")]
    Interrupted(Signal, Height),
}

impl ArchiveCommand {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let mut interrupts = Interrupts::listen()?;
            let session = self.connect.session(&self.node)?;
            let recipient = self.private.as_deref().map(Recipient::load).transpose()?;
            let mut run = Run::open(&self.directory, session.clone(), self.every)?;
            if let Some(recipient) = recipient {
                run = run.with_private(session, recipient, self.without_lost)?;
            }
            let ended = interrupts.unless_told(self.keep_up(&mut run)).await;
            // What was checked is kept, however it ended.
            let saved = run.save();
            match ended {
                Ok(ended) => ended.and(saved.map_err(Failure::from)),
                Err(signal) => {
                    saved?;
                    Err(Failure::interrupted(signal, NotArchived::Interrupted(signal, run.saved().height)))
                }
            }
        })
    }

    async fn keep_up(&self, run: &mut Run) -> Result<(), Failure> {
        let (mut told, shown) = (run.saved(), watch::Sender::new(run.saved()));
        if let Some(address) = self.health_listen {
            let saved = shown.subscribe();
            let start = |listener| health::start_metrics(move || metrics(*saved.borrow()), listener);
            let started = TcpListener::bind(address).and_then(start);
            started.map_err(|error| Failure::usage(NotArchived::Listen(address, error)))?;
        }
        let (mut progress, mut trouble) = (PacedMeter { meter: Meter::new("blocks"), began: None }, None);
        loop {
            match run.advance(&mut progress).await {
                Err(error) if self.follow && error.may_pass() => {
                    if trouble.replace(error.to_string()) != trouble {
                        say::warn(format_args!("{error}; trying again"));
                    }
                }
                advanced => advanced?,
            }
            let saved = run.saved();
            shown.send_replace(saved);
            if saved.complete_at == told.complete_at {
                continue;
            }
            if let Some(path) = &self.metrics_file {
                write_file(path, metrics(saved))?;
            }
            if trouble.take().is_some() || told.complete_at.is_none() {
                progress.meter.finish();
                let (height, new) = (saved.height, saved.height.get() - told.height.get());
                writeln!(say::out(), "{} has all blocks up to {height}, {new} of them new", self.directory.display())?;
            }
            if !self.follow {
                return Ok(());
            }
            told = saved;
        }
    }
}

/// Adds the time that is left.
struct PacedMeter {
    meter: Meter,
    /// What is being done, since when, and from which share on.
    began: Option<(String, Instant, f64)>,
}

impl Progress for PacedMeter {
    fn update(&mut self, done: u64, known: u64, what: &str) {
        let share = done as f64 / known.max(1) as f64;
        self.began.take_if(|(before, ..)| before != what);
        let (_, since, from) = self.began.get_or_insert_with(|| (what.into(), Instant::now(), share));
        let left = time_left(since.elapsed(), *from, share).map(|left| format!(", {left} left"));
        self.meter.update(done, known, &format!("{what}{}", left.unwrap_or_default()));
    }

    fn note(&self, text: &str) {
        self.meter.note(text);
    }
}

/// In the text format of Prometheus.
fn metrics(saved: Coverage) -> String {
    let gauge = |name: &str, help: &str, value: u64| {
        let name = format!("minidlt_archive_{name}");
        format!("# HELP {name} {help}\n# TYPE {name} gauge\n{name} {value}\n")
    };
    let seconds = saved.complete_at.map_or(0, |time| time.millis() / 1_000);
    gauge("height", "The last block in the archive.", saved.height.get())
        + &gauge("last_success_timestamp_seconds", "When the archive last had all that the network had.", seconds)
}
