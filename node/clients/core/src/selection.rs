//! Finds the records of a run of steps or upgrades, and makes a row for each. From then on, a row
//! stands for exactly one record, whatever namesakes that has.
//!
//! | the user gives | the run takes |
//! |---|---|
//! | conditions | every record that is due |
//! | a key | the one record with that key, if it is due. Several are an error, in any state |
//! | conditions that name a whole key | the same with `consent`, or if values may be private; otherwise every one that is due |
//! | a review | the revisions in it. Those that have changed are errors |

mod keys;

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::{
    content::Content,
    types::{Hash, Height, Name},
};
use minidlt_rules::{
    api::rows::{COMPARED_ROWS, Record, SheetRow},
    books::{Moves, Transfer},
    inventory::Gaps,
    keyed::RecordId,
    registry::{KeyRules, organisation_of},
};

use self::keys::{Filter, KeyQuery};
use crate::{
    audience::listed,
    error::{Error, NOT_HERE, Reason, Result, RowError},
    host::{Host, escaped, for_each_page},
    review::{ReviewedRecord, RevisionId},
    sheet::{InputRow, Sheet, Target},
};

/// Limit: most records of one run, which are in memory.
const MAX_RECORDS: usize = 200_000;
/// Limit: most records with one key that an error lists.
const LISTED_NAMESAKES: usize = 10;

pub(crate) const KEEPER_REFUSAL: &str = "the keeper of its books refused it: an account has too little, \
                                  is frozen or would exceed its credit limit; ask its parties to \
                                  check theirs";

/// Returns whether a run has keys or a review that may mean private records.
pub fn names_records(sheet: &Sheet, conditions: &[String]) -> bool {
    let options = &sheet.options;
    let has_whole_key = Filter::parse::<()>(conditions, &options.rules)
        .is_ok_and(|filter| !filter.key_conditions.is_empty());
    let has_private = options.reviewed.iter().flatten().any(|record| record.private_id.is_some());

    !options.keys.is_empty() || has_whole_key || has_private
}

/// What a run does with a record.
pub(crate) trait Criteria {
    /// Returns conditions of which each due record meets one. With none, all records are listed.
    fn due_conditions(&self) -> &BTreeSet<String>;
    fn standing(&self, record: &Record) -> Standing;
    /// Returns whether a record is for other organisations. A run over a filter leaves it out.
    fn is_for_others(&self, record: &Record) -> bool;
    /// Returns whether a record's life is over. A run over a filter leaves it out, too.
    fn has_ended(&self, _record: &Record) -> bool {
        false
    }
    /// Returns why a record that is not due still lacks the consent that the user wants to give.
    fn missed_consent(&self, _record: &Record) -> Option<Reason> {
        None
    }
    /// Returns whether the user has given values that the run writes into each record.
    fn sets_fields(&self) -> bool;
    /// Returns the content of the row for a record that is due.
    fn content(&self, record: &Record) -> Content;
}

#[derive(PartialEq, Eq)]
pub(crate) enum Standing {
    Due,
    /// The run has nothing left to do, as after an earlier one.
    Done,
    /// The run does not apply to the record, for this reason.
    Unfit(String),
}

#[derive(Default)]
pub(crate) struct Selection {
    /// A row for each record. Those that have been unchanged longest come first.
    pub rows: Vec<InputRow>,
    /// The records that the user has named, and that the run cannot take.
    pub errors: Vec<RowError>,
    /// The private records that the node lacks, and so could not list.
    pub gaps: Gaps,
    /// Whether the user has said which records are meant.
    pub is_by_name: bool,
}

impl Selection {
    /// Returns the errors that a run reports besides those of its rows.
    pub fn into_errors(self, has_taken_any: bool) -> Vec<RowError> {
        let mut errors = self.errors;

        // A missing record may be due, unless the user has named another one.
        if !self.is_by_name || (!has_taken_any && errors.is_empty()) {
            errors.extend(unseen(&self.gaps));
        }
        errors
    }
}

/// Selects the records of one run.
pub(crate) struct Resolver<'a, H, C> {
    pub host: &'a H,
    pub sheet: &'a Sheet,
    /// The user's organisation.
    pub organisation: &'a Name,
    /// Each is `FIELD:OP:VALUE`.
    pub conditions: &'a [String],
    pub criteria: C,
}

