//! The files of transactions that others endorse.

use std::{collections::BTreeMap, path::Path};

use minidlt_protocol::{
    crypto::{PublicKey, Signature},
    draft::{Draft, DraftError, MAX_DRAFT_BYTES},
    transaction::{Endorsement, Refusal},
    types::{Hash, Identity, Timestamp},
};
use minidlt_wire::TransactionStatus;
use serde::Deserialize;
use serde_json::Value;

use super::cas::check_beside;
use crate::{
    error::ClientError,
    files::{InPlace, read_text, write_atomic, write_private},
    signer::UNSIGNED,
    time::{now, rfc3339},
    transport::node::NodeClient,
};

/// Reads a file, and checks that its readable part is what was signed.
pub fn read_draft(path: &Path, network: &Hash) -> Result<Draft, ClientError> {
    let text = read_text(path, MAX_DRAFT_BYTES)?;
    Draft::from_text(&text, network).map_err(|error| bad_draft(path, error))
}

/// Writes a transaction to its file, which is replaced atomically. Only its owner can read it if it
/// holds a private record.
pub fn write_draft(draft: &Draft, path: &Path, in_place: InPlace) -> Result<(), ClientError> {
    let text = text_of(draft, path)?;
    if draft.contents().is_empty() {
        return write_atomic(path, text, in_place);
    }
    write_private(path, text, in_place)
}

/// Does the same for a new transaction. Refuses to replace another one that others have endorsed
/// and that can still be sent, because their signatures would be lost.
pub async fn write_new_draft(
    draft: &Draft,
    path: &Path,
    nodes: &[NodeClient],
    in_place: InPlace,
) -> Result<(), ClientError> {
    if let Some(there) = endorsed_at(path).filter(|there| there.expires > now())
        && !is_committed(&there.id, nodes).await
    {
        let what = format!(
            "holds another transaction, which others have endorsed and which can be sent until {}; \
             write to another file, or remove this one first",
            rfc3339(there.expires)
        );
        return Err(ClientError::Content { path: path.into(), what });
    }
    write_draft(draft, path, in_place)
}

fn text_of(draft: &Draft, path: &Path) -> Result<String, ClientError> {
    draft.to_text().map_err(|error| bad_draft(path, error))
}

/// What a file says of its transaction, which may be one of another network.
#[derive(Deserialize)]
struct ExistingDraft {
    id: Hash,
    expires: Timestamp,
    endorsements: Vec<Value>,
}

/// The transaction in a file, if others have endorsed it.
fn endorsed_at(path: &Path) -> Option<ExistingDraft> {
    // To read a pipe or a terminal could take for ever.
    let text = path.is_file().then(|| read_text(path, MAX_DRAFT_BYTES).ok()).flatten()?;
    serde_json::from_str(&text).ok().filter(|there: &ExistingDraft| !there.endorsements.is_empty())
}

/// Whether a node has committed a transaction. Then nobody needs its file any more.
async fn is_committed(id: &Hash, nodes: &[NodeClient]) -> bool {
    for node in nodes {
        if let Ok(found) = node.transaction(id).await {
            return matches!(found, TransactionStatus::Committed(_));
        }
    }
    false
}

pub fn bad_draft(path: &Path, error: DraftError) -> ClientError {
    match error {
        DraftError::Format(what) => ClientError::Content { path: path.into(), what },
        reason => ClientError::Draft { path: path.into(), reason: Box::new(reason) },
    }
}

/// Lowers the S of signatures that other tools made, and leaves out those of members who are
/// suspended or revoked: for one of these, nodes would refuse the whole transaction. The node tells
/// the signers' keys and standing.
pub async fn normalise(draft: &mut Draft, node: &NodeClient) -> Result<(), ClientError> {
    let users = node
        .users()
        .await?
        .into_iter()
        .map(|user| (user.identity(), (user.standing, user.public_key)));
    let nodes = node
        .nodes()
        .await?
        .into_iter()
        .map(|node| (node.identity(), (node.standing, node.public_key)));
    let members: BTreeMap<_, _> = nodes.chain(users).collect();
    draft.signed.endorsements.retain(|Endorsement { endorser, .. }| {
        let is_over = members.get(endorser).is_some_and(|(standing, _)| !standing.is_active());
        if is_over {
            node.notices
                .warn(format_args!("{endorser} is no longer active: the signature is omitted"));
        }
        !is_over
    });
    draft.normalise(|signer: &Identity| members.get(signer).map(|(_, key)| key.kind()));
    Ok(())
}

