//! What nodes and clients tell a user before anything is signed.
//!
//! No block is judged by this code, so a change here cannot fork a ledger. It calls the rules, and
//! the rules never call it.
//!
//! | module | holds |
//! |---|---|
//! | `sheet`, `source`, `compare` | what would become of the rows of a sheet |
//! | `dry_run` | whether the rules would accept the edit that a row stands for |
//! | `matching`, `preview` | which rows match another party's, and what they would pay |
//! | `formulas`, `computation` | the values of computed fields |
//! | `record_view` | the public and private records that a caller may read |
//! | `private_fields` | what a compared row needs to become a private record |
//! | [`values`] | how amounts and times in text compare |
//! | [`lookalikes`] | names that are damaged, or look like others |

mod compare;
mod computation;
mod dry_run;
mod formulas;
pub mod lookalikes;
mod matching;
mod preview;
mod private_fields;
mod record_version;
mod record_view;
mod sheet;
mod source;
pub mod values;

pub use self::{
    compare::{MAX_COMPARED_BYTES, merged},
    formulas::{Calculator, Compute, ComputedValue, Formula},
    matching::{is_blank, keep_state, matching_of, matching_row, with_first_state},
    preview::{Preview, PrivateBalances},
    private_fields::PrivateFields,
    record_view::{PrivateRevision, RecordView, ViewedRecord, may_have_private},
    sheet::{Comparison, ComparisonContext, Matching, RowOutcome, RowToCompare, Verdict},
    source::Revisions,
};
