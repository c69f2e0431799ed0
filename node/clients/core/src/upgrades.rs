//! Takes open records to the current version of their type. It is a load of their own contents
//! under that version.

use std::{cell::RefCell, collections::BTreeSet};

use minidlt_core::{
    content::Content,
    types::{Hash, Identity, Name},
};
use minidlt_rules::{
    advice::Compute,
    api::rows::{COMPARED_ROWS, ComparedRow, Record, RowStatus, SheetRow},
    inventory::Gaps,
    keyed::{Edit, EditConsent, RecordConsent, terms_of},
    registry::KeyRules,
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::{
    batches::{Pace, by_parties, cut, send_all, waits_for},
    catalog::TypeCatalog,
    consent::{CONSENT_REQUIRED, may_ask},
    error::{Error, REFUSED_BY_KEEPER, Reason, Result, RowError},
    host::Host,
    inbox::{Offer, offers, sign_crossed},
    load::{Load, in_memory},
    payments::Payment,
    proposals::{EarlierProposal, Halving, Records, propose, skip_proposed},
    selection::{KEEPER_REFUSAL, check_count, for_each_record, is_party, selects_key, unseen},
    sheet::{Amend, Change, InputRow, Sheet, replacement},
    survey::{Finding, survey},
};

#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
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
    /// has never agreed.
    pub consent: bool,
}

#[derive(Debug, Clone, Default, Serialize)]
#[non_exhaustive]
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
}

/// Signs and sends for a run.
pub trait UpgradeSender<E> {
    /// Waits for the commit, and returns the id.
    fn commit(&self, part: &[Change]) -> impl Future<Output = Result<Hash, E>>;
    fn propose(&self, part: &[Change]) -> impl Future<Output = Result<Hash, E>>;
    fn sign(&self, offer: &Offer) -> impl Future<Output = Result<(), E>>;
}

/// The upgrades of a run, before any is signed.
pub struct UpgradePlan<'a, H> {
    host: &'a H,
    user: &'a Identity,
    sheet: Sheet,
    direct: Vec<Vec<Change>>,
    waiting: Vec<Vec<Change>>,
    offers: Vec<Offer>,
    /// What sending it is expected to do.
    pub report: UpgradeReport,
}

struct Selection {
    rows: Vec<InputRow>,
    errors: Vec<RowError>,
    gaps: Gaps,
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
        sheet.options.compute = sheet.options.compute.and(Some(Compute::Unchanged));
        sheet.options.signer = None;
        sheet.options.sends_waiting = true;
        let own = &user.organisation;
        let types = sheet.types();

        let mut selection = self.select(host, &sheet, version, own).await?;
        if selection.gaps.missing > 0 {
            // The latest revisions may still be on their way to the node.
            host.pause().await;
            selection = self.select(host, &sheet, version, own).await?;
        }
        let (mut changes, refused) =
            changes_of(host, &sheet, &selection.rows, (!self.consent).then_some(own)).await?;
        let mut errors = [selection.errors, refused].concat();
        if !selects_key(&self.conditions, &sheet.options.rules) || changes.is_empty() {
            errors.extend(unseen(&selection.gaps));
        }
        let payments = types
            .payments(changes.iter().map(|change| &change.edit), own, own)
            .map_err(Error::unfit)?;
        let mut report = UpgradeReport { version, errors, payments, ..UpgradeReport::default() };

        let offers = offers((host, &types, own), &changes).await?;
        let offered: BTreeSet<_> = offers.iter().flat_map(|offer| &offer.rows).collect();
        changes.retain(|change| !offered.contains(&change.row));
        report.signed = offered.len();
        report.proposals.extend(offers.iter().map(|offer| offer.proposal));
        for EarlierProposal { proposal, rows } in
            skip_proposed(host, &sheet, user, Records::Keyed, &mut changes, Value::clone).await?
        {
            report.proposed += rows.len();
            report.proposals.extend(Hash::deserialize(&proposal["id"]));
        }
        let (waiting, direct): (Vec<_>, Vec<_>) =
            by_parties(changes).into_iter().partition(|batch| waits_for(batch).is_some());
        report.proposed += waiting.iter().flatten().count();
        report.upgraded = direct.iter().flatten().count();
        Ok(UpgradePlan { host, user, sheet, direct, waiting, offers, report })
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