/// Checks that a member can still sign it.
pub fn check_endorser(draft: &Draft, endorser: &Identity) -> Result<(), DraftError> {
    if !lacks_author(draft, endorser) {
        draft.check_endorser(endorser)?;
        draft.check_date(crate::time::now())?;
    }
    Ok(check_beside(&draft.body.operation, &[]).map_err(Refusal::from)?)
}

/// Adds a member's endorsement or, if it is the author's and still missing, the signature.
pub fn endorse(
    draft: &mut Draft,
    endorser: &Identity,
    signature: Signature,
) -> Result<(), DraftError> {
    check_endorser(draft, endorser)?;
    if lacks_author(draft, endorser) {
        draft.signed.signature = signature;
        return Ok(());
    }
    draft.endorse(Endorsement { endorser: endorser.clone(), signature })
}

/// Whether a member has signed it with this key.
pub fn is_signed_by(draft: &Draft, signer: &Identity, key: &PublicKey) -> bool {
    let own = (draft.body.author == *signer).then_some(draft.signed.signature);
    let endorsements = draft.signed.endorsements.iter().filter(|one| one.endorser == *signer);
    let mut signatures = own.into_iter().chain(endorsements.map(|one| one.signature));
    signatures.any(|signature| key.verify(&draft.statement(), &signature).is_ok())
}

/// Removes the signature of a member, who makes it anew.
pub fn unsign(draft: &mut Draft, signer: &Identity) {
    if draft.body.author == *signer {
        draft.signed.signature = UNSIGNED;
    }
    draft.signed.endorsements.retain(|endorsement| endorsement.endorser != *signer);
}

fn lacks_author(draft: &Draft, endorser: &Identity) -> bool {
    draft.signed.signature == UNSIGNED && draft.body.author == *endorser
}

/// Checks that the author has signed it. If not, a node would only say that the signature does not
/// hold.
pub fn check_signed(draft: &Draft, path: &Path) -> Result<(), ClientError> {
    if draft.signed.signature != UNSIGNED {
        return Ok(());
    }
    let what =
        format!("its author, {}, has not signed it yet: minidlt endorse --help", draft.body.author);
    Err(ClientError::Content { path: path.into(), what })
}

#[cfg(test)]
mod tests {
    use std::{future::ready, os::unix::fs::MetadataExt as _};

    use actix_web::{App, HttpResponse, HttpServer, web};
    use minidlt_protocol::{
        codec,
        crypto::SecretKey,
        governance::{Change, SetPolicy},
        private::{PrivateContent, PrivateRecord, WithContent},
        registry::default_policy,
        transaction::{Body, Content, Operation, SignedTransaction, TransactionBytes},
    };
    use serde_json::json;

    use super::*;
    use crate::{
        files::in_place,
        mock_node::{acceptor, node_at},
        runtime::block_on,
    };

    /// A transaction of `admin@Org01`, with its private content if it has one.
    fn draft(expires: Timestamp, operation: Operation, content: Option<PrivateContent>) -> Draft {
        let author = "admin@Org01".parse().unwrap();
        let created = Timestamp::from_millis(expires.millis() - 1);
        let body = Body {
            network: Hash::ZERO,
            author,
            created,
            expires,
            nonce: expires.millis(),
            operation,
        };
        let signed = SignedTransaction::sign(&body, &SecretKey::from_bytes(&[9; 32]).unwrap());
        let transaction = TransactionBytes::from(&signed);
        let bytes = match content {
            Some(content) => {
                codec::encode(&WithContent { transaction, content: content.into() }).into()
            }
            None => transaction,
        };
        Draft::of(bytes, &Hash::ZERO).unwrap()
    }

    fn change(expires: Timestamp) -> Draft {
        let set = SetPolicy {
            name: "orderers".parse().unwrap(),
            revision: Some(1),
            policy: default_policy(),
        };
        draft(expires, Operation::Change(Change::SetPolicy(set).into()), None)
    }