/// The rows of a selection while it grows.
#[derive(Default)]
struct Rows(BTreeMap<(Height, RevisionId), (SheetRow, Target)>);

impl<H: Host, C: Criteria> Resolver<'_, H, C> {
    /// Returns the rows of the records that are due now. `taken` has the revisions that the run has
    /// replaced so far.
    pub async fn select(&self, taken: &BTreeSet<RevisionId>) -> Result<Selection, H::Error> {
        let selection = self.select_once(taken).await?;
        if selection.gaps.missing == 0 {
            return Ok(selection);
        }

        // The latest revisions may still be on their way to the node.
        self.host.pause().await;
        self.select_once(taken).await
    }

    async fn select_once(&self, taken: &BTreeSet<RevisionId>) -> Result<Selection, H::Error> {
        let options = &self.sheet.options;
        let filter = Filter::parse(self.conditions, &options.rules)?;
        let queries = filter.key_queries(&options.keys, &options.rules);

        let mut rows = Rows::default();
        let mut selection = Selection::default();
        if let Some(reviewed) = &options.reviewed {
            if !options.keys.is_empty() {
                return Err(Error::refused("bad-request", "give either keys or a review"));
            }
            self.add_reviewed(reviewed, &filter, taken, &mut rows, &mut selection).await?;
        } else if queries.is_empty() {
            self.add_all_due(&filter, &mut rows, &mut selection).await?;
        } else {
            for query in &queries {
                self.add_by_key(query, &filter, &mut rows, &mut selection).await?;
            }
        }

        for (number, (given, target)) in rows.0.into_values().enumerate() {
            let target = Some(Box::new(target));
            selection.rows.push(InputRow { target, ..InputRow::new(number, given) });
        }
        Ok(selection)
    }

    async fn add_all_due(
        &self,
        filter: &Filter,
        rows: &mut Rows,
        selection: &mut Selection,
    ) -> Result<(), H::Error> {
        let add = |record: Record| {
            if self.criteria.is_for_others(&record) || self.criteria.has_ended(&record) {
                return Ok(());
            }
            self.add(record, Naming::Filter, rows).map(drop)
        };

        selection.gaps = self.for_each_due(filter, self.sheet.is_private(), add).await?;
        Ok(())
    }

    async fn add_reviewed(
        &self,
        reviewed: &[ReviewedRecord],
        filter: &Filter,
        taken: &BTreeSet<RevisionId>,
        rows: &mut Rows,
        selection: &mut Selection,
    ) -> Result<(), H::Error> {
        let mut open: BTreeMap<_, _> = reviewed.iter().map(|one| (one.id(), one.edit)).collect();
        open.retain(|id, _| !taken.contains(id));

        let with_private = self.sheet.is_private() || open.keys().any(|id| id.private_id.is_some());
        let add = |record: Record| match open.remove(&RevisionId::of(&record)) {
            Some(edit) => self.add(record, Naming::Review(edit), rows).map(drop),
            None => Ok(()),
        };
        selection.gaps = self.for_each_due(filter, with_private, add).await?;
        selection.is_by_name = true;

        if !open.is_empty() {
            let listing = Listing { with_private, with_cancelled: true, counts_undelivered: true };
            selection.errors = self.explain_changes(open.into_keys().collect(), listing).await?;
        }
        Ok(())
    }

    /// Returns an error for each reviewed revision that the run does not take. A record that is
    /// already where the run leads needs none, so that the run can be repeated.
    async fn explain_changes(
        &self,
        left_out: Vec<RevisionId>,
        listing: Listing,
    ) -> Result<Vec<RowError>, H::Error> {
        let mut by_name: BTreeMap<_, _> = left_out.iter().map(|id| (&id.name, vec![])).collect();
        let note = |record: Record| {
            if let Some(standings) = by_name.get_mut(&record.name) {
                standings.push(self.standing(&record));
            }
            Ok(())
        };
        self.for_each(&Filter::default(), &[], listing, note).await?;

        let mut errors = Vec::new();
        for RevisionId { name, revision, .. } in &left_out {
            let cause = match &by_name[name][..] {
                [Some(Standing::Done)] => continue,
                [] => "there is no such record of this type; use the review of this run".into(),
                [None] => format!("it was cancelled after revision {revision} was reviewed"),
                [Some(Standing::Unfit(cause))] => cause.clone(),
                _ => {
                    format!("it has changed since revision {revision} was reviewed; check it again")
                }
            };
            errors.push(error_of(name.clone(), Reason::refused("stale-revision", cause)));
        }
        Ok(errors)
    }

    async fn add_by_key(
        &self,
        query: &KeyQuery,
        filter: &Filter,
        rows: &mut Rows,
        selection: &mut Selection,
    ) -> Result<(), H::Error> {
        let (namesakes, gaps) = self.namesakes(query, filter).await?;
        let resolution = self.resolve(query, namesakes, &gaps);
        selection.gaps.merge(gaps);
        selection.is_by_name = true;

        match resolution {
            Ok((records, naming)) => {
                let may_disclose = self.may_publish_values() && !query.names_owner(&records);
                for record in records {
                    self.add(record, naming, rows)?.may_disclose |= may_disclose;
                }
            }
            Err(reason) => selection.errors.push(error_of(query.text.clone(), reason)),
        }
        Ok(())
    }

    /// Returns whether the user gives values, and has not said that they are meant to be public.
    fn may_publish_values(&self) -> bool {
        self.criteria.sets_fields() && !self.sheet.options.is_public_only()
    }

    /// Returns the records that a key may mean, whatever their states. Cancelled ones count, unless
    /// their owner has replaced them.
    async fn namesakes(
        &self,
        query: &KeyQuery,
        filter: &Filter,
    ) -> Result<(Vec<Record>, Gaps), H::Error> {
        let with_private = self.sheet.is_private() || self.sheet.may_mean_private();
        let listing = Listing { with_private, with_cancelled: true, counts_undelivered: true };

        let mut namesakes = BTreeMap::new();
        let mut gaps = Gaps::default();
        for reading in &query.readings {
            let add = |record: Record| {
                if reading.fits(&record) {
                    namesakes.insert(RevisionId::of(&record), record);
                }
                check_count(namesakes.len())
            };
            gaps.merge(self.for_each(filter, &reading.conditions, listing, add).await?);
        }

        // Anybody can write a key that looks like `KEY@OWNER`. It then needs its owner, too.
        let has_text_as_key = |record: &Record| record.key == query.text;
        if let Some(owner) = query.owner()
            && namesakes.values().any(has_text_as_key)
            && self.is_organisation(owner).await?
        {
            let is_own = |record: &&Record| !record.cancelled && record.owner == *self.organisation;
            if let Some(record) = namesakes.values().filter(is_own).find(|it| has_text_as_key(it)) {
                return Err(two_readings(record));
            }
            namesakes.retain(|_, record| !has_text_as_key(record));
        }

        let open = namesakes.values().filter(|record| !record.cancelled);
        let owners_of_open: BTreeSet<_> = open.map(|record| record.owner.clone()).collect();
        namesakes.retain(|_, record| !record.cancelled || !owners_of_open.contains(&record.owner));
        Ok((namesakes.into_values().collect(), gaps))
    }

    async fn is_organisation(&self, name: &Name) -> Result<bool, H::Error> {
        let listed = self.host.get("/v1/organisations").await?;
        let mut organisations = listed["organisations"].as_array().into_iter().flatten();
        Ok(organisations.any(|organisation| organisation["name"] == name.as_str()))
    }

    /// Decides which of the records with a key the run takes.
    fn resolve(
        &self,
        query: &KeyQuery,
        namesakes: Vec<Record>,
        gaps: &Gaps,
    ) -> std::result::Result<(Vec<Record>, Naming), Reason> {
        let is_due = |record: &Record| self.standing(record) == Some(Standing::Due);
        let is_done = |record: &Record| self.standing(record) == Some(Standing::Done);

        if !namesakes.iter().any(is_due) {
            if query.is_argument && !namesakes.iter().any(is_done) {
                return Err(self.absence(&namesakes));
            }
            if let [record] = &namesakes[..]
                && self.sheet.options.consent
                && let Some(reason) = self.criteria.missed_consent(record)
            {
                return Err(reason);
            }
            return Ok((Vec::new(), Naming::Filter));
        }

        // A user who names another's record must learn why it cannot be taken.
        let mut candidates = namesakes;
        let is_ours = |record: &Record| !self.criteria.is_for_others(record);
        if candidates.iter().any(is_ours) {
            candidates.retain(is_ours);
        }

        // One in another state counts, or repeating a command would take its namesake.
        let may_lack_namesake =
            (gaps.missing > 0 || gaps.hidden) && !query.names_owner(&candidates);
        let is_certain = candidates.len() == 1 && !may_lack_namesake;

        // A step that is meant for a private record must not publish its fields in a namesake.
        let means_one = query.is_argument || self.sheet.may_mean_private();
        let has_private = candidates.iter().any(|record| record.private_id.is_some());
        let may_disclose = gaps.hidden || (has_private && self.criteria.sets_fields());
        let must_be_certain =
            query.is_argument || self.sheet.options.consent || (means_one && may_disclose);

        let due_count = candidates.iter().filter(|record| is_due(record)).count();
        let is_ambiguous = if must_be_certain {
            candidates.len() > 1 && due_count > 0
        } else {
            means_one && due_count > 1
        };
        if is_ambiguous {
            return Err(ambiguity(&candidates));
        }
        if must_be_certain && may_lack_namesake && due_count > 0 {
            let detail = format!(
                "another record with this key may be missing ({gaps}); write KEY@OWNER, or try again"
            );
            return Err(Reason::refused(NOT_HERE, detail));
        }

        candidates.retain(is_due);
        Ok((candidates, if is_certain { Naming::Key } else { Naming::Filter }))
    }

    /// `None` if the record is cancelled.
    fn standing(&self, record: &Record) -> Option<Standing> {
        if record.cancelled { None } else { Some(self.criteria.standing(record)) }
    }

    /// Returns why a key selects nothing.
    fn absence(&self, namesakes: &[Record]) -> Reason {
        for record in namesakes {
            if let Some(Standing::Unfit(cause)) = self.standing(record) {
                return Reason::refused("bad-step", cause);
            }
        }
        Reason::refused("not-found", "there is no such record, or it is cancelled; check the key")
    }

    fn add<'r>(
        &self,
        record: Record,
        naming: Naming,
        rows: &'r mut Rows,
    ) -> Result<&'r mut Target, H::Error> {
        check_count(rows.0.len() + 1)?;

        let content = self.criteria.content(&record);
        let place = (record.height, RevisionId::of(&record));
        let Record { name, owner, revision, holders, private_id, .. } = record;

        let is_named = naming != Naming::Filter;
        let reviewed_edit = if let Naming::Review(edit) = naming { edit } else { None };
        let may_disclose = self.may_publish_values() && self.sheet.options.requires_public_only;
        let target = Target { name, holders, private_id, is_named, may_disclose, reviewed_edit };

        let row = SheetRow { content, revision: Some(revision), owner: Some(owner) };
        let (_, target) = rows.0.entry(place).insert_entry((row, target)).into_mut();
        Ok(target)
    }

    /// Lists the records that are due. Returns what the node lacks.
    async fn for_each_due(
        &self,
        filter: &Filter,
        with_private: bool,
        mut each: impl FnMut(Record) -> Result<(), H::Error>,
    ) -> Result<Gaps, H::Error> {
        let mut each_due = |record: Record| match self.criteria.standing(&record) {
            Standing::Due => each(record),
            Standing::Done | Standing::Unfit(_) => Ok(()),
        };

        let listing = Listing { with_private, with_cancelled: false, counts_undelivered: false };
        let due_conditions = self.criteria.due_conditions();
        if due_conditions.is_empty() {
            return self.for_each(filter, &filter.key_conditions, listing, each_due).await;
        }

        let mut gaps = Gaps::default();
        for condition in due_conditions {
            let mut conditions = filter.key_conditions.clone();
            conditions.push(condition.clone());
            gaps.merge(self.for_each(filter, &conditions, listing, &mut each_due).await?);
        }
        Ok(gaps)
    }

    /// Lists the records that meet the user's filter and further conditions. Returns what the node
    /// lacks.
    async fn for_each(
        &self,
        filter: &Filter,
        conditions: &[String],
        listing: Listing,
        mut each: impl FnMut(Record) -> Result<(), H::Error>,
    ) -> Result<Gaps, H::Error> {
        let mut path = format!("/v1/records/{}?limit={COMPARED_ROWS}", self.sheet.record_type);
        for condition in filter.conditions.iter().chain(conditions) {
            path += &format!("&where={}", escaped(condition));
        }
        path += &format!("&private={}", listing.with_private);
        if listing.with_cancelled {
            path += "&cancelled=true";
        }

        let holders = self.sheet.options.holders.as_ref();
        let mut undelivered = Gaps::default();
        let listed = for_each_page(self.host, &path, |page| {
            undelivered.merge(page.undelivered);
            for record in page.records.ok_or(Error::Node("no list"))? {
                let has_holders = holders.is_none_or(|holders| record.holders == *holders);
                if has_holders && filter.admits(&record) {
                    each(record)?;
                }
            }
            Ok(())
        });

        let mut gaps = listed.await?;
        if listing.counts_undelivered {
            gaps.merge(undelivered);
        }
        Ok(gaps)
    }
}

