//! Signs records and other operations as transactions.

use std::{fmt::Display, time::Duration};

use minidlt_client_core::{error::Error, private::build, sheet::Change};
use minidlt_config::{Problem, user::UserSettings};
use minidlt_import::Place;
use minidlt_protocol::{
    bookkeeping::Worksheet,
    codec,
    crypto::{PublicKey, SecretKey, Signature},
    limits::MAX_BULK_TRANSACTION_BYTES,
    private::{Attachment, PrivateContent, PrivateContents, PrivateRecord, WithContent},
    private_keyed::needs,
    record_type::RecordType,
    registry::Book,
    transaction::{
        Body, Content, Operation, Refusal, SignedTransaction, Transaction, TransactionBytes,
    },
    types::{Hash, Identity, Name, Timestamp},
};
use minidlt_wire::PrivateFields;

use crate::{error::ClientError, notices::Notices, time};

/// A signed transaction, which can be sent as often as needed.
#[derive(Debug, Clone)]
pub struct Envelope {
    pub id: Hash,
    /// What is sent: the transaction, or it and the content of its private record.
    pub bytes: TransactionBytes,
    pub records: usize,
    pub expires: Timestamp,
    /// Where its first record stands in the input, if it is of one.
    pub place: Option<Place>,
}

impl Envelope {
    /// Where its records stand in the input, as the end of a sentence.
    pub fn whereabouts(&self) -> String {
        match (self.place, self.records) {
            (None, _) => String::new(),
            (Some(place), 1) => format!(" ({place})"),
            (Some(place), records) => format!(" ({records} records, counted from 0 at {place})"),
        }
    }
}

/// How records are private.
#[derive(Debug, Clone)]
pub struct Private {
    /// The organisations that hold them, in order.
    pub holders: Vec<Name>,
    /// How long they hold them. `None`: for ever.
    pub keep_for: Option<Duration>,
    /// The files that belong to a single record.
    pub attachments: Vec<Attachment>,
}

/// Stands in a file for the signature of an author whose key is in a token. It holds for no key, so
/// programs that do not know it read the file, too.
pub const UNSIGNED: Signature = Signature::from_bytes([0; 64]);

/// Signs as one user.
pub struct Signer {
    /// The type of its private records, if that is known.
    definition: Option<RecordType>,
    network: Hash,
    author: Identity,
    /// `None` if a token signs later.
    key: Option<SecretKey>,
    lifetime_millis: u64,
    nonce: u64,
}

impl Signer {
    pub fn new(user: &UserSettings, lifetime_millis: u64) -> Result<Self, ClientError> {
        // Nodes judge what it signs, so a doubt about the key is worth a word only if they refuse
        // it.
        Self::with(Some(user.signing_key()?.0), user, lifetime_millis)
    }

    /// For a transaction that is written to a file: a token can sign it there, if the user has no
    /// key.
    pub fn to_file(
        user: &UserSettings,
        lifetime_millis: u64,
        notices: &Notices,
    ) -> Result<Self, ClientError> {
        let key = match user.signing_key() {
            Err(error) if matches!(error.problem(), Problem::NoKey(_)) => None,
            found => {
                let (key, doubt) = found?;
                doubt.iter().for_each(|doubt| notices.warn(doubt));
                Some(key)
            }
        };
        Self::with(key, user, lifetime_millis)
    }

    fn with(
        key: Option<SecretKey>,
        user: &UserSettings,
        lifetime_millis: u64,
    ) -> Result<Self, ClientError> {
        // A random start keeps apart the transactions of two runs in the same millisecond.
        let mut nonce = [0; 8];
        openssl::rand::rand_bytes(&mut nonce)?;
        Ok(Self {
            definition: None,
            network: user.network,
            author: user.identity.clone(),
            key,
            lifetime_millis,
            nonce: u64::from_be_bytes(nonce),
        })
    }

    /// `None` if a token signs later.
    pub fn public_key(&self) -> Option<PublicKey> {
        self.key.as_ref().map(SecretKey::public_key)
    }

    /// Signs records. Also checks what a node checks without its registry, so that a record that is
    /// too large or too deeply nested is reported before anything is sent.
    pub fn sign(
        &mut self,
        record_type: Option<Name>,
        contents: Vec<Content>,
        now: Timestamp,
    ) -> Result<Envelope, Refusal> {
        self.sign_operation(Operation::Record { record_type, contents, documents: vec![] }, now)
    }

    /// Tells it the type of its private records, whose policy may find signers in their contents.
    pub fn with_type(self, definition: Option<RecordType>) -> Self {
        Self { definition, ..self }
    }

