//! `minidlt genesis`: writes the genesis of a network that organisations found together.

use std::{io::Write, path::PathBuf};

use clap::Args;
use minidlt_client::ClientError;
use minidlt_config::{
    Founder,
    network::{DEFAULT_BASE_PORT, Network},
    typed,
};
use minidlt_networks::layout::found;
use minidlt_protocol::types::RulesVersion;

use crate::{failure::Failure, flags::values::known_rules, say};

/// Create a genesis from the founding organisations' files
#[derive(Debug, Args)]
pub struct GenesisCommand {
    /// The network file, which must be the same for all organisations
    #[arg(long, value_name = "FILE")]
    network: PathBuf,
    /// Your organisation's directory, created by `minidlt init --network FILE --organisation NAME`
    #[arg(long, value_name = "DIR")]
    dir: PathBuf,
    /// Initial rules version, 6 or later, which must be the same for all organisations [default:
    /// from the network file, or the newest]
    #[arg(long, value_name = "VERSION", value_parser = known_rules)]
    rules: Option<RulesVersion>,
    /// The files written by `minidlt init`, one per organisation, including your own
    #[arg(value_name = "ORGANISATION.yaml", required = true)]
    founders: Vec<PathBuf>,
}

impl GenesisCommand {
    pub fn run(self) -> Result<(), Failure> {
        let network = Network::load(&self.network, None, DEFAULT_BASE_PORT)?;
        let network = Network { rules: self.rules.unwrap_or(network.rules), ..network };
        let founders =
            self.founders.iter().map(|file| Founder::load(file)).collect::<Result<Vec<_>, _>>()?;
        for founder in &founders {
            let own = self.dir.join(format!("{}.yaml", founder.organisation));
            // The files of others may lie here, too. The directory has the keys of its own
            // organisation alone.
            let has_keys =
                self.dir.join("organisations").join(founder.organisation.as_str()).exists();
            if has_keys && own.exists() && Founder::load(&own)? != *founder {
                let name = &founder.organisation;
                let own = own.display();
                let other = format!(
                    "the file of {name} differs from {own}, which has its keys; send that one to \
                     all other founders"
                );
                return Err(ClientError::Usage(other).into());
            }
        }
        let genesis = found(&network, &founders, &self.dir)?;
        let mut out = say::out();
        writeln!(
            out,
            "network {} in {}, genesis {}",
            genesis.network,
            self.dir.display(),
            genesis.id()
        )?;
        writeln!(
            out,
            "begin once the others have come to the same: minidlt start {}",
            typed(&self.dir.join("NODE"))
        )?;
        Ok(())
    }
}
