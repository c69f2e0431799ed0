//! Has a node compare rows with the ledger.

use std::{borrow::Cow, collections::BTreeSet, iter};

use minidlt_core::{
    content::Content,
    limits::MAX_BATCH_RECORDS,
    private::Attachment,
    types::{Hash, Name},
};
use minidlt_rules::{
    advice::{Compute, ComputedValue, Matching},
    api::rows::{
        COMPARED_ROWS, ComparedRow, NeededSigner, PrivateFields, Record, RowStatus, Rows, SheetRow,
        TypeVersions,
    },
    books::Funds,
    keyed::{Edit, FieldChange, terms_of},
    netting::GroupLabel,
    registry::KeyRules,
};
use serde::Deserialize;
use serde_json::Value;

use crate::{
    catalog::{TypeCatalog, all_earlier, earlier_rules},
    computed,
    consent::ConsentGuard,
    error::{Error, Result},
    host::{Host, compare_all_under},
    merge::{Column, OWNER, REVISION, complete},
    move_fields::locate,
    private_matches::PrivateMatches,
    states::{advise, keep_state, with_first_state},
    verdict::takes_step,
};

/// Limit: bytes of the rows that are compared at once. One more row may exceed it.
const PAGE_BYTES: usize = 1 << 20;

/// How rows are to be loaded.
#[derive(Debug, Clone)]
pub struct Sheet {
    pub record_type: Name,
    pub options: Options,
}

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Options {
    /// All holders, in order. `None` if the type and the existing records decide.
    pub holders: Option<Vec<Name>>,
    /// Whether private rows share transactions even if their type is not private. This needs
    /// version 4 of the rules.
    pub batch: bool,
    /// Those of the type's current version.
    #[serde(skip)]
    pub rules: KeyRules,
    #[serde(skip)]
    pub versions: Option<TypeVersions>,
    /// `None` if the type has no computed fields.
    #[serde(skip)]
    pub compute: Option<Compute>,
    /// The version that all rows get. `None`: new rows get the current one, and records keep
    /// theirs.
    pub version: Option<u64>,
    /// The fields that a row replaces. `None`: a row is a whole record.
    pub fields: Option<BTreeSet<String>>,
    /// Empty unless the rows come from a table.
    pub columns: Vec<Column>,
    /// Whether a row may restore an earlier revision, have a suspicious key, or publish a private
    /// record.
    pub force: bool,
    /// Whether a row may have a suspicious key, even without `force`.
    pub accept_keys: bool,
    pub amend: Amend,
    pub private_matches: PrivateMatches,
    /// Whether rows of declined proposals are proposed again, even without `force`.
    pub repeat_declined: bool,
    /// The files that belong to the only record.
    pub attachments: Vec<Attachment>,
    /// For each row, the document that it was read from, if that is to be attached.
    pub originals: Vec<Option<Attachment>>,
    /// The user's organisation, if rows may sign equal proposals.
    #[serde(skip)]
    pub signer: Option<Name>,
    /// Whether the user did not ask to propose. Rows then sign only proposals of match steps.
    #[serde(skip)]
    pub only_commits: bool,
    /// Whether rows that need other people will be proposed or endorsed. Only then does a survey
    /// keep their changes.
    #[serde(skip)]
    pub sends_waiting: bool,
    /// Whether rows that need other people are refused.
    #[serde(skip)]
    pub is_alone: bool,
    /// Whether rows with different holders may fund each other in a cycle. Their keeper must then
    /// net them.
    #[serde(skip)]
    pub nets_rings: bool,
    /// Whether a run over a filter may agree to pay or issue what its records say.
    pub consent: bool,
    /// Refuses the rows that would do so.
    #[serde(skip)]
    pub consent_guard: Option<ConsentGuard>,
    /// The user's organisation, if the survey is to add up its payments.
    #[serde(skip)]
    pub payments_of: Option<Name>,
}

/// Which rows may amend their records.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Amend {
    #[default]
    None,
    /// Those that name the revision that they replace.
    Named,
    All,
}