    async fn select<H: Host>(
        &self,
        host: &H,
        sheet: &Sheet,
        version: u64,
        own: &Name,
    ) -> Result<Selection, H::Error> {
        let types = sheet.types();
        let is_named = selects_key(&self.conditions, &sheet.options.rules);
        // Only a node knows which records of a private book are from version 4 of the rules. They
        // need an upgrade, too.
        let may_be_legacy = sheet.has_private_type() && types.has_moves(&sheet.record_type);
        let mut rows = Vec::new();
        let mut unagreed_rows = Vec::new();
        let mut reasons = Vec::new();
        let add = |record: Record| {
            let content = &record.content.to_json().unwrap_or_default();
            let consent = record.consent.as_deref();
            let is_earlier = terms_of(consent) < version;
            let may_be_due = (is_earlier || may_be_legacy) && record.superseded_by.is_none();
            let Some(rules) = types.rules(&sheet.record_type, consent).filter(|_| may_be_due)
            else {
                return Ok(());
            };
            if !is_named && (is_final(rules, content) || !has_part(rules, &record, content, own)) {
                return Ok(());
            }
            let content = if is_earlier { self.changed(content) } else { content.clone() };
            let reason = unagreed(&types, &upgrade(&record, &content, version), &record, own)
                .filter(|_| !self.consent);
            let list = if reason.is_some() { &mut unagreed_rows } else { &mut rows };
            let content = Content::from_json(&content);
            let given =
                SheetRow { content, revision: Some(record.revision), owner: Some(record.owner) };
            list.push(InputRow { number: list.len(), given, is_tied: false });
            reasons.extend(reason);
            check_count(rows.len() + unagreed_rows.len())
        };
        let gaps = for_each_record(host, sheet, &self.conditions, add).await?;
        let verdicts = sheet.compare(host, &unagreed_rows).await?;
        let due = verdicts
            .iter()
            .zip(reasons)
            .filter(|(verdict, _)| verdict.status != RowStatus::Unchanged);
        Ok(Selection {
            rows,
            errors: due.map(|(verdict, reason)| reason.at(0, verdict)).collect(),
            gaps,
        })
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

/// The changes of the rows that can be upgraded, and the errors of the others. `payer` has not
/// consented to new payments.
async fn changes_of<H: Host>(
    host: &H,
    sheet: &Sheet,
    rows: &[InputRow],
    payer: Option<&Name>,
) -> Result<(Vec<Change>, Vec<RowError>), H::Error> {
    let mut errors = Vec::new();
    // The selection did not know the computed amounts.
    let types = sheet.types();
    let objection = |verdict: &ComparedRow, finding: &Finding<'_>| {
        let derived = finding
            .derived
            .as_ref()
            .filter(|_| finding.is_acceptable && !verdict.computed().is_empty())?;
        let reason = unagreed(&types, &derived.change.edit, verdict.current.as_ref()?, payer?)?;
        Some(reason.at(derived.change.row, verdict))
    };
    let mut objections = Vec::new();
    let each = |_: &InputRow, verdict: &ComparedRow, finding: &Finding<'_>| {
        objections.extend(objection(verdict, finding))
    };
    let mut plan = survey((host, sheet), in_memory(rows), each, |error| errors.push(error)).await?;
    errors.append(&mut objections);
    plan.skip_failed(&mut errors);
    let load = Load::new(host, sheet.clone(), || in_memory(rows), plan);
    let mut changes = Vec::new();
    for page in load.pages(usize::MAX) {
        changes.extend(load.changes(page?).await?);
    }
    Ok((changes, errors))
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

/// An upgrade as far as its moves depend on it. A node tells its parties.
fn upgrade(record: &Record, content: &Value, version: u64) -> Edit {
    let after = RecordConsent { terms: version, parties: vec![] };
    let consent = EditConsent { before: record.consent.as_deref().cloned(), after };
    Edit { consent: Some(consent.into()), ..replacement(record, Some(content)) }
}

/// The user has asked to renew consent, not to give it to a record that any member may have
/// written.
fn unagreed(types: &TypeCatalog, edit: &Edit, record: &Record, own: &Name) -> Option<Reason> {
    if record.author.organisation == *own
        || record.consent.as_ref().is_some_and(|consent| consent.parties.contains(own))
    {
        return None;
    }
    // If the moves cannot be read, the node refuses the row.
    let payments = types.payments([edit], own, own).ok()?;
    let owed = payments.iter().filter(|payment| !matches!(payment.kind, "receive" | "release"));
    let owed = owed.map(|payment| payment.text.as_str()).collect::<Vec<_>>().join(", ");
    let detail = format!("you have not agreed that {owed}; to agree, give the option consent");
    (!owed.is_empty()).then(|| Reason::refused(CONSENT_REQUIRED, detail))
}

fn refused_by_keeper(change: &Change) -> RowError {
    let reason = Reason::refused(REFUSED_BY_KEEPER, KEEPER_REFUSAL);
    RowError { row: change.row, name: change.name.clone(), changes: vec![], reason }
}
