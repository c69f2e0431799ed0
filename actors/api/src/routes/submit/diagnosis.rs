//! Finds the usual mistakes behind a signature that does not hold, so that its author learns which
//! one it was. Most tools hash what they sign, and a transaction's digest must not be hashed again.
//! Others still have a key that was replaced.

use actix_web::web;
use minidlt_protocol::{
    crypto::{CryptoError, Domain, KeyKind, PublicKey, Signature, Statement},
    registry::EntryKey,
    transaction::{Operation, Refusal, Transaction, TransactionBytes, open},
    types::{Hash, Identity},
};
use minidlt_services::messages::endorsement::NotTaken;
use minidlt_wire::limits::PAGE_CHANGES;
use openssl::sha::sha256;

use crate::{State, blocking, server::problem::Problem};

/// The problem for a refusal. Whoever signs with the genesis file from before a recovery is told
/// so.
pub fn problem(state: &State, not_taken: &NotTaken) -> Problem {
    let problem = Problem::not_taken(not_taken);
    let Refusal::WrongNetwork { theirs, .. } = &not_taken.refusal else { return problem };
    let Some(recovery) = state.lineage.recoveries().iter().find(|one| one.before == *theirs) else {
        return problem;
    };
    let detail = format!(
        "the network was recovered after block {}, and the transaction was signed with the genesis \
         file from before: replace that file with the recovery genesis, and sign uncommitted \
         transactions again",
        recovery.height
    );
    problem.with(|problem| problem.detail = detail)
}

/// The same refusal, but one that names the mistake if it is a usual one.
pub async fn named(
    state: &web::Data<State>,
    transaction: TransactionBytes,
    not_taken: NotTaken,
) -> NotTaken {
    let Refusal::BadSignature(CryptoError::SignatureMismatch) = not_taken.refusal else {
        return not_taken;
    };
    let node = state.clone();
    let found = blocking(move || Ok(of(&node, transaction))).await.ok().flatten();
    NotTaken { refusal: found.unwrap_or(not_taken.refusal), ..not_taken }
}

fn of(state: &State, transaction: TransactionBytes) -> Option<Refusal> {
    let transaction = Transaction::parse(transaction, &state.network).ok()?;
    let author = &transaction.author;
    let signature = &transaction.signature;
    let key = state.api.members.registry().key_of(author)?;
    if let Some(mistake) = mistake(&key, &transaction.id, signature) {
        return Some(Refusal::BadSignature(mistake));
    }
    let statement = transaction.statement();
    let is_by_former =
        keys_of(state, author).iter().any(|former| former.verify(&statement, signature).is_ok());
    is_by_former.then(|| Refusal::KeyReplaced(author.clone()))
}

/// The keys that a user has had: that of the genesis, and those that its first changes gave it.
fn keys_of(state: &State, user: &Identity) -> Vec<PublicKey> {
    let ledger = &state.api.ledger;
    let entry = EntryKey::User(user.clone()).to_string();
    let changes = ledger.history(entry.as_bytes(), None, PAGE_CHANGES).unwrap_or_default();
    let given = changes.into_iter().filter_map(|place| {
        let (_, body) = open(ledger.transaction_at(place).ok()??.as_slice()).ok()?;
        if let Operation::Change(change) = body.operation {
            change.new_key().copied()
        } else {
            None
        }
    });
    let first = state
        .lineage
        .founding()
        .users
        .iter()
        .find(|one| one.identity() == *user)
        .map(|one| one.public_key);
    first.into_iter().chain(given).collect()
}

fn mistake(key: &PublicKey, digest: &Hash, signature: &Signature) -> Option<CryptoError> {
    let (signed, mistake) = match key.kind() {
        KeyKind::Ed25519 => (*digest, CryptoError::SignedDigest),
        KeyKind::Secp256k1 | KeyKind::P256 => {
            (Hash::from_bytes(sha256(digest.as_bytes())), CryptoError::HashedAgain)
        }
    };
    key.verify(&of_digest(signed), signature).is_ok().then_some(mistake)
}

/// What is signed if a tool is given this digest. That is so for messages between nodes, with a key
/// of any kind.
fn of_digest(digest: Hash) -> Statement<'static> {
    Statement::with_digest(Domain::Message, &Hash::ZERO, Vec::new(), digest)
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::crypto::SecretKey;

    use super::*;

    #[test]
    fn usual_mistake_is_named_for_each_kind_of_key() {
        let digest = Hash::from_bytes([7; 32]);
        let again = Hash::from_bytes(sha256(digest.as_bytes()));
        let cases = [
            (KeyKind::Secp256k1, again, Some(CryptoError::HashedAgain)),
            (KeyKind::P256, again, Some(CryptoError::HashedAgain)),
            (KeyKind::Ed25519, digest, Some(CryptoError::SignedDigest)),
            (KeyKind::Secp256k1, Hash::ZERO, None),
            (KeyKind::Ed25519, Hash::ZERO, None),
        ];
        for (kind, signed, expected) in cases {
            let key = SecretKey::of_kind(kind, &[1; 32]).unwrap();
            let signature = key.sign(&of_digest(signed));
            assert_eq!(mistake(&key.public_key(), &digest, &signature), expected, "{kind}");
        }
    }
}