/// Which records a list has besides the open public ones.
#[derive(Clone, Copy)]
struct Listing {
    with_private: bool,
    with_cancelled: bool,
    /// Whether a missing record counts if the user's organisation only reads it. Such a record is
    /// never due, and anybody can withhold one. But a key may mean it.
    counts_undelivered: bool,
}

/// How the user has chosen a record.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Naming {
    Filter,
    Key,
    /// With the digest of the edit that was shown, if any.
    Review(Option<Hash>),
}

fn ambiguity(candidates: &[Record]) -> Reason {
    let mut names = Vec::new();
    for Record { key, owner, holders, cancelled, .. } in candidates.iter().take(LISTED_NAMESAKES) {
        let standing = if *cancelled { "cancelled, " } else { "" };
        if holders.is_empty() {
            names.push(format!("{key}@{owner} ({standing}public)"));
        } else {
            names.push(format!("{key}@{owner} ({standing}private to {})", listed(holders)));
        }
    }

    let count = candidates.len();
    let names = names.join(", ");
    let detail =
        format!("{count} records have this key: {names}; write KEY@OWNER, or name the holders");
    Reason::refused("ambiguous-key", detail)
}

/// Refuses the key of one of the user's own records, because it also reads as `KEY@OWNER`.
fn two_readings<E>(Record { key, owner, .. }: &Record) -> Error<E> {
    let detail = format!(
        "{key} has two readings: as KEY@OWNER, and as the key of your own record; for that record, \
         write {key}@{owner}"
    );
    Error::refused("ambiguous-key", detail)
}

