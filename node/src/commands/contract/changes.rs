//! Deploys and changes contracts.

use std::path::PathBuf;

use minidlt_client::{ClientError, files::read_module};
use minidlt_protocol::{
    contract::{self, ContractChange, Disable, Enable, PendingProposal},
    registry::{EntryKey, Policy, default_policy},
    types::{Hash, Name},
};

use crate::{change::author::Author, failure::Failure, flags::policy};

/// Deploy a contract
///
/// It is in force at once if you meet its policy, alone or together with those who endorse the transaction. Otherwise
/// it must be approved.
#[derive(Debug, clap::Args)]
pub struct Deploy {
    #[command(flatten)]
    author: Author,
    /// Give the contract this name, which can be given only once
    #[arg(value_name = "NAME")]
    name: Name,
    /// Deploy this module: a file of WebAssembly
    #[arg(long, value_name = "FILE")]
    module: PathBuf,
    /// Give the contract this version, which its authors choose
    #[arg(long, value_name = "VERSION")]
    version: Name,
    /// Require the signatures of this policy for each call and change: JSON, or a file with it [default: admins of a
    /// majority of organisations]
    #[arg(long, value_name = "FILE|JSON")]
    policy: Option<String>,
    /// Let only users who meet this policy call the contract: JSON, or a file with it [default: the role
    /// contractinvoker]
    #[arg(long, value_name = "FILE|JSON")]
    invokers: Option<String>,
}

/// Update a contract
///
/// The update is in force at once if you meet the contract's policy, alone or together with those who endorse the
/// transaction. Otherwise it must be approved.
#[derive(Debug, clap::Args)]
pub struct Update {
    #[command(flatten)]
    author: Author,
    /// Update this contract
    #[arg(value_name = "NAME")]
    name: Name,
    /// Give the contract this version, which its authors choose
    #[arg(long, value_name = "VERSION")]
    version: Name,
    /// Use this module from now on: a file of WebAssembly [default: the one it has]
    #[arg(long, value_name = "FILE")]
    module: Option<PathBuf>,
    /// Use this policy from now on: JSON, or a file with it [default: the one it has]
    #[arg(long, value_name = "FILE|JSON")]
    policy: Option<String>,
    /// Let only users who meet this policy call the contract from now on: JSON, or a file with it [default: the one it
    /// has]
    #[arg(long, value_name = "FILE|JSON")]
    invokers: Option<String>,
    /// Run the module's function migrate when the update comes into force
    #[arg(long)]
    migrate: bool,
}

#[derive(Debug, clap::Args)]
pub struct OfOne {
    #[command(flatten)]
    author: Author,
    /// Change this contract
    #[arg(value_name = "NAME")]
    name: Name,
}

#[derive(Debug, clap::Args)]
pub struct OfProposal {
    #[command(flatten)]
    author: Author,
    /// Decide about a proposal for this contract
    #[arg(value_name = "NAME")]
    name: Name,
    /// Decide about this proposal, which you have examined: 'proposal' in the output of minidlt contract show NAME
    #[arg(value_name = "PROPOSAL")]
    proposal: Hash,
}

impl Deploy {
    pub fn run(self) -> Result<(), Failure> {
        let Self { author, name, version, .. } = self;
        let module = read_module(&self.module)?;
        let policy = parsed(self.policy.as_deref())?.unwrap_or_else(default_policy);
        let invokers = parsed(self.invokers.as_deref())?;
        let in_force = author.asks_others();
        let deploy = ContractChange::Deploy(contract::Deploy { name, version, module, policy, invokers, in_force });
        author.make(async |_| Ok(deploy))
    }
}

impl Update {
    pub fn run(self) -> Result<(), Failure> {
        let Self { author, name, version, migrate, .. } = self;
        let module = self.module.as_deref().map(read_module).transpose()?;
        let (policy, invokers) = (parsed(self.policy.as_deref())?, parsed(self.invokers.as_deref())?);
        let in_force = author.asks_others();
        author.change(EntryKey::Contract(name.clone()), |revision| {
            let update = contract::Update { name, revision, version, module, policy, invokers, migrate, in_force };
            ContractChange::Update(update)
        })
    }
}

impl OfOne {
    pub fn disable(self) -> Result<(), Failure> {
        let disable = ContractChange::Disable(Disable { name: self.name });
        self.author.make(async |_| Ok(disable))
    }

    pub fn enable(self) -> Result<(), Failure> {
        let Self { author, name } = self;
        author.change(EntryKey::Contract(name.clone()), |revision| ContractChange::Enable(Enable { name, revision }))
    }
}

impl OfProposal {
    pub fn approve(self) -> Result<(), Failure> {
        self.make(ContractChange::Approve)
    }

    pub fn withdraw(self) -> Result<(), Failure> {
        self.make(ContractChange::Withdraw)
    }

    fn make(self, change: impl FnOnce(PendingProposal) -> ContractChange) -> Result<(), Failure> {
        let change = change(PendingProposal { name: self.name, proposal: self.proposal });
        self.author.make(async |_| Ok(change))
    }
}

fn parsed(given: Option<&str>) -> Result<Option<Policy>, ClientError> {
    given.map(policy::parse).transpose()
}