    #[test]
    fn file_of_an_endorsed_transaction_is_not_replaced_by_another() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("change.json");
        let put = |draft: &Draft| block_on(write_new_draft(draft, &path, &[], in_place));
        let later = |hours: u64| now().plus_millis(hours * 3_600_000);
        put(&change(later(1))).unwrap();
        let mut endorsed = change(later(2));
        put(&endorsed).expect("nobody but its author has signed the other one");
        endorse(&mut endorsed, &"admin@Org02".parse().unwrap(), UNSIGNED).unwrap();
        write_draft(&endorsed, &path, in_place).unwrap();
        let refused = put(&change(later(3))).unwrap_err();
        assert!(
            refused.to_string().contains("which others have endorsed and which can be sent until"),
            "{refused}"
        );
        assert!(matches!(refused, ClientError::Content { .. }), "the exit code is 2");
        assert_eq!(read_draft(&path, &Hash::ZERO).unwrap(), endorsed);
        let put_if = |status: &'static str| {
            block_on(async {
                let found = move || {
                    json!({
                        "id": Hash::ZERO,
                        "status": status,
                        "height": 1,
                        "position": 0,
                        "result": {"status": "ok"},
                    })
                };
                let answer = move || ready(HttpResponse::Ok().json(found()));
                let app = move || App::new().route("/v1/transactions/{id}", web::get().to(answer));
                let server = HttpServer::new(app).workers(1).disable_signals();
                let server = server.bind_openssl("127.0.0.1:0", acceptor()).unwrap();
                let node = node_at(server.addrs()[0].port());
                actix_rt::spawn(server.run());
                write_new_draft(&change(later(3)), &path, &[node], in_place).await
            })
        };
        put_if("pending").unwrap_err();
        put_if("committed").expect("nobody needs the file any more");
        let mut over = change(Timestamp::from_millis(2));
        endorse(&mut over, &"admin@Org02".parse().unwrap(), UNSIGNED).unwrap();
        write_draft(&over, &path, in_place).unwrap();
        put(&change(later(3))).expect("what has expired is of no use");
    }

    #[test]
    fn signature_of_a_suspended_member_is_left_out() {
        let mut signed = change(now().plus_millis(60_000));
        for organisation in ["Org02", "Org03"] {
            endorse(&mut signed, &format!("admin@{organisation}").parse().unwrap(), UNSIGNED)
                .unwrap();
        }
        block_on(async {
            let user = |organisation: &str, standing: &str| {
                let key = SecretKey::from_bytes(&[9; 32]).unwrap().public_key();
                json!({
                    "name": "admin",
                    "organisation": organisation,
                    "standing": standing,
                    "public_key": key,
                    "roles": [],
                    "gateways": [],
                })
            };
            let users = json!({ "users": [user("Org02", "active"), user("Org03", "suspended")] });
            let app = move || {
                let users = users.clone();
                App::new()
                    .route(
                        "/v1/users",
                        web::get().to(move || ready(HttpResponse::Ok().json(&users))),
                    )
                    .route(
                        "/v1/nodes",
                        web::get().to(|| ready(HttpResponse::Ok().json(json!({ "nodes": [] })))),
                    )
            };
            let server = HttpServer::new(app).workers(1).disable_signals();
            let server = server.bind_openssl("127.0.0.1:0", acceptor()).unwrap();
            let node = node_at(server.addrs()[0].port());
            actix_rt::spawn(server.run());
            normalise(&mut signed, &node).await
        })
        .unwrap();
        let left: Vec<String> =
            signed.signed.endorsements.iter().map(|one| one.endorser.to_string()).collect();
        assert_eq!(left, ["admin@Org02"]);
    }

    #[test]
    fn file_with_a_private_record_is_its_owners() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("deal.json");
        let author: Identity = "admin@Org01".parse().unwrap();
        let content =
            PrivateContent::new(author.clone(), [5; 32], Content::from_json(&json!({"price": 1})));
        let root = content.root().unwrap();
        let holders = vec![author.organisation];
        let operation = Operation::Private(PrivateRecord::new(root, holders).into());
        let mut deal = draft(now().plus_millis(60_000), operation, Some(content));
        let mode = || path.metadata().unwrap().mode() & 0o777;
        block_on(write_new_draft(&deal, &path, &[], in_place)).unwrap();
        assert_eq!(mode(), 0o600);
        endorse(&mut deal, &"admin@Org02".parse().unwrap(), UNSIGNED).unwrap();
        // A file that came by mail has any mode.
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o644))
            .unwrap();
        write_draft(&deal, &path, in_place).unwrap();
        assert_eq!(mode(), 0o600);
    }

    #[test]
    fn error_in_a_transaction_file_names_the_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("change.json");
        std::fs::write(&path, "{}").unwrap();
        let said = read_draft(&path, &Hash::ZERO).unwrap_err().to_string();
        assert!(
            said.starts_with(&format!("{}: not a transaction's file: ", path.display())),
            "{said}"
        );
    }
}