fn error_of(name: String, reason: Reason) -> RowError {
    RowError { row: 0, name: Some(name), changes: Vec::new(), reason }
}

fn check_count<E>(selected: usize) -> Result<(), E> {
    if selected <= MAX_RECORDS {
        return Ok(());
    }
    let detail = format!("more than {MAX_RECORDS} records are selected; add a condition");
    Err(Error::refused("bad-request", detail))
}

/// What an authority does to an account makes its owner no party.
pub(crate) fn is_party(rules: &KeyRules, record: &Record, own: &Name) -> bool {
    let id = RecordId::new(&record.record_type, rules, record.key.clone(), &record.owner);
    let takes_part = |transfer: &Transfer| {
        let mut accounts = transfer.consenting_payer().into_iter().chain(transfer.to.as_deref());
        transfer.control().is_none()
            && accounts.any(|account| organisation_of(account).as_ref() == Some(own))
    };
    Moves::of(rules, &id, &record.content).is_ok_and(|moves| moves.transfers.iter().any(takes_part))
}

pub(crate) fn is_payer(rules: &KeyRules, record: &Record, own: &Name) -> bool {
    let id = RecordId::new(&record.record_type, rules, record.key.clone(), &record.owner);
    let Ok(moves) = Moves::of(rules, &id, &record.content) else { return false };

    let mut payers = moves.transfers.iter().filter_map(Transfer::consenting_payer);
    payers.any(|account| organisation_of(account).as_ref() == Some(own))
}

/// An error for each missing record, under its private id, and one for those that the node does not
/// name.
fn unseen(gaps: &Gaps) -> Vec<RowError> {
    let error = |name, detail: &str| RowError {
        row: 0,
        name,
        changes: vec![],
        reason: Reason::refused(NOT_HERE, detail),
    };
    let detail =
        "the node lacks this private record, which may be due; see minidlt private missing";
    let mut errors: Vec<_> =
        gaps.awaited().map(|gap| error(Some(gap.private_id.to_string()), detail)).collect();
    if gaps.hidden || errors.len() < gaps.missing {
        errors.push(error(None, &gaps.to_string()));
    }
    errors
}
