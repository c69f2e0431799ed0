//! What people do with their keys.

use minidlt_protocol::{
    crypto::PublicKey,
    private::PrivateContent,
    private::PrivateContents,
    registry::SignerRole,
    transaction::{Body, Endorsement, Operation, SignedTransaction, Transaction, id_of},
    types::{Hash, Identity},
};

use super::Network;
use crate::error::Result;

const LIFETIME_MILLIS: u64 = 3_600_000;

/// A transaction before it is signed.
#[derive(Clone)]
pub struct Draft {
    pub operation: Operation,
    pub contents: Vec<PrivateContent>,
    pub lifetime_millis: u64,
}

/// What a client sends to its gateway.
#[derive(Clone)]
pub struct Submission {
    pub id: Hash,
    pub transaction: SignedTransaction,
    pub contents: Vec<PrivateContent>,
}

impl From<Operation> for Draft {
    fn from(operation: Operation) -> Self {
        Self { operation, contents: vec![], lifetime_millis: LIFETIME_MILLIS }
    }
}

impl Submission {
    /// The contents that are sent with it.
    pub fn private_contents(&self) -> Option<PrivateContents> {
        (!self.contents.is_empty()).then(|| PrivateContents(self.contents.clone()))
    }
}

impl Network {
    pub fn sign(&mut self, author: &Identity, draft: Draft) -> Result<Submission> {
        let key = self.keyring.of(author, &self.chain.registry)?.public_key();
        self.sign_with(author, &key, draft)
    }

    pub fn sign_with(
        &mut self,
        author: &Identity,
        key: &PublicKey,
        draft: Draft,
    ) -> Result<Submission> {
        self.nonce += 1;
        let body = Body {
            network: self.chain.network,
            author: author.clone(),
            created: self.now,
            expires: self.now.plus_millis(draft.lifetime_millis),
            nonce: self.nonce,
            operation: draft.operation,
        };
        let transaction = SignedTransaction::sign(&body, self.keyring.get(key)?);
        let id = id_of(&body.network, &transaction.body);
        self.transcribe(&draft.contents);
        // Clients do not send this content: each node derives it.
        self.transcribe(body.documents(|| id).as_slice());
        Ok(Submission { id, transaction, contents: draft.contents })
    }

    /// Has those of these people sign whom the ledger asks for. Earlier ones are preferred.
    pub fn endorse(&self, submission: &mut Submission, people: &[Identity]) -> Result<()> {
        let registry = &self.chain.registry;
        let mut transaction =
            Transaction::parse((&submission.transaction).into(), &self.chain.network)?;
        let mut missing = transaction.missing_signers(registry);
        for person in people {
            let has_role = |role: SignerRole| registry.has_role(person, role);
            let is_asked =
                missing.iter().any(|(name, role)| *name == person.organisation && has_role(*role));
            if is_asked && transaction.signed_by().all(|signer| signer != person) {
                let signature = self.keyring.of(person, registry)?.sign(&transaction.statement());
                transaction.endorsements.push(Endorsement { endorser: person.clone(), signature });
                missing = transaction.missing_signers(registry);
            }
        }
        submission.transaction.endorsements = transaction.endorsements;
        Ok(())
    }
}
