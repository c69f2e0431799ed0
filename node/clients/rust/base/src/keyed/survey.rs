//! Compares all rows of a sheet before any is signed: half a file on the ledger is worse than none.

use std::time::Instant;

use minidlt_client_core::{
    error::{Error, Reason, RowError},
    merge::fields,
    private_matches::PrivateMatches,
    sheet::{self, Amend, InputRow, Options, has_match},
    states::with_first_state,
    survey::{Counts, Finding, Plan, survey},
};
use minidlt_import::Place;
use minidlt_protocol::keyed::Matching;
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
    /// The first ones, each with the reason.
    pub listed: Vec<(Place, String)>,
    /// Those that differ from their records, if amending was not asked for.
    pub differing: u64,
    /// Those that would bring an earlier revision back.
    pub earlier: u64,
    /// Those that would be public, and whose records are private.
    pub private: u64,
    /// Those whose keys look damaged, or like other keys.
    pub suspicious: u64,
    /// All, with these.
    pub count: u64,
}

/// What loading a sheet would do.
#[derive(Debug, Default)]
pub struct Survey {
    pub counts: Counts,
    pub objections: Objections,
    /// The first rows that would amend their records, each with the record and what differs.
    pub amendments: Vec<(Place, String)>,
    /// The same for the first breaks.
    pub breaks: Vec<(Place, String)>,
    /// The first new records, as they would be on the ledger.
    pub first: Vec<Value>,
    /// The people who must sign the first row that needs any, in words.
    pub waits_for: Option<String>,
    /// Also tells who will see the private rows, and what the user's organisation pays.
    pub plan: Plan,
    pub(super) options: Options,
    pub(super) places: Vec<Place>,
    pub(super) rows: CheckedRows,
    pub(super) finished: Option<Instant>,
}

/// How rows are compared, besides what their [`Sheet`] says.
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct SurveyOptions {
    /// Whether a row may have a suspicious key even without `insist`.
    pub accept_keys: bool,
    /// Whether private rows of any type share transactions.
    pub batch: bool,
    /// Whether the caller has the load sign equal proposals: all with `propose`, and otherwise
    /// those of match steps.
    pub may_sign: bool,
    pub propose: bool,
    pub private_matches: PrivateMatches,
    /// The version of the type that all rows get. `None`: new rows get the current one, and records
    /// keep theirs.
    pub version: Option<u64>,
}

