//! Contracts: the operations that change or call them, and who may do that. The engine is in the
//! crate `minidlt-engine`, the checks of modules are in `minidlt-wasm`.

mod invocation;
mod operation;
mod refusal;
mod rules;
mod stop;
mod usable;

use minidlt_core::types::Name;

pub use self::{
    invocation::Invocation,
    operation::{
        ContractChange, Deploy, Disable, Enable, Invoke, ModuleBytes, PendingProposal, Update,
    },
    refusal::ContractRefused,
    rules::{
        ChangeOutcome, apply, callable, explain, explain_call, permit, permit_call, unmeetable,
        work_of_approval,
    },
    stop::Stop,
    usable::check_usable,
};
pub use crate::registry::{Contract, ContractStatus, Module, ProposedUpdate, module_key};

/// The function that an update can run.
pub fn migrate() -> Name {
    minidlt_wasm::MIGRATE.parse().expect("it is a name")
}
