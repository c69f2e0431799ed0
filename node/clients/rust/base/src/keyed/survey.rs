//! Runs the core's survey on a file, which compares all rows before any is signed: half a file on
//! the ledger is worse than none. The result has what `submit` shows to the user, and the plan for
//! the load.

use std::time::Instant;

use minidlt_client_core::{
    error::{Error, Reason, RowError},
    merge::fields,
    publication::{PrivateMatches, without_own_node},
    sheet::{self, Amend, InputRow, Options, has_match},
    states::with_first_state,
    survey::{Counts, Finding, Plan, survey},
};
use minidlt_import::Place;
use minidlt_protocol::{keyed::Matching, rows::MAY_BE_PRIVATE};
use minidlt_wire::{ComparedRow, ProblemKind, RowStatus, limits::COMPARED_ROWS};
use serde_json::Value;

use super::{rows::CheckedRows, sheet::Sheet};
use crate::{
    api::attachments::AttachmentFile, error::ClientError, notices::Progress, submission::SHOWN,
};

/// Limit: most rows that are listed as refused, or as different.
const LISTED_ROWS: usize = 1_000;

/// The rows that prevent the load.
#[derive(Debug, Default)]
pub struct Objections {
    /// The first refused rows, each with the reason.
    pub listed: Vec<(Place, String)>,
    /// The number of rows that differ from their records, if amending was not asked for.
    pub differing: u64,
    /// The number of rows that would restore an earlier revision.
    pub earlier: u64,
    /// The number of rows that would be public, though their records are private.
    pub private: u64,
    /// The number of other rows that would be public, although their user has not said so.
    pub unstated: u64,
    /// The number of rows whose keys look damaged, or like other keys.
    pub suspicious: u64,
    /// The number of all objections, whatever their reason.
    pub count: u64,
}

/// What loading a sheet would do.
#[derive(Debug, Default)]
pub struct Survey {
    pub counts: Counts,
    pub objections: Objections,
    /// The first rows that would amend their records, each with the record and what differs.
    pub amendments: Vec<(Place, String)>,
    /// The first rows that dispute another party's terms, each with the record and what differs.
    pub breaks: Vec<(Place, String)>,
    /// The first new records, as they would be on the ledger.
    pub first: Vec<Value>,
    /// The people who must sign the first row that needs any, in words.
    pub waits_for: Option<String>,
    /// The plan of the load. It also tells who will see the private rows, and what the user's
    /// organisation pays.
    pub plan: Plan,

    pub(super) options: Options,
    /// The place of each row in the file.
    pub(super) places: Vec<Place>,
    pub(super) rows: CheckedRows,
    /// When the survey ended.
    pub(super) finished: Option<Instant>,
}

/// How rows are compared, besides what their [`Sheet`] says.
#[derive(Debug, Clone, Copy, Default)]
pub struct SurveyOptions {
    /// Whether a row may have a suspicious key.
    pub accept_keys: bool,
    /// Whether private rows of any type share transactions.
    pub batch: bool,
    /// Whether the caller has the load sign equal proposals: all with `propose`, and otherwise
    /// those of match steps.
    pub may_sign: bool,
    /// Whether rows that other people must sign will be proposed.
    pub propose: bool,
    pub private_matches: PrivateMatches,
    /// The type version that all rows get. With `None`, new rows get the current one, and records
    /// keep theirs.
    pub version: Option<u64>,
    /// Whether the user's organisation agrees to all that the records say, also where no row states
    /// it. With `Some(false)`, the rows add no consent.
    pub consent: Option<bool>,
}