impl Sheet<'_> {
    /// Compares all rows with the ledger. Rows that cannot even be read are an error.
    pub async fn survey(&self, progress: &mut dyn Progress) -> Result<Survey, ClientError> {
        let private_matches =
            if self.insist { PrivateMatches::Refuse } else { PrivateMatches::Compare };
        self.survey_by(SurveyOptions { private_matches, ..SurveyOptions::default() }, progress)
            .await
    }

    /// The same, with the first four [`SurveyOptions`].
    pub async fn survey_with(
        &self,
        (accept_keys, batch, may_sign, propose): (bool, bool, bool, bool),
        progress: &mut dyn Progress,
    ) -> Result<Survey, ClientError> {
        self.survey_by(
            SurveyOptions { accept_keys, batch, may_sign, propose, ..SurveyOptions::default() },
            progress,
        )
        .await
    }

    /// The same, with any options.
    pub async fn survey_by(
        &self,
        options: SurveyOptions,
        progress: &mut dyn Progress,
    ) -> Result<Survey, ClientError> {
        let terms = self.terms(options).await?;
        let (rows, places) = CheckedRows::read(self)?;
        let mut found = Survey::default();
        let each = |row: &InputRow, verdict: &ComparedRow, finding: &Finding<'_>| {
            if verdict.status == RowStatus::New {
                found.list_new(&terms, row, verdict);
            } else if verdict.status == RowStatus::Changed && finding.is_acceptable {
                found.list_changed(self, &terms, places[row.number], verdict);
            }
            if (places.len() - 1 - row.number).is_multiple_of(COMPARED_ROWS) {
                progress.update(row.number as u64 + 1, places.len() as u64, "compared");
            }
        };
        let mut objections = Objections::default();
        let refuse = |error| objections.add(self, &error, &places);
        let plan = survey((self.node, &terms), rows.all(self), each, refuse).await;
        let plan = plan.map_err(|error| self.survey_error(error, &terms, &places))?;
        found.waits_for = plan.waits_for.clone().map(|(_, people)| people);
        found.finished = Some(Instant::now());
        Ok(Survey {
            counts: plan.counts,
            objections,
            plan,
            options: terms.options,
            places,
            rows,
            ..found
        })
    }

    /// How the core is to load the rows.
    async fn terms(&self, options: SurveyOptions) -> Result<sheet::Sheet, ClientError> {
        let SurveyOptions { accept_keys, batch, may_sign, propose, private_matches, version } =
            options;
        let columns = self.layout.merged_columns();
        let fields = fields(&columns).or_else(|| Some(self.file.origins.as_ref()?.fields.clone()));
        let holders = self.holders.map(|holders| holders.names.clone());
        let amend = if self.amend { Amend::All } else { Amend::None };
        let attachments = AttachmentFile::named(self.files());
        let types = self.node.type_catalog().await?;
        let rules = types.get(self.record_type).cloned().unwrap_or_default();
        if rules.private.is_some() && !self.node.is_own().await? {
            let what =
                format!("type {} is private; use a node of your organisation", self.record_type);
            return Err(ClientError::Usage(what));
        }
        let may_sign = may_sign && (propose || types.all_rules(self.record_type).any(has_match));
        let signer =
            self.node.asker.as_ref().filter(|_| may_sign).map(|asker| asker.organisation.clone());
        let options = Options {
            holders,
            batch,
            version,
            fields,
            columns,
            force: self.insist,
            accept_keys,
            amend,
            private_matches,
            attachments,
            originals: self.file.originals().map(|file| Some(file?.attachment.clone())).collect(),
            signer,
            only_commits: !propose,
            sends_waiting: propose,
            payments_of: self.node.asker.as_ref().map(|asker| asker.organisation.clone()),
            ..Options::default()
        };
        Ok(sheet::Sheet::new(self.record_type, &types, options))
    }

    /// Names the rows if the user may not compare private records.
    fn survey_error(
        &self,
        error: Error<ClientError>,
        terms: &sheet::Sheet,
        places: &[Place],
    ) -> ClientError {
        let mut error = self.node.error_of(error);
        if terms.has_private_type()
            && error.is(ProblemKind::Forbidden)
            && let (ClientError::Refused { problem, .. }, Some(first)) =
                (&mut error, places.first())
        {
            problem.detail =
                format!("{}: {first} and all later rows: {}", self.file.name(), problem.detail);
        }
        error
    }
}

impl Survey {
    fn list_new(&mut self, terms: &sheet::Sheet, row: &InputRow, verdict: &ComparedRow) {
        if self.first.len() < SHOWN {
            let content = row.with_computed(verdict);
            let completed = with_first_state(terms.rules_for(None), &content);
            self.first.extend(completed.as_ref().unwrap_or(&content).to_json());
        }
    }

    fn list_changed(
        &mut self,
        sheet: &Sheet<'_>,
        terms: &sheet::Sheet,
        place: Place,
        verdict: &ComparedRow,
    ) {
        let is_break = verdict.matching == Some(Matching::Break) && !verdict.waits_for.is_empty();
        let list = if is_break { &mut self.breaks } else { &mut self.amendments };
        if verdict.matching != Some(Matching::Match) && list.len() < LISTED_ROWS {
            let changes = if is_break {
                terms.changes_besides_state(verdict).cloned().collect()
            } else {
                verdict.changes.clone()
            };
            list.push((place, sheet.described(&verdict.name, &changes)));
        }
    }
}

impl Objections {
    fn add(&mut self, sheet: &Sheet<'_>, error: &RowError, places: &[Place]) {
        let is = |kind: ProblemKind| u64::from(error.reason.kind() == kind.name());
        self.earlier += is(ProblemKind::EarlierRevision);
        self.private += is(ProblemKind::HeldPrivately);
        self.suspicious += is(ProblemKind::SuspiciousKey);
        self.differing += u64::from(matches!(error.reason, Reason::Differs {}));
        self.count += 1;
        if self.listed.len() < LISTED_ROWS {
            self.listed.push((sheet.place_of(error, places), sheet.explained(error, places)));
        }
    }
}
