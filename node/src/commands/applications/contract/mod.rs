//! `minidlt contract`: deploys, changes, calls and queries contracts, and shows their state and
//! events.

mod calls;
mod changes;
mod events;
mod state;

use self::{
    calls::{Invoke, Query},
    changes::{Deploy, OfOne, OfProposal, Update},
    events::EventsOf,
    state::State,
};
use crate::{
    entries::{EntryAction, Kind},
    failure::Failure,
};

/// Deploy, call and manage contracts
#[derive(Debug, clap::Args)]
pub struct ContractCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    #[command(disable_version_flag = true)]
    Deploy(Deploy),
    /// Approve and activate a proposed contract or update
    Approve(OfProposal),
    /// Withdraw a contract or update that your organisation proposed; a new contract's name can
    /// then be reused
    Withdraw(OfProposal),
    #[command(disable_version_flag = true)]
    Update(Update),
    /// Disable a contract, so that it cannot be called
    ///
    /// Signers who satisfy the `organisations` policy may also do this.
    Disable(OfOne),
    /// Enable a disabled contract
    Enable(OfOne),
    Invoke(Invoke),
    Query(Query),
    State(State),
    Events(EventsOf),
    #[command(flatten)]
    Entry(EntryAction),
}

impl ContractCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::Deploy(deploy) => deploy.run(),
            Action::Approve(of) => of.approve(),
            Action::Withdraw(of) => of.withdraw(),
            Action::Update(update) => update.run(),
            Action::Disable(of) => of.disable(),
            Action::Enable(of) => of.enable(),
            Action::Invoke(invoke) => invoke.run(),
            Action::Query(query) => query.run(),
            Action::State(state) => state.run(),
            Action::Events(events) => events.run(),
            Action::Entry(action) => action.run(Kind::Contract),
        }
    }
}