#[derive(Debug, Clone)]
pub struct InputRow {
    /// Counted from 0.
    pub number: usize,
    pub given: SheetRow,
    /// Whether it must share a transaction with the next row.
    pub(crate) is_tied: bool,
}

/// What a row does to the ledger. A record without a key is given as a creation.
#[derive(Debug, Clone)]
pub struct Change {
    pub row: usize,
    pub edit: Edit,
    pub name: Option<String>,
    pub fields: Vec<FieldChange>,
    /// The signatures that it needs besides the author's.
    pub needs: Vec<NeededSigner>,
    /// The people among these, in words. Empty if it needs nobody.
    pub waits_for: String,
    /// Without holders if it is public. Otherwise the edit's documents become attachments.
    pub private: PrivateFields,
    /// Whether it may share a transaction even if it is private.
    pub is_batched: bool,
    pub matching: Option<Matching>,
    /// That of its private content, if the core must know it.
    pub(crate) seed: Option<Hash>,
    pub(crate) funds: Vec<Funds>,
    /// The rows that it must not precede.
    pub(crate) after: Vec<usize>,
    /// The names of the records that other rows may have to create first.
    pub(crate) targets: Vec<String>,
    /// Whether it must share a transaction with the next change.
    pub(crate) is_tied: bool,
    /// Only the first change of a transaction in a group has one.
    pub(crate) label: Option<GroupLabel>,
}

impl Change {
    pub fn new(row: usize, edit: Edit, verdict: ComparedRow) -> Self {
        let ComparedRow {
            name,
            changes: fields,
            needs,
            waits_for,
            awaits,
            follows,
            private,
            matching,
            funds,
            ..
        } = verdict;
        let edit = Edit { consent: edit.consent.or(verdict.consent), ..edit };
        let private = private.unwrap_or_default();
        let targets = [awaits, follows].concat();
        Self {
            row,
            edit,
            name,
            fields,
            needs,
            waits_for,
            private,
            targets,
            matching,
            funds,
            seed: None,
            after: vec![],
            is_batched: false,
            is_tied: false,
            label: None,
        }
    }

    pub fn is_break(&self) -> bool {
        self.matching == Some(Matching::Break) && !self.waits_for.is_empty()
    }

    pub fn is_private(&self) -> bool {
        !self.private.holders.is_empty()
    }

    /// A node can tell the tag only once the holders have a secret.
    pub(crate) fn lacks_tag(&self) -> bool {
        self.is_private() && self.private.keyed.is_none()
    }
}

impl InputRow {
    /// Any record, as it is.
    pub fn whole(number: usize, content: Content) -> Self {
        Self { number, given: SheetRow { content, revision: None, owner: None }, is_tied: false }
    }

    /// A row of a type with a key. It may have the revision and the owner of an export.
    pub fn keyed(number: usize, content: Content) -> std::result::Result<Self, String> {
        let members = content
            .in_place()
            .and_then(|json| json.members())
            .map_err(|error| error.to_string())?;
        if !members
            .ok_or("a keyed record must be a JSON object")?
            .iter()
            .any(|(name, _)| [REVISION, OWNER].contains(name))
        {
            return Ok(Self::whole(number, content));
        }
        let mut value = content.to_json().unwrap_or_default();
        // In an export, these cells of a new row are empty.
        let mut take = |name| {
            value
                .as_object_mut()?
                .remove(name)
                .filter(|value| !value.is_null() && value != "" && *value != 0)
        };
        let revision = take(REVISION)
            .map(|given| given.as_u64().ok_or(format!("{REVISION} {given} is not a revision")));
        let owner = take(OWNER).map(|given| {
            given
                .as_str()
                .and_then(|name| name.parse().ok())
                .ok_or(format!("{OWNER} {given} is not an organisation"))
        });
        let revision = revision.transpose()?;
        let owner = owner.transpose()?;
        Ok(Self {
            number,
            given: SheetRow { content: Content::from_json(&value), revision, owner },
            is_tied: false,
        })
    }

