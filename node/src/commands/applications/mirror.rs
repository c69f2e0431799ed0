//! `minidlt mirror`: copies the ledger into a database, keeps the copy up to date, and checks it.

use std::{io::Write as _, net::SocketAddr};

use minidlt_client::{Progress as _, Session, block_on, counted};
use minidlt_mirror::{Coverage, Mirror, PrivateStorage, Target, Verdict, verify};
use minidlt_networks::interrupt::{Interrupts, Signal};
use minidlt_protocol::types::Height;
use minidlt_wire::ACCEPT_PARTIAL;
use thiserror::Error;
use tokio::sync::watch;

use crate::{
    failure::Failure,
    flags::{completeness::Completeness, connect::Connect},
    health::{self, Report, gauge},
    progress::PacedMeter,
    say,
};

/// Replicate the ledger to PostgreSQL or SQLite
///
/// Runs until interrupted. Every block is verified, starting from the genesis, so no node has to be
/// trusted. Each record type gets views with typed columns. If the database or the nodes become
/// unavailable, the command reports it and waits.
#[derive(Debug, clap::Args)]
pub struct MirrorCommand {
    /// The target: postgresql://USER@HOST/DATABASE, or the path of an SQLite file
    ///
    /// Parameters omitted from the URL are taken from ~/.pgpass and from PGHOST, PGUSER,
    /// PGPASSWORD, PGSSLMODE and so on. Tables are created in the first schema of the search_path.
    // No parser: its error would repeat a password.
    #[arg(long, value_name = "DATABASE")]
    to: String,
    #[command(flatten)]
    connect: Connect,
    /// Connect to this node, https://HOST:PORT; may be repeated [default: all nodes in user.yaml]
    #[arg(long, value_name = "URL", help_heading = "Connection")]
    node: Vec<String>,
    /// Exit when the copy is up to date, or with 1 at the first error
    #[arg(long)]
    once: bool,
    /// Also copy your organisation's private records
    ///
    /// Later runs delete purged and expired records from the copy, even without this flag.
    #[arg(long)]
    private: bool,
    /// Leave out your organisation's private records
    ///
    /// One of the two flags is needed if the network has a private type, or your organisation's
    /// users have signed a private record. Without either, the public records are copied all the
    /// same, but --once exits with 1, and a running mirror is not ready.
    #[arg(long, conflicts_with = "private")]
    public_only: bool,
    #[command(flatten)]
    completeness: Completeness,
    /// Compare every row with the ledger instead of writing; exit with 1 if any differs
    #[arg(long, conflicts_with_all = ["once", "redo_from"])]
    verify: bool,
    /// Copy the rows from this block onwards again; views are kept
    ///
    /// With --private, each private record and movement is replaced once a node has sent it again.
    /// Those that the nodes have lost stay.
    #[arg(long, value_name = "HEIGHT", value_parser = clap::value_parser!(u64).range(..1 << 63))]
    redo_from: Option<u64>,
    /// Serve /metrics and /readyz at this loopback address, such as 127.0.0.1:3405
    #[arg(long, value_name = "ADDRESS", conflicts_with_all = ["once", "verify"])]
    health_listen: Option<SocketAddr>,
}

#[derive(Debug, Error)]
enum MirrorFailure {
    #[error("interrupted by {0} at block {1}; run the same command to resume")]
    Interruption(Signal, Height),
    #[error("{0} does not match the ledger; stop its mirror, and start it with {1}")]
    Difference(String, String),
    #[error(
        "the copy lacks {}, which its table ledger_private_gaps lists; {ACCEPT_PARTIAL}",
        counted(*.0, "private record")
    )]
    Incomplete(u64),
    #[error(
        "the copy leaves out private records, and the network has a private type or your \
         organisation has signed such a record; add --private to copy them too, or --public-only"
    )]
    LeftOut,
    #[error(
        "not compared: {}; add --private, or --public-only",
        counted(*.0, "private record")
    )]
    Unstated(u64),
    #[error(
        "not compared: {}, which the copy or your nodes lack; {ACCEPT_PARTIAL}",
        counted(*.0, "private record")
    )]
    Unchecked(u64),
}

impl MirrorCommand {
    pub fn run(self) -> Result<(), Failure> {
        let target: Target = self.to.parse()?;
        block_on(async {
            let session = self.completeness.apply(self.connect.session(&self.node)?);
            if self.verify {
                return self.check(&session, &target).await;
            }

            let mut mirror = Mirror::new(
                session,
                target.clone(),
                self.private.then_some(PrivateStorage::Database),
            );
            if !self.private && !self.public_only {
                mirror.notice_private();
            }
            self.redo_from.into_iter().for_each(|height| mirror.redo_from(Height::new(height)));

            let ended =
                Interrupts::listen()?.until_interrupted(self.keep_up(&mut mirror, &target)).await;
            let interruption =
                |signal| MirrorFailure::Interruption(signal, mirror.coverage().height);
            ended.unwrap_or_else(|signal| Err(Failure::interrupted(signal, interruption(signal))))
        })
    }

