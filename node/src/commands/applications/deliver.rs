//! `minidlt deliver`: sends webhooks.

use std::{net::SocketAddr, path::PathBuf};

use minidlt_client::{
    block_on,
    time::now,
    webhooks::{Sender, Status},
};
use minidlt_networks::interrupt::Interrupts;
use minidlt_protocol::types::Name;
use tokio::sync::watch;

use crate::{
    failure::Failure,
    flags::connect::Connect,
    health::{self, Report, gauges},
    progress::PacedMeter,
};

/// Send webhooks for records, contracts and proposals
///
/// Runs until interrupted. Every block is verified, starting from the genesis, so no node has to be
/// trusted. Events are delivered in order and at least once, as CloudEvents with Standard Webhooks
/// signatures. See node/docs/build/webhooks.md for the configuration file.
#[derive(Debug, clap::Args)]
pub struct Deliver {
    /// YAML file that lists the receivers and their subscriptions
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    #[command(flatten)]
    connect: Connect,
    /// Connect to this node, https://HOST:PORT; may be repeated [default: all nodes in user.yaml]
    #[arg(long, value_name = "URL", help_heading = "Connection")]
    node: Vec<String>,
    /// File that stores each receiver's progress [default: the --config path with .positions
    /// appended]
    #[arg(long, value_name = "FILE")]
    positions: Option<PathBuf>,
    /// Serve /metrics and /readyz at this loopback address, such as 127.0.0.1:3406
    #[arg(long, value_name = "ADDRESS")]
    health_listen: Option<SocketAddr>,
}

impl Deliver {
    pub fn run(self) -> Result<(), Failure> {
        block_on(async {
            let mut interrupts = Interrupts::listen()?;
            let positions =
                self.positions.unwrap_or_else(|| self.config.with_added_extension("positions"));
            let sender = Sender::open(&self.config, &positions, self.connect.session(&self.node)?)?;
            let statuses = sender.statuses();
            health::serve(health::Reach::Loopback, self.health_listen, move || report(&statuses))?;
            let ended =
                interrupts.until_interrupted(sender.run(&mut PacedMeter::new("blocks"))).await;
            sender.save()?;
            let Err(error) = ended?;
            Err(error.into())
        })
    }
}

fn report(statuses: &[(Name, watch::Receiver<Status>)]) -> Report {
    let gauge = |name, help, value: fn(&Status) -> u64| {
        let values = statuses.iter().map(|(receiver, status)| {
            (format!("{{receiver=\"{receiver}\"}}"), value(&status.borrow()))
        });
        gauges(name, help, values)
    };
    let lag =
        |status: &Status| now().millis().saturating_sub(status.complete_until().millis()) / 1_000;
    let metrics =
        gauge("deliver_height", "The receiver has all its events up to this block.", |status| {
            status.height.get()
        }) + &gauge("deliver_lag_seconds", "It has all events that are older than this.", lag);
    let trouble = statuses.iter().find_map(|(name, status)| {
        status.borrow().trouble().map(|why| format!("receiver {name}: {why}"))
    });
    Report { metrics, trouble }
}