    /// Its content with the computed values of its verdict.
    pub fn with_computed(&self, verdict: &ComparedRow) -> Cow<'_, Content> {
        match verdict.computed() {
            [] => Cow::Borrowed(&self.given.content),
            values => Cow::Owned(ComputedValue::apply_all(values, self.given.content.clone())),
        }
    }

    pub fn bytes(&self) -> usize {
        self.given.content.as_bytes().len()
    }
}

impl Sheet {
    /// Most rows of a transaction, if the user wants at most so many.
    pub fn rows_per_transaction(&self, wanted: usize) -> usize {
        if self.is_batched() {
            wanted.min(MAX_BATCH_RECORDS)
        } else if self.options.holders.is_some() {
            1
        } else {
            wanted
        }
    }

    /// Takes the rules of its type from a catalog.
    pub fn new(record_type: &Name, types: &TypeCatalog, options: Options) -> Self {
        let rules = types.get(record_type).cloned().unwrap_or_default();
        let versions = types.versions(record_type).cloned();
        let compute = types.computes(record_type).then_some(Compute::Empty);
        Self {
            record_type: record_type.clone(),
            options: Options { rules, versions, compute, ..options },
        }
    }

    pub(crate) fn types(&self) -> TypeCatalog {
        let versions = self
            .options
            .versions
            .iter()
            .map(|versions| (self.record_type.clone(), versions.clone()));
        TypeCatalog::new(
            [(self.record_type.clone(), self.options.rules.clone())].into(),
            versions.collect(),
        )
    }

    pub(crate) fn all_rules(&self) -> impl Iterator<Item = &KeyRules> {
        all_earlier(self.options.versions.as_ref()).chain([&self.options.rules])
    }

    /// The rules of the revision that a row makes of this record, or of none.
    pub fn rules_for(&self, current: Option<&Record>) -> &KeyRules {
        let Options { rules, versions, version, .. } = &self.options;
        let version = version.or(current.map(|record| terms_of(record.consent.as_deref())));
        version.and_then(|version| earlier_rules(versions.as_ref(), version)).unwrap_or(rules)
    }

    pub(crate) fn is_matching(&self) -> bool {
        self.all_rules().any(has_match)
    }

    pub(crate) fn is_batched(&self) -> bool {
        self.options.batch || self.has_private_type()
    }

    pub fn has_private_type(&self) -> bool {
        self.options.rules.private.is_some()
    }

    /// Whether new rows are private. Only nodes of the user's organisation may see the sheet then.
    pub fn is_private(&self) -> bool {
        self.has_private_type() || self.options.holders.is_some()
    }

    /// An original says more than its record, so a public record never gets one.
    pub(crate) fn files_of(&self, row: usize, private: &PrivateFields) -> Vec<Attachment> {
        let original = self
            .options
            .originals
            .get(row)
            .and_then(Option::as_ref)
            .filter(|_| !private.holders.is_empty());
        self.options.attachments.iter().chain(original).cloned().collect()
    }

    pub(crate) fn fields_of<E>(&self, verdict: &ComparedRow) -> Result<PrivateFields, E> {
        fields_of(
            verdict,
            self.options.holders.as_deref().unwrap_or_default(),
            self.has_private_type(),
        )
    }