    /// Signs a private record. What is sent has the content, too: only the holders get it.
    pub fn sign_private(
        &mut self,
        record_type: Option<Name>,
        private: Private,
        record: Content,
        now: Timestamp,
    ) -> Result<Envelope, ClientError> {
        let of_type = |(name, definition): (&Name, &RecordType)| {
            needs(
                name,
                definition.policy_for_private(&record),
                &private.holders,
                &self.author.organisation,
            )
        };
        let needs = record_type.as_ref().zip(self.definition.as_ref()).map_or(Ok(None), of_type);
        let needs = needs.map_err(|refusal| {
            ClientError::Usage(format!("it would not be accepted: {refusal}"))
        })?;
        let checked = self.definition.as_ref().filter(|definition| definition.has_checks());
        let deadline =
            checked.and_then(|definition| definition.check_content(None, &record, now).ok());
        // All members see it, so it is signed only if the lifetime is too long.
        let deadline =
            deadline.filter(|deadline| *deadline < now.plus_millis(self.lifetime_millis));
        self.sign_private_with(
            record_type,
            (private, PrivateFields { needs, deadline, ..Default::default() }),
            record,
            now,
        )
    }

    /// Signs a private record with the [`PrivateFields`] that a node has supplied.
    pub fn sign_private_with(
        &mut self,
        record_type: Option<Name>,
        (Private { holders, keep_for, attachments }, PrivateFields { keyed, needs, deadline, .. }): (
            Private,
            PrivateFields,
        ),
        record: Content,
        now: Timestamp,
    ) -> Result<Envelope, ClientError> {
        let content = PrivateContent::new(self.author.clone(), random_seed()?, record)
            .with_attachments(attachments);
        let root = content.root().map_err(|error| refused(&error))?;
        let until = keep_for
            .map(|time| now.plus_millis(u64::try_from(time.as_millis()).unwrap_or(u64::MAX)));
        let record = PrivateRecord {
            record_type,
            until,
            keyed,
            needs,
            deadline,
            ..PrivateRecord::new(root, holders)
        };
        self.sign_with_contents(Operation::Private(record.into()), vec![content], now)
    }

    /// Signs changes of public and private records, which take effect together.
    pub fn sign_changes(&mut self, changes: &[Change]) -> Result<Envelope, ClientError> {
        match build::<()>(changes, &self.author, &Hash::from_bytes(random_seed()?)) {
            Ok((operation, contents)) => self.sign_with_contents(operation, contents, time::now()),
            Err(Error::Refused(refusal)) => Err(refused(&refusal.detail)),
            Err(_) => Err(ClientError::Edit("the node reports another revision; try again".into())),
        }
    }

    /// Signs the restatement that a worksheet describes.
    pub fn sign_restatement(
        &mut self,
        sheet: &Worksheet,
        book: &Book,
    ) -> Result<Envelope, ClientError> {
        let sealed = sheet.seal(book, &self.author, &Hash::from_bytes(random_seed()?));
        let (decision, contents) =
            sealed.map_err(|what| ClientError::Usage(format!("the worksheet: {what}")))?;
        self.sign_with_contents(Operation::Decide(decision.into()), contents, time::now())
    }

    fn sign_with_contents(
        &mut self,
        operation: Operation,
        contents: Vec<PrivateContent>,
        now: Timestamp,
    ) -> Result<Envelope, ClientError> {
        let prepared = self.sign_operation(operation, now).map_err(|refusal| refused(&refusal))?;
        if contents.is_empty() {
            return Ok(prepared);
        }
        let item = codec::encode(&WithContent {
            transaction: prepared.bytes,
            content: PrivateContents(contents),
        });
        if item.len() > MAX_BULK_TRANSACTION_BYTES {
            let size = item.len();
            return Err(refused(&format_args!(
                "it has {size} bytes, and the limit is {MAX_BULK_TRANSACTION_BYTES}"
            )));
        }
        Ok(Envelope { bytes: item.into(), ..prepared })
    }

    /// Signs a transaction with any operation.
    pub fn sign_operation(
        &mut self,
        operation: Operation,
        now: Timestamp,
    ) -> Result<Envelope, Refusal> {
        self.nonce = self.nonce.wrapping_add(1);
        let body = Body {
            network: self.network,
            author: self.author.clone(),
            created: now,
            expires: now.plus_millis(self.lifetime_millis),
            nonce: self.nonce,
            operation,
        };
        let signed = match &self.key {
            Some(key) => SignedTransaction::try_sign(&body, key)?,
            None => SignedTransaction::new(codec::encode(&body), UNSIGNED),
        };
        let bytes = TransactionBytes::from(&signed);
        let transaction = Transaction::parse(bytes, &self.network)?;
        Ok(Envelope {
            id: transaction.id,
            records: transaction.records(),
            expires: transaction.expires,
            bytes: transaction.bytes,
            place: None,
        })
    }
}

pub(crate) fn random_seed() -> Result<[u8; 32], ClientError> {
    let mut seed = [0; 32];
    openssl::rand::rand_bytes(&mut seed)?;
    Ok(seed)
}

fn refused(reason: &dyn Display) -> ClientError {
    ClientError::Usage(format!("it would not be accepted: {reason}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transaction_tells_where_its_records_stand() {
        let prepared = |place, records| {
            let id = Hash::ZERO;
            let expires = Timestamp::default();
            let bytes = Vec::<u8>::new().into();
            Envelope { id, bytes, records, expires, place }.whereabouts()
        };
        assert_eq!(prepared(Some(Place::Line(3)), 1), " (line 3)");
        assert_eq!(
            prepared(Some(Place::Element(3)), 50),
            " (50 records, counted from 0 at record 3)"
        );
        assert_eq!(prepared(None, 1), "");
    }
}
