//! Takes open records to the current version of their type. It is a load of their own contents
//! under that version.

use std::{cell::RefCell, collections::BTreeSet};

use minidlt_core::{
    content::Content,
    types::{Hash, Identity, Name},
};
use minidlt_rules::{
    advice::Compute,
    api::rows::{COMPARED_ROWS, ComparedRow, Record},
    keyed::terms_of,
    registry::KeyRules,
    withdrawal::Withdrawal,
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::{
    batches::{Pace, by_parties, cut, send_all, waits_for},
    consent::{ConsentGuard, may_ask},
    corrections::Corrections,
    error::{Error, REFUSED_BY_KEEPER, Reason, Result, RowError},
    host::Host,
    inbox::{Offer, offers, sign_crossed},
    load::{Load, in_memory},
    payments::Payment,
    proposals::{EarlierProposal, Halving, Records, propose, skip_proposed},
    review::ReviewedRecord,
    selection::{Criteria, KEEPER_REFUSAL, Resolver, Standing, is_party},
    sheet::{Amend, Change, InputRow, Sheet},
    survey::{Finding, survey},
};

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct UpgradeRun {
    /// Each is `FIELD:OP:VALUE`.
    #[serde(rename = "where")]
    pub conditions: Vec<String>,
    /// Top-level fields, with their new values.
    pub set: Map<String, Value>,
    /// Top-level fields that go.
    pub remove: Vec<String>,
    /// Whether nothing is sent.
    pub check: bool,
    /// Whether it includes records by which the user's organisation pays or issues, and to which it
    /// has never agreed, and records whose posted amounts would change.
    pub consent: bool,
}

#[derive(Debug, Clone, Default, Serialize)]
pub struct UpgradeReport {
    /// The current version of the type.
    pub version: u64,
    /// How many records needed nobody else.
    pub upgraded: usize,
    /// How many wait in the user's proposals, also earlier ones.
    pub proposed: usize,
    /// How many are in proposals of others, which the user has signed.
    pub signed: usize,
    pub transactions: Vec<Hash>,
    pub proposals: Vec<Hash>,
    /// The records that were skipped.
    pub errors: Vec<RowError>,
    /// What the user's organisation pays and receives if all upgrades take effect.
    pub payments: Vec<Payment>,
    /// In a check: the records that would be upgraded, for a later run to take just these.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub records: Vec<ReviewedRecord>,
    /// The parties that the new fields name, and that do not get the record.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub outsiders: BTreeSet<Name>,
}

/// Signs and sends for a run.
pub trait UpgradeSender<E> {
    /// Waits for the commit, and returns the id.
    fn commit(&self, part: &[Change]) -> impl Future<Output = Result<Hash, E>>;
    fn propose(&self, part: &[Change]) -> impl Future<Output = Result<Hash, E>>;
    fn sign(&self, offer: &Offer) -> impl Future<Output = Result<(), E>>;
    fn withdraw(&self, withdrawal: Withdrawal) -> impl Future<Output = Result<(), E>>;
}

/// The upgrades of a run, before any is signed.
pub struct UpgradePlan<'a, H> {
    host: &'a H,
    user: &'a Identity,
    sheet: Sheet,
    direct: Vec<Vec<Change>>,
    waiting: Vec<Vec<Change>>,
    offers: Vec<Offer>,
    /// They end the user's earlier proposals that these upgrades correct.
    withdrawals: Vec<Withdrawal>,
    /// What sending it is expected to do.
    pub report: UpgradeReport,
}

/// Says which records are due for an upgrade, and makes the row for each.
struct Selector<'a> {
    run: &'a UpgradeRun,
    sheet: &'a Sheet,
    /// The current version of the type.
    version: u64,
    /// The user's organisation.
    organisation: &'a Name,
    /// Empty, because no condition can ask for a record's version.
    conditions: BTreeSet<String>,
}