impl Sheet<'_> {
    /// Compares all rows with the ledger. A row that cannot be read is an error, and one that
    /// cannot be loaded is among the survey's objections.
    pub async fn survey_by(
        &self,
        options: SurveyOptions,
        progress: &mut dyn Progress,
    ) -> Result<Survey, ClientError> {
        let core_sheet = self.core_sheet(options).await?;
        let (rows, places) = CheckedRows::read(self)?;

        let mut samples = Samples::default();
        let on_row = |row: &InputRow, verdict: &ComparedRow, finding: &Finding<'_>| {
            if verdict.status == RowStatus::New {
                samples.add_new(&core_sheet, row, verdict);
            } else if verdict.status == RowStatus::Changed && finding.is_acceptable {
                samples.add_changed(self, &core_sheet, places[row.number], verdict);
            }
            report_progress(progress, row.number + 1, places.len());
        };

        let mut objections = Objections::default();
        let on_refusal = |error| objections.add(self, &error, &places);

        let plan = survey((self.node, &core_sheet), rows.all(self), on_row, on_refusal)
            .await
            .map_err(|error| self.survey_error(error, &core_sheet, &places))?;

        Ok(Survey {
            counts: plan.counts,
            objections,
            amendments: samples.amendments,
            breaks: samples.breaks,
            first: samples.new_records,
            waits_for: plan.waits_for.clone().map(|(_, people)| people),
            plan,
            options: core_sheet.options,
            places,
            rows,
            finished: Some(Instant::now()),
        })
    }

    /// Reads the record type from the node, and returns how the core is to load the rows.
    async fn core_sheet(&self, options: SurveyOptions) -> Result<sheet::Sheet, ClientError> {
        let record_type = self.record_type;
        let types = self.node.type_catalog().await?;

        let is_private_type = types.get(record_type).is_some_and(|rules| rules.private.is_some());
        if is_private_type && !self.node.is_own().await? {
            let message = format!("type {record_type} is private; use a node of your organisation");
            return Err(ClientError::Usage(message));
        }

        let columns = self.layout.merged_columns();
        let origin_fields = self.file.origins.as_ref().map(|origins| &origins.fields);
        let fields = fields(&columns).or_else(|| origin_fields.cloned());

        let signs_proposals =
            options.may_sign && (options.propose || types.all_rules(record_type).any(has_match));
        let organisation = self.node.user_organisation().cloned();
        let signer = if signs_proposals { organisation.clone() } else { None };

        let core_options = Options {
            holders: self.holders.map(|holders| holders.names.clone()),
            batch: options.batch,
            version: options.version,
            fields,
            columns,

            force: self.insist,
            accept_keys: options.accept_keys,
            amend: if self.amend { Amend::All } else { Amend::None },
            private_matches: options.private_matches,

            attachments: AttachmentFile::named(self.files()),
            originals: self.file.originals().map(|file| Some(file?.attachment.clone())).collect(),

            signer,
            only_commits: !options.propose,
            sends_waiting: options.propose,

            consent: options.consent == Some(true),
            no_consent: options.consent == Some(false),
            organisation,
            sums_payments: true,
            ..Options::default()
        };

        let core_sheet = sheet::Sheet::new(record_type, &types, core_options);
        if core_sheet.may_mean_private() && !self.node.is_own().await? {
            return Err(ClientError::Usage(without_own_node(record_type).detail));
        }
        Ok(core_sheet)
    }

    /// Converts the error that ended a survey. If the user may not compare private records, the
    /// message names the rows.
    fn survey_error(
        &self,
        error: Error<ClientError>,
        core_sheet: &sheet::Sheet,
        places: &[Place],
    ) -> ClientError {
        let mut error = self.node.error_of(error);

        if core_sheet.has_private_type()
            && error.is(ProblemKind::Forbidden)
            && let ClientError::Refused { problem, .. } = &mut error
            && let Some(first_row) = places.first()
        {
            let file = self.file.name();
            problem.detail = format!("{file}: {first_row} and all later rows: {}", problem.detail);
        }

        error
    }
}

/// Reports progress about once a page. It counts from the end, so that the last row is reported.
fn report_progress(progress: &mut dyn Progress, done: usize, total: usize) {
    if (total - done).is_multiple_of(COMPARED_ROWS) {
        progress.update(done as u64, total as u64, "compared");
    }
}

/// The first rows of each kind, which a [`Survey`] shows to the user.
#[derive(Default)]
struct Samples {
    new_records: Vec<Value>,
    amendments: Vec<(Place, String)>,
    breaks: Vec<(Place, String)>,
}

impl Samples {
    fn add_new(&mut self, core_sheet: &sheet::Sheet, row: &InputRow, verdict: &ComparedRow) {
        if self.new_records.len() >= SHOWN {
            return;
        }

        let content = row.with_computed(verdict);
        let with_state = with_first_state(core_sheet.rules_for(None), &content);
        if let Ok(record) = with_state.as_ref().unwrap_or(&content).to_json() {
            self.new_records.push(record);
        }
    }

    fn add_changed(
        &mut self,
        sheet: &Sheet<'_>,
        core_sheet: &sheet::Sheet,
        place: Place,
        verdict: &ComparedRow,
    ) {
        if verdict.matching == Some(Matching::Match) {
            return;
        }

        let is_break = verdict.matching == Some(Matching::Break) && !verdict.waits_for.is_empty();
        if is_break {
            if self.breaks.len() < LISTED_ROWS {
                let changes: Vec<_> = core_sheet.changes_besides_state(verdict).cloned().collect();
                self.breaks.push((place, sheet.described(&verdict.name, &changes)));
            }
        } else if self.amendments.len() < LISTED_ROWS {
            self.amendments.push((place, sheet.described(&verdict.name, &verdict.changes)));
        }
    }
}

impl Objections {
    fn add(&mut self, sheet: &Sheet<'_>, error: &RowError, places: &[Place]) {
        self.count += 1;

        let kind = error.reason.kind();
        if kind == ProblemKind::EarlierRevision.name() {
            self.earlier += 1;
        }
        if kind == ProblemKind::HeldPrivately.name() {
            self.private += 1;
        }
        if kind == MAY_BE_PRIVATE {
            self.unstated += 1;
        }
        if kind == ProblemKind::SuspiciousKey.name() {
            self.suspicious += 1;
        }
        if matches!(error.reason, Reason::Differs {}) {
            self.differing += 1;
        }

        if self.listed.len() < LISTED_ROWS {
            self.listed.push((sheet.place_of(error, places), sheet.explained(error, places)));
        }
    }
}
