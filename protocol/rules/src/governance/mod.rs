//! Changes of the registry: who may make which, what each does, and what must hold afterwards.
//!
//! A change is an operation of a transaction. [`permit`] and [`apply`] check it twice. On arrival
//! they use the current registry, so that the submitter learns the reason for a refusal at once.
//! When the block is executed, they use the registry after the changes before it. A change that
//! fails then is committed as failed. Of two conflicting changes, the first one wins, because each
//! names the `revision` of the entry that it changes.
//!
//! [`RULES`] lists who may author which operation; `node/docs/reference/permissions.md` is
//! generated from it.

mod acceptance;
mod books;
pub mod ca;
mod ca_key;
mod certificate;
mod change;
mod checks;
mod definition_set;
mod definitions;
mod effects;
mod invariants;
mod joining;
mod new_admin;
mod refusal;
mod request;
mod rules;
mod type_acceptance;

pub use self::{
    change::{
        AcceptRecordType, AddOrganisation, Change, ChangeNode, ChangeOrganisation, ChangeUser,
        CloseBook, EnrolNode, EnrolUser, FirstAdmin, FormerKeyFor, RemoveOrganisation,
        RevokeCertificates, SetBook, SetDefinitions, SetPolicy, SetRecordType, SetVote,
    },
    definition_set::{DefinitionRefusal, MAX_DEFINITIONS},
    effects::{apply, apply_signed, entries, signed_entries},
    joining::check_new_name,
    new_admin::{AdminRequest, ApprovalRefusal, ReplaceAdmin},
    refusal::ChangeRefused,
    request::{FirstNode, Join, JoinRefusal, JoinRequest},
    rules::{RULES, Rule, explain, operations, permit, roles_for},
    type_acceptance::TypeAcceptance,
};
