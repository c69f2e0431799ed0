//! Records with a key: loads files by means of the client core, makes and describes edits, and
//! follows links.

mod commit;
mod holders;
mod links;
mod load;
mod request;
mod rows;
mod sheet;
mod steps;
mod survey;
mod words;

pub use minidlt_client_core::{
    audience::{Audience, Audiences},
    catalog::TypeCatalog,
    consent::CONSENT_REQUIRED,
    edits::HeldEdit,
    inbox::{Break, unmatched},
    load::Sending,
    payments::{Payment, payments, payments_of},
    private_matches::PrivateMatches,
    sheet::Change,
    steps::StepRun,
    survey::Counts,
};

pub(crate) use self::steps::{RUN_LIFETIME_MILLIS, commit_changes};
pub use self::{
    holders::{Holders, changes_of},
    links::{walk, walk_with_gaps},
    load::{Load, LoadError, WaitingRows},
    request::{Request, first_refused, held_privately},
    sheet::{RowEdit, Sheet},
    steps::{StepOptions, StepReport, step_all, step_all_with},
    survey::{Objections, Survey, SurveyOptions},
    words::{Keys, differences, listed},
};
