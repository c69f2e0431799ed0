//! Proposals and their notes in words. Each text is one line, whatever others wrote into it.

use minidlt_client::{
    api::proposals::{Proposal, missing},
    changes::Summary,
    keyed::{Audience, Keys},
    proposals::{Review, files},
    time::rfc3339,
};
use minidlt_client_core::catalog::upgrade_of;
use minidlt_protocol::{
    keyed::Edit,
    private::{Attachment, PrivateContent, PrivateRecord},
    proposals::{Ending, Note, NoteKind},
    transaction::{Operation, readable},
    types::{Identity, Name},
};
use minidlt_wire::DisplayNames;
use serde_json::json;

use crate::{lines::payments, say::one_line};

/// All that an operation does.
pub fn does<'a>(
    operation: &Operation,
    contents: impl IntoIterator<Item = &'a PrivateContent>,
    author: &Identity,
    keys: &Keys,
) -> String {
    let Summary { whom, what } = Summary::from(operation);
    let kind = |name: &Option<Name>| name.as_ref().map_or("record".into(), Name::to_string);
    let of_edit = |edit: &Edit| match (keys.tell(edit, &author.organisation), &edit.content) {
        // These words leave out fields and the end of long values, and only a node has said which
        // fields are the key.
        (told, Some(content)) => format!("{told}: {}", json!(content)),
        (told, None) => format!("{told}: {}", json!(edit.before)),
    };
    let contents: Vec<_> = contents.into_iter().collect();
    let of_private = |(at, private): (usize, &PrivateRecord)| {
        let audience = Audience::from(private);
        let what = Summary::from(private).what;
        let until =
            private.until.map(|until| format!(" until {}", rfc3339(until))).unwrap_or_default();
        let record = contents
            .get(at)
            .map_or("not shown".into(), |content| json!(content.record).to_string());
        format!("{} {audience}{until}, to be {what}: {record}", kind(&private.record_type))
    };
    let mut parts: Vec<String> = match operation {
        Operation::Revise(_) | Operation::Private(_) | Operation::Batch(_) => {
            let private = operation.private_records().iter().enumerate().map(of_private);
            operation.edits().iter().map(of_edit).chain(private).collect()
        }
        Operation::Record { record_type, contents, .. } => contents
            .iter()
            .map(|content| format!("{} {}", kind(record_type), json!(content)))
            .collect(),
        _ => vec![format!("{whom}, to be {what}: {}", readable(operation).unwrap_or_default())],
    };
    let files = files(operation, contents);
    parts.extend(
        files.iter().map(|Attachment { name, bytes, .. }| {
            format!("with the file {name:?} of {bytes} bytes")
        }),
    );
    one_line(&parts.join("; "))
}

/// What stands after a proposal's id in a file for review. It comes from the signed bytes and their
/// types.
pub fn review_text(Review { draft, moves, .. }: &Review, signer: &Name, keys: &Keys) -> String {
    let body = &draft.body;
    let what =
        format!("{}  {}", body.author, does(&body.operation, draft.contents(), &body.author, keys));
    // A private revision does not tell the version that it replaces.
    let upgrades = moves
        .iter()
        .flatten()
        .filter(|edit| upgrade_of(edit).is_some() || edit.before == edit.content);
    let upgrades =
        upgrades.map(|edit| one_line(&keys.tell(edit, &body.author.organisation))).collect();
    [vec![what], upgrades, payments((draft, moves), signer, keys)].concat().join("; ")
}

/// Such as `anna@Retailer declined: the price is wrong`.
pub fn said(Note { by, kind, text, replacement, .. }: &Note, names: &DisplayNames) -> String {
    let by = names.show(by);
    let did = match kind {
        NoteKind::Decline => "declined".into(),
        NoteKind::Remark => "remarked".into(),
        NoteKind::Replace => format!("replaced it by {}", replacement.unwrap_or_default()),
    };
    if text.is_empty() { format!("{by} {did}") } else { format!("{by} {did}: {}", one_line(text)) }
}

/// Such as `withdrawn at 2026-03-01T12:00:00.250Z`.
pub fn outcome(Ending { outcome, time, .. }: &Ending) -> String {
    format!("{} at {}", json!(outcome).as_str().unwrap_or_default(), rfc3339(*time))
}

/// Why a user cannot sign or decline a proposal. `None` if he can.
pub fn not_asked(proposal: &Proposal, user: &Identity) -> Option<String> {
    let has_declined =
        proposal.notes.iter().any(|one| one.note.kind == NoteKind::Decline && one.note.by == *user);
    let why = match (&proposal.ended, &proposal.refusal) {
        (Some(ending), _) => return Some(format!("it has ended: {}", ending.reason)),
        _ if proposal.asks_you => return None,
        (_, Some(refusal)) if !proposal.complete => {
            return Some(format!("it cannot be signed now: {}", refusal.detail));
        }
        _ if proposal.endorsers.contains(user) => "you have signed it already",
        _ if has_declined => "you have declined it",
        _ => "your signature is not asked for",
    };
    Some(format!("{why}; it waits for {}", missing(proposal)))
}
