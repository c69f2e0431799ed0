//! Signs as several users of a network, who are named by their directories.

use std::{collections::BTreeMap, path::PathBuf};

use minidlt_client_base::{ClientError, Notices, Session, keyed::Change, signer::Signer};
use minidlt_config::user::{self, UserSettings};
use minidlt_protocol::{
    crypto::SecretKey,
    draft::Draft,
    limits::MAX_LIFETIME_MILLIS,
    transaction::{Endorsement, Operation, TransactionBytes, open, statement_of},
    types::{Hash, Height, Timestamp},
};

use super::error::BenchError;

/// The users who sign. Each is loaded when it first signs.
pub struct Users {
    directory: PathBuf,
    known: BTreeMap<String, Account>,
    notices: Notices,
    /// The block of the last transaction that any of them committed.
    pub height: Height,
}

struct Account {
    signer: Signer,
    settings: UserSettings,
    key: SecretKey,
}

impl Users {
    /// `directory` holds one directory for each user.
    pub fn of(directory: PathBuf, notices: Notices) -> Self {
        Self { directory, known: BTreeMap::new(), notices, height: Height::GENESIS }
    }

    pub fn settings(&mut self, name: &str) -> Result<&UserSettings, BenchError> {
        self.known(name).map(|known| &known.settings)
    }

    fn known(&mut self, name: &str) -> Result<&mut Account, BenchError> {
        if !self.known.contains_key(name) {
            let settings = user::load(&self.directory.join(name)).map_err(ClientError::from)?;
            let (key, _) = settings.signing_key().map_err(ClientError::from)?;
            let signer = Signer::new(&settings, MAX_LIFETIME_MILLIS)?;
            self.known.insert(name.to_owned(), Account { signer, settings, key });
        }
        Ok(self.known.get_mut(name).expect("it was just put there"))
    }

    /// A session as the first of these users, with the nodes that it may use.
    pub fn session(&self, by: &[String]) -> Result<Session, BenchError> {
        let author = by.first().ok_or(BenchError::Unsigned)?;
        Ok(Session::open(&self.directory.join(author), None, &[], self.notices.clone())?)
    }

    pub fn sign_changes(
        &mut self,
        author: &str,
        changes: &[Change],
    ) -> Result<(Hash, TransactionBytes), BenchError> {
        let signed = self.known(author)?.signer.sign_changes(changes)?;
        Ok((signed.id, signed.bytes))
    }

    /// Adds a signature to a transaction, which may have private contents.
    pub fn endorse(
        &mut self,
        endorser: &str,
        bytes: TransactionBytes,
    ) -> Result<TransactionBytes, BenchError> {
        let Account { settings, key, .. } = self.known(endorser)?;
        let mut draft = Draft::of(bytes, &settings.network).map_err(BenchError::Transaction)?;
        let signature = key.sign(&draft.statement());
        draft
            .signed
            .endorsements
            .push(Endorsement { endorser: settings.identity.clone(), signature });
        Ok(draft.to_bytes())
    }

    /// Signs a transaction as the first of these users. The others endorse it.
    pub fn sign(
        &mut self,
        by: &[String],
        operation: Operation,
        now: Timestamp,
    ) -> Result<(Hash, TransactionBytes), BenchError> {
        let (author, endorsers) = by.split_first().ok_or(BenchError::Unsigned)?;
        let prepared = self
            .known(author)?
            .signer
            .sign_operation(operation, now)
            .map_err(BenchError::Transaction)?;
        if endorsers.is_empty() {
            return Ok((prepared.id, prepared.bytes));
        }
        let (mut signed, body) =
            open(prepared.bytes.as_slice()).map_err(BenchError::Transaction)?;
        for endorser in endorsers {
            let Account { settings, key, .. } = self.known(endorser)?;
            let signature = key.sign(&statement_of(&body.network, &signed.body));
            signed
                .endorsements
                .push(Endorsement { endorser: settings.identity.clone(), signature });
        }
        Ok((prepared.id, (&signed).into()))
    }
}
