//! Alters a prepared transaction, as an author with a program of its own could.

use std::collections::BTreeSet;

use minidlt_protocol::{
    keyed::{Edit, EditConsent, RecordConsent},
    private::{PrivateContent, PrivateEdit, PrivateRecord},
    registry::{NodeRole, Policy},
    transaction::{Content, Operation},
    types::Name,
};
use minidlt_sandbox::{Draft, Error, Result};

use super::names::convert;
use crate::{
    history::Forgery,
    model::{Fields, Org},
};

pub(super) fn forge(mut draft: Draft, forgery: &Forgery) -> Result<Draft> {
    let mut edits = draft.operation.edits().to_vec();
    let mut records = draft.operation.private_records().to_vec();
    if *forgery == Forgery::Repetition {
        edits.extend(edits.first().cloned());
        records.extend(records.first().cloned());
        draft.contents.extend(draft.contents.first().cloned());
    } else if *forgery == Forgery::Reversal {
        edits.reverse();
        records.reverse();
        draft.contents.reverse();
    } else if let Some((record, content)) = records.first_mut().zip(draft.contents.first_mut()) {
        forge_private(record, content, forgery);
        record.root = content.root().map_err(Error::fault)?;
    } else if let Some(edit) = edits.first_mut() {
        forge_public(edit, forgery);
    }
    Ok(Draft { operation: Operation::revising(edits, records), ..draft })
}

/// `None` if the forgery does not apply.
fn forge_public(edit: &mut Edit, forgery: &Forgery) -> Option<()> {
    match forgery {
        Forgery::Content(fields) => overwrite(edit.content.as_mut()?, fields)?,
        Forgery::Before(fields) => overwrite(edit.before.as_mut()?, fields)?,
        Forgery::Consent(parties) => edit.consent.as_mut()?.after.parties = names(parties),
        Forgery::EarlierConsent(parties) => {
            edit.consent.as_mut()?.before.as_mut()?.parties = names(parties)
        }
        Forgery::EarlierTerms => {
            let EditConsent { before, after } = edit.consent.as_deref_mut()?;
            before.as_mut()?.terms = after.terms;
        }
        Forgery::Version(version) => {
            let consent = edit
                .consent
                .get_or_insert_with(|| EditConsent { before: None, after: no_consent() }.into());
            consent.after.terms = *version;
        }
        Forgery::NoVersion => edit.consent = None,
        Forgery::Owner(owner) => edit.owner = Some(owner.name()),
        Forgery::Replaces(revision) => *edit.replaces.as_mut()? = *revision,
        _ => return None,
    }
    Some(())
}

fn forge_private(
    record: &mut PrivateRecord,
    content: &mut PrivateContent,
    forgery: &Forgery,
) -> Option<()> {
    match (forgery, record.keyed.as_mut()?) {
        (Forgery::Content(fields), _) => overwrite(&mut content.record, fields)?,
        (Forgery::Consent(parties), _) => record.consent.as_mut()?.parties = names(parties),
        (
            Forgery::Replaces(revision),
            PrivateEdit::Amend { replaces, .. } | PrivateEdit::Cancel { replaces, .. },
        ) => {
            *replaces = *revision;
        }
        (Forgery::Version(version), _) => {
            record.consent.get_or_insert_with(no_consent).terms = *version
        }
        (Forgery::NoVersion, _) => record.consent = None,
        (Forgery::NoNeeds, _) => record.needs = None,
        (Forgery::Endorsers(nodes), _) => {
            let peer = |organisation| Policy::Leaf { organisation, role: NodeRole::Peer.into() };
            let mut all: Vec<_> = names(nodes).into_iter().map(peer).collect();
            record.needs = if all.len() > 1 { Some(Policy::All { all }) } else { all.pop() };
        }
        (Forgery::Tag, PrivateEdit::Create { tag }) => *tag = record.root,
        (Forgery::Readers(readers), _) => record.readers = names(readers),
        (Forgery::Without(holder), keyed) => {
            if keyed.replaces().is_some() && record.first_holders.is_empty() {
                record.first_holders = record.holders.clone();
            }
            for list in [&mut record.holders, &mut record.joining, &mut record.leaving] {
                list.retain(|name| *name != holder.name());
            }
            if record.first_holders == record.holders {
                record.first_holders.clear();
            }
        }
        (Forgery::Expulsion(holder), _) => record.leaving = vec![holder.name()],
        _ => return None,
    }
    Some(())
}

fn no_consent() -> RecordConsent {
    RecordConsent { terms: 0, parties: vec![] }
}

fn overwrite(content: &mut Content, fields: &Fields) -> Option<()> {
    *content = convert(convert::<Fields>(&*content).ok()?.merged(&fields.0)).ok()?;
    Some(())
}

fn names(organisations: &BTreeSet<Org>) -> Vec<Name> {
    organisations.iter().map(|organisation| organisation.name()).collect()
}