    /// Copies blocks until a permanent error occurs. With `--once`, it stops at any error, or when
    /// the copy is up to date.
    async fn keep_up(&self, mirror: &mut Mirror, target: &Target) -> Result<(), Failure> {
        let (shown, seen) = watch::channel((mirror.coverage(), None));
        health::serve(health::Reach::Loopback, self.health_listen, move || {
            report(seen.borrow().clone())
        })?;

        let mut progress = PacedMeter::new("blocks");
        let mut trouble = None;
        let mut complete_at = None;
        loop {
            let advanced = mirror.advance(&mut progress).await;
            let coverage = mirror.coverage();
            match advanced {
                Err(error) if !self.once && error.may_pass() => {
                    // An error that repeats is reported only once.
                    if trouble.replace(error.to_string()) != trouble {
                        say::warn(format_args!("{error}; trying again"));
                    }
                }
                Err(error) => return Err(error.into()),
                Ok(()) if coverage.complete_at > complete_at => {
                    if trouble.take().is_some() || complete_at.is_none() {
                        progress.finish();
                        writeln!(say::out(), "{target} has all blocks up to {}", coverage.height)?;
                    }
                    if self.once {
                        return self.judge(coverage).map_err(Failure::failed);
                    }
                    complete_at = coverage.complete_at;
                }
                Ok(()) => {}
            }

            let (before, _) = shown.send_replace((coverage, trouble.clone()));
            if coverage.leaves_out_private && !before.leaves_out_private {
                say::warn(format_args!("not ready: {}", MirrorFailure::LeftOut));
            }
        }
    }

    /// Fails if an up-to-date copy has less than its user has asked for.
    fn judge(&self, coverage: Coverage) -> Result<(), MirrorFailure> {
        if coverage.leaves_out_private {
            return Err(MirrorFailure::LeftOut);
        }

        let lacking = coverage.lacking.saturating_sub(coverage.undelivered);
        if self.private && lacking > 0 && !self.completeness.partial {
            return Err(MirrorFailure::Incomplete(lacking));
        }
        Ok(())
    }

    async fn check(&self, session: &Session, target: &Target) -> Result<(), Failure> {
        let mut progress = PacedMeter::new("blocks");
        let verdict = verify(session, target, self.private, &mut progress).await;
        progress.finish();

        let Verdict { height, rows, differences, redo_from, unchecked, written_off } = verdict?;
        differences.iter().try_for_each(|difference| writeln!(say::out(), "{difference}"))?;
        if let Some(from) = redo_from {
            let private = if self.private { "--private " } else { "" };
            let flags = format!("{private}--redo-from {from}");
            return Err(Failure::failed(MirrorFailure::Difference(target.to_string(), flags)));
        }

        if unchecked > 0 && !self.private && !self.public_only {
            return Err(Failure::failed(MirrorFailure::Unstated(unchecked)));
        }
        if unchecked > 0 && self.private && !self.completeness.partial {
            return Err(Failure::failed(MirrorFailure::Unchecked(unchecked)));
        }

        let mut out = say::out();
        writeln!(out, "ok: all {rows} rows up to block {height} are what the ledger says")?;
        if unchecked > 0 {
            writeln!(out, "not compared: {}", counted(unchecked, "private record"))?;
        }
        if written_off > 0 {
            writeln!(out, "written off, not compared: {}", counted(written_off, "private record"))?;
        }
        Ok(())
    }
}

fn report((coverage, trouble): (Coverage, Option<String>)) -> Report {
    let Coverage { height, head, complete_at, lacking, leaves_out_private, .. } = coverage;
    let seconds = complete_at.map_or(0, |time| time.millis() / 1_000);
    let metrics = [
        gauge("mirror_height", "The last block in the database.", height.get()),
        gauge(
            "mirror_lag_blocks",
            "Blocks that nodes have told of, and that it lacks.",
            head.get().saturating_sub(height.get()),
        ),
        gauge(
            "mirror_last_success_timestamp_seconds",
            "When it last had all that the network had.",
            seconds,
        ),
        gauge(
            "mirror_private_lacking",
            "Private records that no node of the organisation gave.",
            lacking,
        ),
    ];

    let catches_up =
        || complete_at.is_none().then(|| format!("catching up, at block {height} of {head}"));
    let left_out = leaves_out_private.then(|| MirrorFailure::LeftOut.to_string());
    Report { metrics: metrics.concat(), trouble: trouble.or_else(catches_up).or(left_out) }
}
