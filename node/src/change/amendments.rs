//! Shows signers what private amendments and purges change. Neither carries the content that it
//! affects.

use minidlt_client::{ClientError, NodeClient, counted, keyed::Keys};
use minidlt_protocol::{
    draft::Draft,
    keyed::Edit,
    private::{CustodyChange, PrivateContent, PrivateEdit},
    transaction::Operation,
    types::Hash,
};
use minidlt_wire::PrivateRecordContent;

/// A line for each private amendment or purge. `connect` is called only if there are any; its node
/// gets their contents.
pub async fn describe(
    draft: &Draft,
    connect: impl AsyncFnOnce() -> Result<NodeClient, ClientError>,
) -> Vec<String> {
    if let Operation::Custody(change) = &draft.body.operation
        && let CustodyChange::Purge(purge) = &**change
    {
        // The signer may be offline, or not allowed to read the record. The transaction still shows
        // its id.
        return async { purged(&purge.record, &connect().await.ok()?).await }
            .await
            .into_iter()
            .collect::<Vec<_>>();
    }
    let records = draft.body.operation.private_records().iter().take(draft.contents().len());
    let count =
        records.filter(|private| matches!(private.keyed, Some(PrivateEdit::Amend { .. }))).count();
    if count == 0 {
        return Vec::new();
    }
    let compared = async {
        let node = connect().await?;
        let keys = Keys::from(node.keyed_types().await?);
        let edits = private_edits((&draft.body.operation, draft.contents()), &keys, &node).await?;
        Ok::<_, ClientError>(
            edits
                .iter()
                .map(|edit| keys.tell(edit, &draft.body.author.organisation))
                .collect::<Vec<_>>(),
        )
    };
    let (mut lines, cause) = match compared.await {
        Ok(lines) => (
            lines,
            "the node lacks the revision before, or would not accept this change from you".into(),
        ),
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
    let name =
        node.private_record(id).await.ok().filter(|private| private.keyed.is_some())?.record_type?;
    let PrivateRecordContent { key, owner, .. } = node.private(id).await.ok()?;
    Some(format!("purges all revisions of {name} {}, created by {}", key?, owner?))
}

/// The private amendments of an operation as edits, with the contents that they replace. It leaves
/// out those that the node cannot compare.
pub async fn private_edits<'a>(
    (operation, contents): (&Operation, impl IntoIterator<Item = &'a PrivateContent>),
    keys: &Keys,
    node: &NodeClient,
) -> Result<Vec<Edit>, ClientError> {
    if operation
        .private_records()
        .iter()
        .all(|private| !matches!(private.keyed, Some(PrivateEdit::Amend { .. })))
    {
        return Ok(Vec::new());
    }
    let edits =
        node.private_edits((operation, contents), keys.types()).await?.into_iter().flatten();
    Ok(edits.filter(|edit| edit.before.is_some() && edit.content.is_some()).collect())
}
