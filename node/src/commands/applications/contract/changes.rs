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
/// The contract becomes active immediately if your signature and the endorsements satisfy its
/// policy. Otherwise it must be approved.
#[derive(Debug, clap::Args)]
pub struct Deploy {
    #[command(flatten)]
    author: Author,
    /// A unique name for the contract
    #[arg(value_name = "NAME")]
    name: Name,
    /// The WebAssembly module
    #[arg(long, value_name = "FILE")]
    module: PathBuf,
    /// A version label of your choice
    #[arg(long, value_name = "VERSION")]
    version: Name,
    /// Who must sign each call and change, as JSON or a JSON file [default: admins of a majority of
    /// organisations]
    #[arg(long, value_name = "FILE|JSON")]
    policy: Option<String>,
    /// Policy for who may call the contract, as JSON or a JSON file [default: the role
    /// contractinvoker]
    #[arg(long, value_name = "FILE|JSON")]
    invokers: Option<String>,
}

/// Update a contract
///
/// The update takes effect immediately if your signature and the endorsements satisfy the
/// contract's policy. Otherwise it must be approved. After an interruption, the same command
/// resumes the first update, so that a migration runs once.
#[derive(Debug, clap::Args)]
pub struct Update {
    #[command(flatten)]
    author: Author,
    /// The contract's name
    #[arg(value_name = "NAME")]
    name: Name,
    /// A version label of your choice
    #[arg(long, value_name = "VERSION")]
    version: Name,
    /// The new WebAssembly module [default: the current one]
    #[arg(long, value_name = "FILE")]
    module: Option<PathBuf>,
    /// The new policy, as JSON or a JSON file [default: the current one]
    #[arg(long, value_name = "FILE|JSON")]
    policy: Option<String>,
    /// The new policy for who may call the contract, as JSON or a JSON file [default: the current
    /// one]
    #[arg(long, value_name = "FILE|JSON")]
    invokers: Option<String>,
    /// Run the module's migrate function when the update takes effect
    #[arg(long)]
    migrate: bool,
}

#[derive(Debug, clap::Args)]
pub struct OfOne {
    #[command(flatten)]
    author: Author,
    /// The contract's name
    #[arg(value_name = "NAME")]
    name: Name,
}

#[derive(Debug, clap::Args)]
pub struct OfProposal {
    #[command(flatten)]
    author: Author,
    /// The contract's name
    #[arg(value_name = "NAME")]
    name: Name,
    /// The id of the proposal that you reviewed, shown as 'proposal' by
    /// `minidlt contract show NAME`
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
        let deploy = ContractChange::Deploy(contract::Deploy {
            name,
            version,
            module,
            policy,
            invokers,
            in_force,
        });
        author.make(async |_| Ok(deploy))
    }
}

impl Update {
    pub fn run(self) -> Result<(), Failure> {
        let Self { author, name, version, migrate, .. } = self;
        let module = self.module.as_deref().map(read_module).transpose()?;
        let policy = parsed(self.policy.as_deref())?;
        let invokers = parsed(self.invokers.as_deref())?;
        let in_force = author.asks_others();
        let key = EntryKey::Contract(name.clone());
        let update = contract::Update {
            name,
            revision: 0,
            version,
            module,
            policy,
            invokers,
            migrate,
            in_force,
        };

        author.make_once(ContractChange::Update(update.clone()), async |node| {
            let Some(revision) = node.revision(&key).await? else {
                return Err(ClientError::NoEntry { url: node.url().to_string(), key });
            };
            Ok(ContractChange::Update(contract::Update { revision, ..update }))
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
        author.change(EntryKey::Contract(name.clone()), |revision| {
            ContractChange::Enable(Enable { name, revision })
        })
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