    /// The verdict on each row. In a public sheet, those that match private records have `private`.
    pub async fn compare<H: Host>(
        &self,
        host: &H,
        rows: &[InputRow],
    ) -> Result<Vec<ComparedRow>, H::Error> {
        let matches = self.options.private_matches;
        matches.check_type::<H::Error>(&self.record_type, self.has_private_type())?;
        let mut verdicts = self.ask(host, rows, self.has_private_type()).await?;
        if matches == PrivateMatches::Ignore {
            return Ok(verdicts);
        }
        // A node refuses to publish a private record, except by force. Whoever amends does not mean
        // to publish.
        let amends_by_force = self.options.force && self.options.amend != Amend::None;
        let may_be_held = |ComparedRow { status, name, .. }: &ComparedRow| {
            name.is_some()
                && (*status == RowStatus::Refused || (*status == RowStatus::New && amends_by_force))
        };
        let places: Vec<_> = (0..rows.len())
            .filter(|at| !self.is_private() && may_be_held(&verdicts[*at]))
            .collect();
        let held = match self
            .ask(host, &places.iter().map(|at| rows[*at].clone()).collect::<Vec<_>>(), true)
            .await
        {
            // Nodes of release 0.3 need the holders.
            Err(error) if error.is("bad-request") || error.is("forbidden") => Vec::new(),
            held => held?,
        };
        for (at, verdict) in places.into_iter().zip(held) {
            match verdict.status {
                RowStatus::New => {}
                RowStatus::Changed if verdict.private.is_none() => {}
                RowStatus::Refused => verdicts[at] = verdict,
                RowStatus::Changed if matches == PrivateMatches::Refuse => {
                    verdicts[at] = PrivateMatches::refusal(verdict)
                }
                RowStatus::Changed => verdicts[at] = verdict,
                _ => {
                    verdicts[at] =
                        ComparedRow { private: Some(PrivateFields::default()), ..verdict }
                }
            }
        }
        Ok(verdicts)
    }

    /// Rows are compared again if their records complete them, or if an older node has not filled
    /// in their first state.
    async fn ask<H: Host>(
        &self,
        host: &H,
        rows: &[InputRow],
        private: bool,
    ) -> Result<Vec<ComparedRow>, H::Error> {
        let send = |asked| compare_all_under(host, &self.record_type, self.options.version, asked);
        let all = || self.question(rows.iter().map(|row| row.given.clone()).collect(), private);
        let fills_state = !self.is_matching() && self.rules_for(None).states.is_some();
        let mut verdicts =
            match send(Rows { matching: self.is_matching() || fills_state, ..all() }).await {
                // Nodes of release 0.3 do not know `matching`.
                Err(error) if fills_state && error.is("bad-request") => send(all()).await?,
                verdicts => verdicts?,
            };
        let completed = (0..rows.len())
            .filter_map(|at| Some((at, self.completed(&rows[at].given, &verdicts[at])?)));
        let (places, completed): (Vec<_>, _) = completed.unzip();
        let again = send(self.question(completed, private)).await?;
        places.into_iter().zip(again).for_each(|(at, verdict)| verdicts[at] = verdict);
        if verdicts.iter().any(|verdict| !verdict.computed().is_empty()) {
            computed::verify(host, &self.record_type, &all(), &mut verdicts).await?;
        }
        for (row, verdict) in rows.iter().zip(&mut verdicts) {
            let content = verdict.refusal.is_some().then(|| row.with_computed(verdict));
            if let Some((refusal, content)) = verdict.refusal.as_mut().zip(content) {
                locate(self.rules_for(None), &content, refusal);
            }
            advise(self.rules_for(None), verdict);
        }
        Ok(verdicts)
    }

    fn question(&self, rows: Vec<SheetRow>, private: bool) -> Rows {
        let Options { holders, fields, force, accept_keys, .. } = self.options.clone();
        let holders = holders.unwrap_or_default();
        let fields = fields.map(Vec::from_iter);
        Rows {
            rows,
            fields,
            insist: force,
            accept_keys,
            holders,
            private,
            matching: self.is_matching(),
            #[cfg(feature = "unstable-types")]
            compute: self.options.compute,
            ..Rows::default()
        }
    }

