//! Shows signers what private amendments and purges change. Neither carries the content that it affects.

use std::collections::BTreeMap;

use minidlt_client::{ClientError, NodeClient, counted, keyed::Keys};
use minidlt_client_core::sheet::replacement;
use minidlt_protocol::{
    draft::Draft,
    keyed::Edit,
    private::{CustodyChange, PrivateContent, PrivateEdit},
    transaction::Operation,
    types::Hash,
};
use minidlt_wire::{PrivateRecordContent, Rows, SheetRow};

/// A line for each private amendment or purge. `connect` is called only if there are any; its node gets their contents.
pub async fn describe(draft: &Draft, connect: impl AsyncFnOnce() -> Result<NodeClient, ClientError>) -> Vec<String> {
    if let Operation::Custody(change) = &draft.body.operation
        && let CustodyChange::Purge(purge) = &**change
    {
        // The signer may be offline, or not allowed to read the record. The transaction still shows its id.
        return Vec::from_iter(async { purged(&purge.record, &connect().await.ok()?).await }.await);
    }
    let records = draft.body.operation.private_records().iter().take(draft.contents().len());
    let count = records.filter(|private| matches!(private.keyed, Some(PrivateEdit::Amend { .. }))).count();
    if count == 0 {
        return Vec::new();
    }
    let compared = async {
        let node = connect().await?;
        let keys = Keys::from(node.keyed_types().await?);
        let edits = private_edits((&draft.body.operation, draft.contents()), &keys, &node).await?;
        Ok::<_, ClientError>(Vec::from_iter(edits.iter().map(|edit| keys.tell(edit, &draft.body.author.organisation))))
    };
    let (mut lines, cause) = match compared.await {
        Ok(lines) => (lines, "the node lacks the revision before, or would not accept this change from you".into()),
        Err(error) => (Vec::new(), error.to_string()),
    };
    if lines.len() < count {
        let missing = counted(count - lines.len(), "private amendment");
        lines.push(format!("only the new content is shown for {missing}: {cause}"));
    }
    lines
}

/// Names a keyed record. The content of others is not read.
async fn purged(id: &Hash, node: &NodeClient) -> Option<String> {
    let name = node.private_record(id).await.ok().filter(|private| private.keyed.is_some())?.record_type?;
    let PrivateRecordContent { key, owner, .. } = node.private(id).await.ok()?;
    Some(format!("purges all revisions of {name} {}, created by {}", key?, owner?))
}

/// The private amendments of an operation as edits, with the contents that they replace. It leaves out those that the
/// node cannot compare.
pub async fn private_edits<'a>(
    (operation, contents): (&Operation, impl IntoIterator<Item = &'a PrivateContent>),
    keys: &Keys,
    node: &NodeClient,
) -> Result<Vec<Edit>, ClientError> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for (private, content) in operation.private_records().iter().zip(contents) {
        let (Some(name), Some(keyed @ PrivateEdit::Amend { .. })) = (&private.record_type, private.keyed) else {
            continue;
        };
        // The tag does not tell whose record it is, so each holder is tried.
        let owners = if private.first_holders.is_empty() { &private.holders } else { &private.first_holders };
        let rows = [None].into_iter().chain(owners.iter().cloned().map(Some)).map(|owner| (keyed, content, owner));
        groups.entry((name, private.holders_before())).or_default().extend(rows);
    }
    let mut edits = Vec::new();
    for ((name, holders), tried) in groups {
        let private = keys.types().get(name).is_some_and(|rules| rules.private.is_some());
        let rows = Vec::from_iter(tried.iter().map(|(keyed, content, owner)| SheetRow {
            content: content.record.clone(),
            revision: keyed.replaces(),
            owner: owner.clone(),
        }));
        let asked =
            Rows { rows, insist: true, holders, private, skip_references: private, attach: private, ..Rows::default() };
        let mut last = None;
        for (verdict, (keyed, content, _)) in node.compare_all(name, asked).await?.into_iter().zip(tried) {
            let is_it = verdict.private.is_some_and(|fields| fields.keyed == Some(keyed)) && last != Some(keyed);
            let Some(current) = verdict.current.filter(|_| is_it) else { continue };
            last = Some(keyed);
            edits.push(Edit { content: Some(content.record.clone()), ..replacement(&current, None) });
        }
    }
    Ok(edits)
}
