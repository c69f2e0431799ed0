//! Compares all rows of a sheet before any is signed: half a file on the ledger is worse than none.

use minidlt_client_core::{
    error::{Reason, RowError},
    merge::fields,
    private_matches::PrivateMatches,
    sheet::{self, Amend, InputRow, Options, has_match},
    states::with_first_state,
    survey::{Counts, Plan, survey},
};
use minidlt_import::{Faults, Place, RecordError};
use minidlt_protocol::keyed::Matching;
use minidlt_wire::{ComparedRow, ProblemKind, RowStatus, limits::COMPARED_ROWS};
use serde_json::Value;

use super::sheet::Sheet;
use crate::{api::attachments::AttachmentFile, error::ClientError, notices::Progress, submission::SHOWN};

/// Limit: most rows of a file with records that have a key. Each takes some 150 bytes of memory, to find repeated keys.
const MAX_ROWS: usize = 10_000_000;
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
}

/// How rows are compared, besides what their [`Sheet`] says.
#[derive(Debug, Clone, Copy, Default)]
#[non_exhaustive]
pub struct SurveyOptions {
    /// Whether a row may have a suspicious key even without `insist`.
    pub accept_keys: bool,
    /// Whether private rows of any type share transactions.
    pub batch: bool,
    /// Whether the caller has the load sign equal proposals: all with `propose`, and otherwise those of match steps.
    pub may_sign: bool,
    pub propose: bool,
    pub private_matches: PrivateMatches,
    /// The version of the type that all rows get. `None`: new rows get the current one, and records keep theirs.
    pub version: Option<u64>,
}

impl Sheet<'_> {
    /// Compares all rows with the ledger. Rows that cannot even be read are an error.
    pub async fn survey(&self, progress: &mut dyn Progress) -> Result<Survey, ClientError> {
        let private_matches = if self.insist { PrivateMatches::Refuse } else { PrivateMatches::Compare };
        self.survey_by(SurveyOptions { private_matches, ..SurveyOptions::default() }, progress).await
    }

    /// The same, with the first four [`SurveyOptions`].
    pub async fn survey_with(
        &self,
        (accept_keys, batch, may_sign, propose): (bool, bool, bool, bool),
        progress: &mut dyn Progress,
    ) -> Result<Survey, ClientError> {
        self.survey_by(SurveyOptions { accept_keys, batch, may_sign, propose, ..SurveyOptions::default() }, progress)
            .await
    }

    /// The same, with any options.
    pub async fn survey_by(&self, options: SurveyOptions, progress: &mut dyn Progress) -> Result<Survey, ClientError> {
        let SurveyOptions { accept_keys, batch, may_sign, propose, private_matches, version } = options;
        let (columns, holders) = (self.layout.merged_columns(), self.holders.map(|holders| holders.names.clone()));
        let (fields, amend) = (fields(&columns), if self.amend { Amend::All } else { Amend::None });
        let attachments = AttachmentFile::named(self.files());
        let types = self.node.type_catalog().await?;
        let rules = types.get(self.record_type).cloned().unwrap_or_default();
        if rules.private.is_some() && !self.node.is_own().await? {
            let what = format!("type {} is private; use a node of your organisation", self.record_type);
            return Err(ClientError::Usage(what));
        }
        let may_sign = may_sign && (propose || types.all_rules(self.record_type).any(has_match));
        let signer = self.node.asker.as_ref().filter(|_| may_sign).map(|asker| asker.organisation.clone());
        let options = Options {
            holders,
            batch,
            rules,
            versions: types.versions(self.record_type).cloned(),
            version,
            fields,
            columns,
            force: self.insist,
            accept_keys,
            amend,
            private_matches,
            attachments,
            signer,
            only_commits: !propose,
            payments_of: self.node.asker.as_ref().map(|asker| asker.organisation.clone()),
            ..Options::default()
        };
        let sheet = sheet::Sheet { record_type: self.record_type.clone(), options };
        let (places, mut found, mut objections) = (self.places()?, Survey::default(), Objections::default());
        let each = |row: InputRow, mut verdict: ComparedRow, is_acceptable: bool| {
            if verdict.status == RowStatus::New && found.first.len() < SHOWN {
                let content = with_first_state(sheet.rules_for(None), &row.given.content).unwrap_or(row.given.content);
                found.first.extend(content.to_json());
            }
            let is_break = verdict.matching == Some(Matching::Break) && !verdict.waits_for.is_empty();
            let differs = verdict.status == RowStatus::Changed && verdict.matching != Some(Matching::Match);
            let list = if is_break { &mut found.breaks } else { &mut found.amendments };
            if is_acceptable && differs && list.len() < LISTED_ROWS {
                let states = sheet.rules_for(verdict.current.as_ref()).states.as_ref().filter(|_| is_break);
                verdict.changes.retain(|change| states.is_none_or(|states| states.field != change.field));
                list.push((places[row.number], self.described(&verdict.name, &verdict.changes)));
            }
            if (places.len() - 1 - row.number).is_multiple_of(COMPARED_ROWS) {
                progress.update(row.number as u64 + 1, places.len() as u64, "compared");
            }
        };
        let refuse = |error: RowError| {
            let is = |kind: ProblemKind| u64::from(error.reason.kind() == kind.name());
            objections.earlier += is(ProblemKind::EarlierRevision);
            objections.private += is(ProblemKind::HeldPrivately);
            objections.suspicious += is(ProblemKind::SuspiciousKey);
            objections.differing += u64::from(matches!(error.reason, Reason::Differs {}));
            objections.count += 1;
            if objections.listed.len() < LISTED_ROWS {
                objections.listed.push((self.place_of(&error, &places), self.explained(&error, &places)));
            }
        };
        let plan = survey((self.node, &sheet), self.rows(places.len()), each, refuse).await;
        let plan = plan.map_err(|error| {
            let mut error = self.node.error_of(error);
            if sheet.options.rules.private.is_some()
                && error.is(ProblemKind::Forbidden)
                && let (ClientError::Refused { problem, .. }, Some(first)) = (&mut error, places.first())
            {
                problem.detail = format!("{}: {first} and all later rows: {}", self.file.name(), problem.detail);
            }
            error
        })?;
        found.waits_for = plan.waits_for.clone().map(|(_, people)| people);
        Ok(Survey { counts: plan.counts, objections, plan, options: sheet.options, places, ..found })
    }

    /// Reads the whole file once, so that its own errors are found before a node is asked.
    fn places(&self) -> Result<Vec<Place>, RecordError> {
        let (mut places, mut faults) = (Vec::new(), Faults::default());
        for row in self.read()? {
            match row {
                Ok((place, _)) if places.len() == MAX_ROWS => {
                    return Err(self.invalid(place, format!("there are more than {MAX_ROWS} records; split the file")));
                }
                Ok((place, _)) => places.push(place),
                Err(RecordError::Invalid { place, what, .. }) => faults.add(place, what),
                Err(error) => return Err(error),
            }
        }
        faults.into_result(self.file.name()).map(|()| places)
    }
}