    fn completed(&self, row: &SheetRow, verdict: &ComparedRow) -> Option<SheetRow> {
        let is_refused = verdict.status == RowStatus::Refused;
        if is_refused && verdict.changes.is_empty() && row.revision.is_none() {
            return Some(SheetRow {
                content: with_first_state(self.rules_for(None), &row.content)?,
                ..row.clone()
            });
        }
        if self.options.columns.is_empty() && !is_refused {
            return None;
        }
        // In a match step, the new state does not come from the row.
        let mut changes = if takes_step(verdict.matching) {
            self.changes_besides_state(verdict).collect::<Vec<_>>()
        } else {
            verdict.changes.iter().collect::<Vec<_>>()
        };
        changes.retain(|change| verdict.computed().iter().all(|value| value.field != change.field));
        if changes.is_empty() {
            return None;
        }
        // A refused row comes without its record, so that is rebuilt from the differences.
        let given = row.content.to_json().ok()?;
        let mut record = given.as_object()?.clone();
        let mut whole = given.clone();
        for FieldChange { field, from, .. } in changes {
            record.remove(field);
            record.extend(from.clone().map(|from| (field.clone(), from)));
        }
        let record = Value::Object(record);
        complete(&mut whole, &record, &self.options.columns);
        keep_state(self.state_rules(), &mut whole, &record);
        (whole != given).then(|| SheetRow { content: Content::from_json(&whole), ..row.clone() })
    }

    /// The rules whose states a row keeps. An upgrade may drop the field of an earlier version's
    /// states.
    pub(crate) fn state_rules(&self) -> impl Iterator<Item = &KeyRules> {
        all_earlier(self.options.versions.as_ref().filter(|_| self.options.version.is_none()))
            .chain([self.rules_for(None)])
    }

    /// The differences of a row from its record, except for the state.
    pub fn changes_besides_state<'a>(
        &'a self,
        verdict: &'a ComparedRow,
    ) -> impl Iterator<Item = &'a FieldChange> {
        let states = self.rules_for(verdict.current.as_ref()).states.as_ref();
        verdict
            .changes
            .iter()
            .filter(move |change| states.is_none_or(|states| states.field != change.field))
    }
}

pub fn has_match(rules: &KeyRules) -> bool {
    rules.match_steps().next().is_some()
}

/// Whether a row is a break, or a match that needs more people. These are proposed without being
/// asked for.
pub(crate) fn waits_for_party(matching: Option<Matching>, waits_for: &str) -> bool {
    takes_step(matching) && !waits_for.is_empty()
}

/// The edit that gives a record this content, or cancels it.
pub fn replacement(current: &Record, content: Option<&Value>) -> Edit {
    let owner = Some(current.owner.clone());
    let replaces = Some(current.revision);
    let before = Some(current.content.clone());
    let record_type = current.record_type.clone();
    let content = content.map(Content::from_json);
    Edit { record_type, owner, replaces, before, content, documents: vec![], consent: None }
}

/// Rows in pages of at most `most`, each of which a node compares at once. A page grows rather than
/// split a cycle.
pub(crate) fn pages<E>(
    mut rows: impl Iterator<Item = Result<InputRow, E>>,
    most: usize,
) -> impl Iterator<Item = Result<Vec<InputRow>, E>> {
    let mut next = move || {
        let mut page = Vec::new();
        let mut bytes = 0;
        let mut is_tied = false;
        while (is_tied || (page.len() < most.min(COMPARED_ROWS) && bytes < PAGE_BYTES))
            && let Some(row) = rows.next().transpose()?
        {
            bytes += row.bytes();
            is_tied = row.is_tied;
            page.push(row);
        }
        Ok((!page.is_empty()).then_some(page))
    };
    iter::from_fn(move || next().transpose())
}

/// The fields of a row that is new or changed, without holders if it is public. Only in a private
/// type does a node choose the holders of a new record.
pub(crate) fn fields_of<E>(
    verdict: &ComparedRow,
    given: &[Name],
    is_private_type: bool,
) -> Result<PrivateFields, E> {
    let mut fields = verdict.private.clone().unwrap_or_default();
    let is_new = verdict.status == RowStatus::New;
    if fields.holders.is_empty() || (!is_private_type && (is_new || !given.is_empty())) {
        fields.holders = given.to_vec();
    }
    let is_private = (is_new && is_private_type)
        || verdict.current.as_ref().is_some_and(|it| !it.holders.is_empty());
    if is_private && fields.holders.is_empty() {
        Err(Error::Node("a private row without holders"))
    } else {
        Ok(fields)
    }
}