impl UpgradeRun {
    pub async fn plan<'a, H: Host>(
        &self,
        host: &'a H,
        mut sheet: Sheet,
        user: &'a Identity,
    ) -> Result<UpgradePlan<'a, H>, H::Error> {
        let version = self.target_version::<H::Error>(&sheet)?;
        sheet.options.version = Some(version);
        sheet.options.amend = Amend::All;
        // The content may equal that of an earlier revision.
        sheet.options.force = true;
        sheet.options.accept_keys = true;
        sheet.options.compute = sheet.options.compute.and(Some(Compute::Unchanged));
        sheet.options.signer = None;
        sheet.options.sends_waiting = true;
        sheet.options.consent |= self.consent;

        let own = &user.organisation;
        let types = sheet.types();
        sheet.options.consent_guard = None;
        if !sheet.options.consent && types.has_moves(&sheet.record_type) {
            let guard = ConsentGuard::read(host, own, false).await?;
            sheet.options.consent_guard = Some(
                guard
                    .for_upgrades(self.set.keys().cloned().collect())
                    .declining(sheet.options.no_consent),
            );
        }

        let conditions = BTreeSet::new();
        let criteria =
            Selector { run: self, sheet: &sheet, version, organisation: own, conditions };
        let resolver = Resolver {
            host,
            sheet: &sheet,
            organisation: own,
            conditions: &self.conditions,
            criteria,
        };
        let selection = resolver.select(&BTreeSet::new()).await?;

        let mut report = UpgradeReport { version, ..UpgradeReport::default() };
        let mut changes = self.changes_of(host, &sheet, &selection.rows, &mut report).await?;
        report.errors.extend(selection.into_errors(!changes.is_empty()));
        report.payments = types
            .payments(changes.iter().map(|change| &change.edit), own, own)
            .map_err(Error::unfit)?;

        let corrections = Corrections { host, types: &types, author: user };
        let withdrawals = corrections.of_changes(&changes, sheet.options.force).await?;

        let offers = offers((host, &types, own), &changes).await?;
        let offered: BTreeSet<_> = offers.iter().flat_map(|offer| &offer.rows).collect();
        changes.retain(|change| !offered.contains(&change.row));
        report.signed = offered.len();
        report.proposals.extend(offers.iter().map(|offer| offer.proposal));

        let records = Records::Keyed;
        let earlier =
            skip_proposed(host, &sheet, user, records, &mut changes, &withdrawals, Value::clone);
        for EarlierProposal { proposal, rows } in earlier.await? {
            report.proposed += rows.len();
            report.proposals.extend(Hash::deserialize(&proposal["id"]));
        }
        let (waiting, direct): (Vec<_>, Vec<_>) =
            by_parties(changes).into_iter().partition(|batch| waits_for(batch).is_some());
        report.proposed += waiting.iter().flatten().count();
        report.upgraded = direct.iter().flatten().count();
        Ok(UpgradePlan { host, user, sheet, direct, waiting, offers, withdrawals, report })
    }

    fn target_version<E>(&self, Sheet { record_type, options }: &Sheet) -> Result<u64, E> {
        let holds_key = |field: &&String| {
            options.rules.key.iter().any(|key| format!("{key}.").starts_with(&format!("{field}.")))
        };
        if let Some(field) = self.set.keys().chain(&self.remove).find(holds_key) {
            return Err(Error::refused(
                "bad-request",
                format!("{field} belongs to the key, which cannot change"),
            ));
        }
        let unversioned = || {
            let detail = format!(
                "type {record_type} has no versions; its current definition applies to all its \
                 records"
            );
            Error::refused("bad-request", detail)
        };
        options.versions.as_ref().map(|versions| versions.current).ok_or_else(unversioned)
    }

    /// Returns the changes of the rows that can be upgraded, and reports the others.
    async fn changes_of<H: Host>(
        &self,
        host: &H,
        sheet: &Sheet,
        rows: &[InputRow],
        report: &mut UpgradeReport,
    ) -> Result<Vec<Change>, H::Error> {
        let mut records = Vec::new();
        let on_row = |row: &InputRow, verdict: &ComparedRow, finding: &Finding<'_>| {
            if self.check
                && let Some(derived) = &finding.derived
                && let Some(record) = &verdict.current
            {
                records.push((row.number, ReviewedRecord::of(record, &derived.change.edit)));
            }
        };
        let on_refusal = |error| report.errors.push(error);
        let mut plan = survey((host, sheet), in_memory(rows), on_row, on_refusal).await?;

        plan.skip_failed(&mut report.errors);
        records.retain(|(row, _)| plan.is_open(*row));
        report.records = records.into_iter().map(|(_, record)| record).collect();
        report.outsiders.clone_from(&plan.outsiders);

        let load = Load::new(host, sheet.clone(), || in_memory(rows), plan);
        let mut changes = Vec::new();
        for page in load.pages(usize::MAX) {
            changes.extend(load.changes(page?).await?);
        }
        Ok(changes)
    }

    fn changed(&self, content: &Value) -> Value {
        let mut fields = content.as_object().cloned().unwrap_or_default();
        fields.retain(|field, _| !self.remove.contains(field));
        fields.extend(self.set.clone());
        fields.into()
    }
}

