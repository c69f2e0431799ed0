//! Compares all rows of a sheet before any is signed: half a file on the ledger is worse than none.
//! Loads, runs of steps and upgrades all begin with [`survey`], and work from its [`Plan`].
//!
//! ```text
//! each row:   row ─ compare ─▶ verdict ─ derive ─▶ change ─┬─▶ objection, keys, equal proposals
//!                                                          ├─▶ audience, payments, names, funds
//!                                                          └─▶ kept for the load
//! at the end: offers ─▶ cover ─▶ references ─▶ cycles ─▶ plan
//! ```

mod amendments;
mod breaks;
mod keys;
mod surveyor;

use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use minidlt_rules::api::rows::ComparedRow;

use self::surveyor::Surveyor;
pub use crate::{counts::Counts, plan::Plan};
use crate::{
    derived::DerivedChange,
    error::{Result, RowError},
    host::Host,
    kept::KeptChanges,
    sheet::{InputRow, Sheet, pages},
};

/// Several pages are in flight, so that the node compares one while the client works on another.
const PAGES_AT_ONCE: usize = 3;

/// What a survey has found out about a row.
pub struct Finding<'a> {
    /// Whether the row can be loaded, as far as the rows up to it show. It is false for a row that
    /// may sign a proposal instead.
    pub is_acceptable: bool,
    /// The change that the row makes, if it is new or changed.
    pub(crate) derived: Option<DerivedChange<'a>>,
}

struct ComparedPage {
    rows: Vec<InputRow>,
    verdicts: Vec<ComparedRow>,
}

/// Compares all rows with the ledger and with each other. `on_row` gets every row, in order.
///
/// A row that cannot be loaded does not fail the survey. Its error goes to `on_refusal`, and the
/// caller decides whether to load the others.
pub async fn survey<H: Host>(
    (host, sheet): (&H, &Sheet),
    rows: impl Iterator<Item = Result<InputRow, H::Error>>,
    mut on_row: impl FnMut(&InputRow, &ComparedRow, &Finding<'_>),
    mut on_refusal: impl FnMut(RowError),
) -> Result<Plan, H::Error> {
    survey_into(KeptChanges::default(), host, sheet, rows, &mut on_row, &mut on_refusal).await
}

/// Runs a [`survey`] that stores the changes for the load in `kept`.
pub(crate) async fn survey_into<H: Host>(
    kept: KeptChanges,
    host: &H,
    sheet: &Sheet,
    rows: impl Iterator<Item = Result<InputRow, H::Error>>,
    on_row: &mut dyn FnMut(&InputRow, &ComparedRow, &Finding<'_>),
    on_refusal: &mut dyn FnMut(RowError),
) -> Result<Plan, H::Error> {
    let types = sheet.types();
    let mut surveyor = Surveyor::new(host, sheet, &types, kept, on_refusal);
    let mut compared_pages = stream::iter(pages(rows, usize::MAX))
        .map(|page| compare_page(host, sheet, page))
        .buffered(PAGES_AT_ONCE);

    while let Some(ComparedPage { rows, verdicts }) = compared_pages.try_next().await? {
        surveyor.read_inbox_if_needed(&verdicts).await?;
        surveyor.read_breaks_if_needed(&verdicts).await?;
        surveyor.read_amendments_if_needed(&verdicts).await?;

        for (row, verdict) in rows.iter().zip(verdicts) {
            let derived = DerivedChange::of::<H::Error>(sheet, &types, row, &verdict)?;
            let is_acceptable = surveyor.add_row(row, &verdict, derived.as_ref())?;

            let finding = Finding { is_acceptable, derived };
            on_row(row, &verdict, &finding);

            if is_acceptable && let Some(derived) = finding.derived {
                surveyor.keep_change(row, derived.change);
            }
        }
    }

    surveyor.finish().await
}

async fn compare_page<H: Host>(
    host: &H,
    sheet: &Sheet,
    page: Result<Vec<InputRow>, H::Error>,
) -> Result<ComparedPage, H::Error> {
    let rows = page?;
    let verdicts = sheet.compare(host, &rows).await?;
    Ok(ComparedPage { rows, verdicts })
}
