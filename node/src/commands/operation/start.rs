//! `minidlt start`: runs a node until SIGINT, SIGTERM or the API stops it. On SIGHUP, the node
//! reads its certificate's files at once.

use std::{path::PathBuf, pin::pin};

use actix_rt::{
    System,
    signal::unix::{Signal, SignalKind, signal},
};
use clap::Args;
use futures_util::FutureExt;
use log::{Level, error, info, log_enabled, warn};
use minidlt_actors::{
    fatal, panic_hook,
    wiring::{self, RunningNode},
};
use minidlt_config::{LogFormat, Settings};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::types::Height;

use crate::{build_kind, console, failure::Failure, flags::settings::NodeFlags, logging, service};

/// Run a node
///
/// Runs until stopped by Ctrl-C, SIGTERM or an administrator. Logs to standard error. SIGHUP
/// reloads the certificate.
///
/// Exits with 0 after Ctrl-C or SIGTERM. Exits with 1 if a later attempt may succeed, because the
/// disk is full, the listen address is not available or the certificate is not yet valid. Exits
/// with 2 on any other startup error.
#[derive(Debug, Args)]
pub struct Start {
    /// The node directory, such as network/node0
    #[arg(value_name = "DIR")]
    path: PathBuf,
    /// Resume voting at this height after losing the vote log
    ///
    /// Use this only if the network has no quorum without this node. You must be certain that the
    /// node has never voted at this height or above.
    #[arg(long, value_name = "HEIGHT")]
    vote_from: Option<u64>,
    #[command(flatten)]
    flags: NodeFlags,
}

impl Start {
    pub fn run(self) -> Result<(), Failure> {
        let settings =
            minidlt_config::load(&self.path, self.flags.into()).map_err(Failure::of_node)?;
        minidlt_config::secrets::allow_prompts(false);
        let log_format = settings.log_format;
        logging::to_stderr(settings.log_level, log_format);
        panic_hook::install();
        settings.warnings.iter().for_each(|warning| warn!("{warning}"));
        if settings.core_dumps {
            allow_core_dumps();
        }
        raise_descriptors(wiring::descriptors(&settings));
        fatal::exit(
            match System::new().block_on(serve(settings, self.vote_from.map(Height::new))) {
                Ok(()) => 0,
                Err(failure) if log_format == LogFormat::Json && log_enabled!(Level::Error) => {
                    error!(error:% = failure; "not started: {failure}");
                    failure.code()
                }
                Err(failure) => failure.tell(),
            },
        )
    }
}

async fn serve(settings: Settings, vote_from: Option<Height>) -> Result<(), Failure> {
    let me = settings.identity.clone();
    let network = settings.genesis.network.clone();
    let mut interrupts = Interrupts::listen_beside_hang_up()?;
    let mut hang_up = signal(SignalKind::hangup())?;
    let node = wiring::start(settings, console::FILES, vote_from).await?;
    // Only now, so that a start that fails prints nothing but its cause.
    log_build();
    info!(address:% = node.api; "{me} of network {network} serves its API at https://{}", node.api);
    let why = told_to_end(&node, &mut interrupts, &mut hang_up).await;
    service::tell_stopping();
    info!("stopping, as told by {why}");
    node.end().await;
    info!("stopped");
    Ok(())
}

/// Returns who stopped the node, once somebody does.
async fn told_to_end(
    node: &RunningNode,
    interrupts: &mut Interrupts,
    hang_up: &mut Signal,
) -> String {
    let mut ready = pin!(service::tell_when_ready(node).fuse());
    loop {
        tokio::select! {
            signal = interrupts.next() => return signal.to_string(),
            () = node.stop.notified() => return "an administrator".to_owned(),
            _ = hang_up.recv() => node.renew.notify_one(),
            () = &mut ready => {}
        }
    }
}

fn log_build() {
    let version = env!("CARGO_PKG_VERSION");
    let build = build_kind::NAME;
    if build_kind::IS_DEVELOPMENT {
        info!(
            version, build;
            "minidlt {version}, development build; for real load, {}", build_kind::ADVICE
        );
    } else {
        info!(version, build; "minidlt {version}, optimised build");
    }
}

/// Takes back what `main` has forbidden. The system's settings then decide.
fn allow_core_dumps() {
    match nix::sys::prctl::set_dumpable(true) {
        Ok(()) => warn!(
            "core_dumps is on: a dump holds this node's keys and private records, including purged \
             ones"
        ),
        Err(error) => warn!(error:%; "core dumps cannot be turned on: {error}"),
    }
}

/// Raises the limit of open files as far as the system allows. Most systems begin with 1,024, and a
/// database that cannot open a file ends the node.
fn raise_descriptors(needed: u64) {
    let raised =
        rlimit::Resource::NOFILE.get().and_then(|(soft, hard)| match soft.max(needed.min(hard)) {
            wanted if wanted > soft => rlimit::Resource::NOFILE.set(wanted, hard).map(|()| wanted),
            enough => Ok(enough),
        });
    match raised {
        Ok(limit) if limit >= needed => {}
        Ok(limit) => warn!(
            "this process may open {limit} files, but its connections may need {needed}: a flood \
             of them can stop this node. Raise the hard limit (ulimit -Hn, or LimitNOFILE of its \
             service)"
        ),
        Err(error) => {
            warn!(error:%; "the limit of open files cannot be raised to {needed}: {error}")
        }
    }
}
