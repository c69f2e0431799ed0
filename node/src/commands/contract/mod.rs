//! `minidlt contract`: deploys, changes, calls and queries contracts, and shows their state and events.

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

/// Deploy, change, call, query and list contracts, and show their state and events
#[derive(Debug, clap::Args)]
pub struct ContractCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    #[command(disable_version_flag = true)]
    Deploy(Deploy),
    /// Approve what is proposed, and put it in force: a new contract, or an update
    Approve(OfProposal),
    /// Withdraw what your organisation proposed; the name of a new contract becomes free again
    Withdraw(OfProposal),
    #[command(disable_version_flag = true)]
    Update(Update),
    /// Disable a contract, so that nobody can call it until it is enabled again
    ///
    /// Those who meet the policy organisations may do this, too.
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
