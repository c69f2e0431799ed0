//! The flags that replace settings of a node's `config.yaml`, for every command that reads it.

use clap::Args;
use minidlt_config::Flags;

#[derive(Debug, Default, PartialEq, Eq, Args)]
#[command(next_help_heading = "Overrides for a node's config.yaml")]
pub struct NodeFlags {
    /// Use this genesis file
    #[arg(long, value_name = "FILE")]
    genesis: Option<String>,
    /// Use this file from `minidlt membership-proof`, if members were replaced while the node was
    /// offline
    #[arg(long = "membership-proof", value_name = "FILE")]
    introduction: Option<String>,
    /// Keep the ledger and the vote log in this directory
    #[arg(long, value_name = "DIR")]
    data_dir: Option<String>,
    /// Listen for peers at this address
    #[arg(long, value_name = "IP:PORT")]
    peers_listen: Option<String>,
    /// Serve the API at this address
    #[arg(long, value_name = "IP:PORT")]
    api_listen: Option<String>,
    /// Serve health and metrics at this address; loopback only, unless health_public is set
    #[arg(long, value_name = "IP:PORT")]
    health_listen: Option<String>,
    /// Log at this level: off, error, warn, info, debug or trace
    #[arg(long, value_name = "LEVEL")]
    log_level: Option<String>,
}

impl From<NodeFlags> for Flags {
    fn from(flags: NodeFlags) -> Self {
        let NodeFlags {
            genesis,
            introduction,
            data_dir,
            peers_listen,
            api_listen,
            health_listen,
            log_level,
        } = flags;
        Self { genesis, introduction, data_dir, peers_listen, api_listen, health_listen, log_level }
    }
}