impl<H: Host> UpgradePlan<'_, H> {
    /// After an error, another run continues with what is left.
    pub async fn send(
        mut self,
        sender: &impl UpgradeSender<H::Error>,
    ) -> Result<UpgradeReport, H::Error> {
        let most = self.sheet.rows_per_transaction(COMPARED_ROWS);
        self.report.upgraded = 0;
        let report = RefCell::new(self.report);
        for withdrawal in self.withdrawals {
            sender.withdraw(withdrawal).await?;
        }
        for offer in self.offers.iter().filter(|offer| offer.asks_you) {
            sender.sign(offer).await?;
        }

        let failure = RefCell::new(None);
        let settle = |part: &[Change], outcome: Result<Hash, H::Error>| match outcome {
            Ok(id) => {
                report.borrow_mut().upgraded += part.len();
                report.borrow_mut().transactions.push(id);
            }
            Err(error) if error.is(REFUSED_BY_KEEPER) => {
                report.borrow_mut().errors.extend(part.iter().map(refused_by_keeper))
            }
            Err(error) => *failure.borrow_mut() = Some(error),
        };
        let commit = async |part: &[Change]| sender.commit(part).await;
        // One at a time, because an upgrade may fund the next.
        send_all(
            cut(&self.direct, most),
            Pace { at_once: 1, may_halve: true },
            || failure.borrow().is_none(),
            commit,
            settle,
        )
        .await;
        failure.into_inner().map_or(Ok(()), Err)?;

        let send = async |part: &[Change]| {
            sender.propose(part).await.map(|id| report.borrow_mut().proposals.push(id))
        };
        propose(cut(&self.waiting, most), Halving::Allowed, send).await?;
        let sign = async |offer: &Offer| sender.sign(offer).await;
        sign_crossed(
            (self.host, &self.sheet.types(), &self.user.organisation),
            &self.waiting,
            sign,
        )
        .await?;
        Ok(report.into_inner())
    }
}

impl Selector<'_> {
    fn is_earlier(&self, record: &Record) -> bool {
        terms_of(record.consent.as_deref()) < self.version
    }
}

impl Criteria for Selector<'_> {
    fn due_conditions(&self) -> &BTreeSet<String> {
        &self.conditions
    }

    fn standing(&self, record: &Record) -> Standing {
        if record.superseded_by.is_some() {
            return Standing::Unfit("your organisation does not get its latest revision".into());
        }

        // Only a node knows which records of a private book are from version 4 of the rules. They
        // need an upgrade, too.
        let may_be_legacy =
            self.sheet.has_private_type() && !self.sheet.options.rules.moves.is_empty();
        let is_current = terms_of(record.consent.as_deref()) == self.version;
        if self.is_earlier(record) || (is_current && may_be_legacy) {
            Standing::Due
        } else {
            Standing::Done
        }
    }

    fn sets_fields(&self) -> bool {
        !self.run.set.is_empty()
    }

    fn is_for_others(&self, record: &Record) -> bool {
        let rules = self.sheet.rules_of(record);
        let content = record.content.to_json().unwrap_or_default();
        !has_part(rules, record, &content, self.organisation)
    }

    fn has_ended(&self, record: &Record) -> bool {
        is_final(self.sheet.rules_of(record), &record.content.to_json().unwrap_or_default())
    }

    fn content(&self, record: &Record) -> Content {
        if !self.is_earlier(record) {
            return record.content.clone();
        }
        Content::from_json(&self.run.changed(&record.content.to_json().unwrap_or_default()))
    }
}

fn is_final(rules: &KeyRules, content: &Value) -> bool {
    rules
        .states
        .as_ref()
        .is_some_and(|states| states.steps.iter().all(|step| content[&states.field] != step.from))
}

fn has_part(rules: &KeyRules, record: &Record, content: &Value, own: &Name) -> bool {
    record.owner == *own
        || is_party(rules, record, own)
        || rules.policies().any(|policy| may_ask(policy, content, own))
}

fn refused_by_keeper(change: &Change) -> RowError {
    let reason = Reason::refused(REFUSED_BY_KEEPER, KEEPER_REFUSAL);
    RowError { row: change.row, name: change.name.clone(), changes: vec![], reason }
}
