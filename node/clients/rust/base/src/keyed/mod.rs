//! Records with a key: loads files by means of the client core, makes and describes edits, and
//! follows links.

mod commit;
mod holders;
mod links;
mod load;
mod request;
mod rows;
mod scope;
mod sheet;
mod steps;
mod survey;
mod words;

pub use minidlt_client_core::{
    audience::{Audience, Audiences},
    catalog::TypeCatalog,
    consent::CONSENT_REQUIRED,
    edits::{EditOptions, HeldEdit},
    inbox::{Break, unmatched},
    load::Sending,
    payments::Payment,
    publication::PrivateMatches,
    review::ReviewedRecord,
    sheet::Change,
    steps::StepRun,
    survey::Counts,
};

pub use self::{
    holders::{Holders, changes_of},
    links::walk_with_gaps,
    load::{Load, LoadError, ProposalLimit},
    request::{Request, first_refused},
    scope::RunScope,
    sheet::Sheet,
    steps::{StepOptions, StepOutcome, StepReport, run_step, step_all},
    survey::{Objections, Survey, SurveyOptions},
    words::{Keys, differences, listed},
};
pub(crate) use self::{
    scope::RunContext,
    steps::{RUN_LIFETIME_MILLIS, commit_changes},
};
