//! `minidlt archive`: saves the chain in a directory, and keeps that archive up to date.

use std::{fs, io::Write as _, net::SocketAddr, path::PathBuf, time::Duration};

use minidlt_client::{Progress as _, archive::Run, block_on, time::parse_duration};
use minidlt_config::{Recipient, user::ARCHIVE_CERTIFICATE};
use minidlt_networks::interrupt::{Interrupts, Signal};
use minidlt_protocol::types::{Height, Name, Timestamp};
use thiserror::Error;
use tokio::sync::watch;

use super::check_archive;
use crate::{
    failure::Failure,
    flags::connect::Connect,
    health::{self, Reach, Report, gauge, gauges},
    output::write_file,
    progress::PacedMeter,
    say,
};

/// The metrics of `minidlt check-archive`, in the archive.
const CHECK_FILE: &str = ".check.prom";
/// Limit: the longest `--every`.
const LONGEST_WAIT: Duration = Duration::from_secs(24 * 3_600);

/// Create or update a backup of the chain and private records
///
/// An archive is a directory of immutable files, which `minidlt verify` and `minidlt restore` can
/// read. Every block is verified, starting from the genesis, so no node has to be trusted. The
/// blocks are always saved. Exits with 1 if the archive may be incomplete, or lacks private records.
#[derive(Debug, clap::Args)]
pub struct ArchiveCommand {
    /// The archive directory; created if it does not exist
    #[arg(value_name = "ARCHIVE")]
    directory: PathBuf,
    #[command(flatten)]
    connect: Connect,
    /// Connect to this node, https://HOST:PORT; may be repeated [default: all nodes in user.yaml]
    #[arg(long, value_name = "URL", help_heading = "Connection")]
    node: Vec<String>,
    /// Keep archiving new blocks until interrupted; wait if no node is reachable
    #[arg(long)]
    follow: bool,
    /// Collect new blocks for this long before writing them as one file
    #[arg(long, value_name = "TIME", default_value = "1m", value_parser = every)]
    every: Duration,
    /// Encrypt your organisation's private records and logins to the key in this certificate
    /// [default: archive.crt in the user's directory]
    ///
    /// A host's archive includes its hosted members. Purging a record does not remove it from the
    /// archive.
    #[arg(long, value_name = "CERTIFICATE")]
    private: Option<PathBuf>,
    /// Leave out private records and logins, as in an archive for an outsider
    #[arg(long, conflicts_with = "private")]
    public_only: bool,
    /// Skip and report documents and private records that no node has; later runs save them if they
    /// return
    #[arg(long = "skip-missing", conflicts_with = "follow")]
    without_lost: bool,
    /// Serve /metrics and /readyz at this loopback address, such as 127.0.0.1:3404
    #[arg(long, value_name = "ADDRESS", requires = "follow")]
    health_listen: Option<SocketAddr>,
    /// Let --health-listen be an address that other machines reach
    #[arg(long, requires = "health_listen")]
    health_public: bool,
    /// Write metrics to this file whenever the archive is up to date, for the Prometheus textfile
    /// collector
    #[arg(long, value_name = "FILE")]
    metrics_file: Option<PathBuf>,
}

fn every(text: &str) -> Result<Duration, String> {
    let time = parse_duration(text)?;
    if time <= LONGEST_WAIT { Ok(time) } else { Err("at most 24h".into()) }
}

#[derive(Debug, Error)]
#[error("interrupted by {0} at block {1}; run the same command to resume")]
struct Interruption(Signal, Height);

impl ArchiveCommand {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let mut interrupts = Interrupts::listen()?;
            let session = self.connect.session(&self.node)?;
            let own = session.user.identity.organisation.clone();
            let usual = session.user.directory.join(ARCHIVE_CERTIFICATE);
            let default = (!self.public_only && usual.exists()).then_some(usual);
            let certificate = self.private.clone().or(default);
            let recipient = certificate.as_deref().map(Recipient::load).transpose()?;

            let mut run = Run::open(&self.directory, session.clone(), self.every)?;
            if self.without_lost {
                run.without_lost_documents();
            }
            if let Some(recipient) = recipient {
                run = run.with_private(session, recipient, self.without_lost)?;
            } else if self.public_only {
                run.public_only();
            }

            let ended = interrupts.until_interrupted(self.keep_up(&mut run, &own)).await;
            // The verified blocks are saved even after an error or an interruption.
            let saved = run.save();
            match ended {
                Ok(ended) => ended.and(saved.map_err(Failure::from)),
                Err(signal) => {
                    saved?;
                    Err(Failure::interrupted(signal, Interruption(signal, run.saved().height)))
                }
            }
        })
    }

    /// Brings the archive up to date, and publishes its metrics. With `--follow`, continues
    /// indefinitely and retries after transient errors.
    async fn keep_up(&self, run: &mut Run, own: &Name) -> Result<(), Failure> {
        let mut told = run.saved();
        let shown = watch::Sender::new((metrics(run, own), None));
        let seen = shown.subscribe();
        let check_file = self.directory.join(CHECK_FILE);
        health::serve(Reach::of(self.health_public), self.health_listen, move || {
            let (mut metrics, trouble) = seen.borrow().clone();
            let unchecked = || check_archive::metrics(false, Timestamp::default());
            metrics += &fs::read_to_string(&check_file).unwrap_or_else(|_absent| unchecked());
            Report { metrics, trouble }
        })?;

        let mut progress = PacedMeter::new("blocks");
        let mut trouble = None;
        loop {
            match run.advance(&mut progress).await {
                Err(error) if self.follow && error.may_pass() => {
                    // An error that repeats is reported only once.
                    if trouble.replace(error.to_string()) != trouble {
                        say::warn(format_args!("{error}; trying again"));
                    }
                }
                advanced => advanced?,
            }

            let saved = run.saved();
            let is_incomplete = saved.complete_at == told.complete_at;
            shown.send_replace((metrics(run, own), trouble.clone().filter(|_| is_incomplete)));
            if is_incomplete {
                continue;
            }

            if let Some(path) = &self.metrics_file {
                write_file(path, metrics(run, own))?;
            }
            if trouble.take().is_some() || told.complete_at.is_none() {
                progress.finish();
                let height = saved.height;
                let new = saved.height.get() - told.height.get();
                writeln!(
                    say::out(),
                    "{} has all blocks up to {height}, {new} of them new",
                    self.directory.display()
                )?;
            }

            if !self.follow {
                return Ok(());
            }
            told = saved;
        }
    }
}

fn metrics(run: &Run, own: &Name) -> String {
    let saved = run.saved();
    let missing = run.private_missing().map(|count| {
        let help = "Private contents and attachments that the archive lacks, including those of \
                    hosted members.";
        gauges(
            "archive_private_missing",
            help,
            [(format!("{{organisation=\"{own}\"}}"), count as u64)],
        )
    });

    let seconds = saved.complete_at.map_or(0, |time| time.millis() / 1_000);
    gauge("archive_height", "The last block in the archive.", saved.height.get())
        + &gauge(
            "archive_last_success_timestamp_seconds",
            "When the archive last had all that the network had.",
            seconds,
        )
        + &gauge(
            "archive_private",
            "1 once the archive has been saved with private records.",
            missing.is_some().into(),
        )
        + &gauge(
            "archive_private_gaps",
            "Private contents and attachments that it lacks, unless their loss was accepted.",
            run.private_missing().unwrap_or_default().saturating_sub(run.private_skipped()) as u64,
        )
        + &missing.unwrap_or_default()
}
