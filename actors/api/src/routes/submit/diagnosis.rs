//! Finds the usual mistakes behind a refused signature, so that its author learns which one it was:
//!
//! - Most tools hash what they sign, but a transaction's digest must not be hashed again.
//! - The author still uses a key that was replaced.
//! - The author still uses the genesis file from before a recovery.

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

/// Returns the problem for a refusal. Whoever signs with the genesis file from before a recovery is
/// told so.
pub fn problem(state: &State, not_taken: &NotTaken) -> Problem {
    let problem = Problem::not_taken(not_taken);
    let Refusal::WrongNetwork { theirs, .. } = &not_taken.refusal else { return problem };
    let recoveries = state.lineage.recoveries();
    let Some(recovery) = recoveries.iter().find(|recovery| recovery.before == *theirs) else {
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

/// Replaces a signature mismatch by a refusal that names its cause, if that is a usual mistake.
pub async fn refine(
    state: &web::Data<State>,
    transaction: TransactionBytes,
    not_taken: NotTaken,
) -> NotTaken {
    let Refusal::BadSignature(CryptoError::SignatureMismatch) = not_taken.refusal else {
        return not_taken;
    };

    let state = state.clone();
    match blocking(move || Ok(cause_of_mismatch(&state, transaction))).await {
        Ok(Some(refusal)) => NotTaken { refusal, ..not_taken },
        Ok(None) | Err(_) => not_taken,
    }
}

fn cause_of_mismatch(state: &State, transaction: TransactionBytes) -> Option<Refusal> {
    let transaction = Transaction::parse(transaction, &state.network).ok()?;
    let author = &transaction.author;
    let signature = &transaction.signature;

    let key = state.api.members.registry().key_of(author)?;
    if let Some(mistake) = hashing_mistake(&key, &transaction.id, signature) {
        return Some(Refusal::BadSignature(mistake));
    }

    let statement = transaction.statement();
    if key_history(state, author).iter().any(|key| key.verify(&statement, signature).is_ok()) {
        return Some(Refusal::KeyReplaced(author.clone()));
    }
    None
}

/// Returns the keys that the genesis and the first page of a user's changes gave that user.
fn key_history(state: &State, user: &Identity) -> Vec<PublicKey> {
    let mut keys = Vec::new();
    let founders = &state.lineage.founding().users;
    if let Some(founder) = founders.iter().find(|founder| founder.identity() == *user) {
        keys.push(founder.public_key);
    }

    let ledger = &state.api.ledger;
    let entry = EntryKey::User(user.clone()).to_string();
    for position in ledger.history(entry.as_bytes(), None, PAGE_CHANGES).unwrap_or_default() {
        if let Ok(Some(transaction)) = ledger.transaction_at(position)
            && let Ok((_, body)) = open(transaction.as_slice())
            && let Operation::Change(change) = body.operation
            && let Some(key) = change.new_key()
        {
            keys.push(*key);
        }
    }
    keys
}

/// Returns the usual mistake with this kind of key, if the signature was made that way.
fn hashing_mistake(key: &PublicKey, digest: &Hash, signature: &Signature) -> Option<CryptoError> {
    let (signed, mistake) = match key.kind() {
        KeyKind::Ed25519 => (*digest, CryptoError::SignedDigest),
        KeyKind::Secp256k1 | KeyKind::P256 => {
            (Hash::from_bytes(sha256(digest.as_bytes())), CryptoError::HashedAgain)
        }
    };

    key.verify(&bare_digest(signed), signature).ok()?;
    Some(mistake)
}

/// Returns the statement that a tool signs if it is given only this digest. Messages between nodes
/// are signed that way, with a key of any kind.
fn bare_digest(digest: Hash) -> Statement<'static> {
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
            let signature = key.sign(&bare_digest(signed));
            assert_eq!(hashing_mistake(&key.public_key(), &digest, &signature), expected, "{kind}");
        }
    }
}
