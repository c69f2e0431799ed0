//! Accepts the holders and readers that were added to a type, and explains a failed step that may
//! lack such an acceptance.

use std::collections::BTreeSet;

use minidlt_protocol::{
    governance::{AcceptRecordType, Change},
    registry::Privacy,
    transaction::Operation,
    types::{Hash, Name},
};

use super::{
    ledger::{Ledger, NO_CHANGE, Result, StepError},
    proposals,
};
use crate::scenario::steps::{Acceptance, Act, Action, RecordName, Step, listed};

/// Accepts for the organisation of each user of the step. Returns the proposals that this makes.
pub fn accept(ledger: &mut Ledger<'_>, act: &Act, entries: &Acceptance) -> Result<Vec<Hash>> {
    let name = &entries.record_type;
    let mut privacy = ledger.record_type(name)?.privacy().cloned().unwrap_or_default();
    if !entries.holders.is_empty() || !entries.readers.is_empty() {
        privacy.holders.retain(|holder| entries.holders.contains(holder));
        privacy.readers.retain(|reader| entries.readers.contains(reader));
    }

    let mut organisations = BTreeSet::new();
    let mut made = Vec::new();
    for user in [&act.author].into_iter().chain(&act.signers) {
        let pending = AcceptRecordType::pending(name.clone(), user.organisation.clone(), &privacy);
        let Some(change) = pending else { continue };

        // A second user of an organisation only signs what the first has proposed.
        if organisations.insert(&user.organisation) {
            let operation = Operation::Change(Change::AcceptRecordType(change).into());
            made.extend(proposals::deliver(ledger, user, operation.into())?);
        }
    }

    if organisations.is_empty() {
        return Err(StepError::refusal(NO_CHANGE));
    }
    Ok(made)
}

/// Describes each acceptance that is missing for the records of a failed step.
pub fn missing(ledger: &mut Ledger<'_>, step: &Step) -> Vec<String> {
    let registry = ledger.registry.clone();
    let mut causes = Vec::new();
    for (name, record_type) in &registry.record_types {
        let Some(privacy) = record_type.privacy() else { continue };
        if privacy.accepted.is_empty() || !concerns(step, name) {
            continue;
        }

        // Without a record, any member may be one of its holders.
        let mut holders =
            record_of(step).map(|record| holders_of(ledger, record)).unwrap_or_default();
        if holders.is_empty() {
            holders = registry.active_organisations().cloned().collect();
        }
        causes.extend(describe(name, privacy, &holders));
    }
    causes
}

fn describe(name: &Name, privacy: &Privacy, holders: &BTreeSet<Name>) -> Vec<String> {
    let mut causes = Vec::new();
    for entry in privacy.accepted.keys() {
        let late: Vec<_> = holders.iter().filter(|holder| privacy.awaits(entry, holder)).collect();
        if late.is_empty() {
            continue;
        }

        let role = if privacy.holders.contains(entry) { "holder" } else { "reader" };
        causes.push(format!(
            "{entry} was added as a {role} of {name}, and is left out until a record's other \
             holders accept it; this is missing from {}: add the step {{as: ADMIN, accept: {name}}}",
            listed(late, ", ")
        ));
    }
    causes
}

/// Whether a step may depend on who gets the records of a type.
fn concerns(step: &Step, name: &Name) -> bool {
    if let Some(record) = record_of(step) {
        return record.record_type == *name;
    }

    let Step::Act(act) = step else { return false };
    match &act.action {
        Action::Load { record_type, .. } => record_type == name,
        Action::Step { selection, .. } | Action::Upgrade { selection, .. } => {
            selection.record_type == *name
        }
        Action::Sign(_) => true,
        _ => false,
    }
}

fn record_of(step: &Step) -> Option<&RecordName> {
    match step {
        Step::Record(expected) => Some(&expected.record),
        Step::Act(Act { action: Action::Set { record, .. } | Action::Cancel(record), .. }) => {
            Some(record)
        }
        _ => None,
    }
}

/// Returns the holders of a record, as any member sees it. An error is ignored, because the step
/// has failed already.
fn holders_of(ledger: &mut Ledger<'_>, record: &RecordName) -> BTreeSet<Name> {
    let mut holders = BTreeSet::new();
    for reader in ledger.readers() {
        for revision in ledger.records(&reader, record).unwrap_or_default() {
            holders.extend(revision.holders);
        }
    }
    holders
}
