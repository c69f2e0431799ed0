//! A signed transaction as a text, for people to read and endorse.
//!
//! The text holds the signed bytes and, beside them, their content as readable JSON. Whoever reads
//! the text checks that both agree. So nobody endorses anything but what the text shows.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_core::{
    codec,
    crypto::{KeyKind, Signature, Statement},
    limits::{
        CLOCK_WINDOW_MILLIS, MAX_BULK_TRANSACTION_BYTES, MAX_ENDORSEMENTS,
        contracts::MAX_MODULE_BYTES,
    },
    private::{PrivateContent, PrivateContents},
    types::{Hash, Identity, Timestamp},
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use thiserror::Error;

use crate::transaction::{
    Body, Endorsement, Refusal, SignedTransaction, Transaction, TransactionBytes, WithContent,
    check_count, open, readable, statement_of,
};

/// Version of the text's format.
const VERSION: u32 = 1;
/// Room for the largest change, which is the largest module as base64, or for the largest private
/// record in both forms, with all signatures.
pub const MAX_DRAFT_BYTES: usize =
    (512 << 10) + 4 * MAX_MODULE_BYTES.div_ceil(3) + 3 * MAX_BULK_TRANSACTION_BYTES;

/// A signed transaction with its endorsements, decoded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Draft {
    pub signed: SignedTransaction,
    pub body: Body,
    pub id: Hash,
    /// The content of the transaction's only private record. Endorsers must see what they sign.
    pub content: Option<PrivateContent>,
    /// The contents, if there are several private records. [`Self::contents`] covers both cases.
    pub batch: Vec<PrivateContent>,
}

/// Why a text is refused, or an endorsement.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum DraftError {
    #[error("{0}")]
    Format(String),
    #[error(
        "its '{0}' in clear is not what is signed: somebody edited it; sign nothing, and ask for \
         another file"
    )]
    Edited(&'static str),
    #[error("{0}")]
    Refused(#[from] Refusal),
    #[error("{0} has signed it already")]
    Signed(Identity),
    #[error("it has {MAX_ENDORSEMENTS} endorsements, the most there may be")]
    Full,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    minidlt_transaction: u32,
    operation: Value,
    author: Identity,
    expires: Timestamp,
    id: Hash,
    body: String,
    signature: String,
    endorsements: Vec<FileEndorsement>,
    /// The private record, readable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    record: Option<Value>,
    /// The private record as the holders get it, in CBOR.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    content: Option<String>,
}

/// What the API gives and takes.
#[derive(Deserialize)]
#[serde(expecting = "struct Given")]
struct ApiForm {
    body: String,
    signature: String,
    endorsements: Vec<FileEndorsement>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct FileEndorsement {
    endorser: Identity,
    signature: String,
}

impl Draft {
    /// Decodes a signed transaction of this network, alone or with the content of its private
    /// record.
    pub fn of(bytes: TransactionBytes, network: &Hash) -> Result<Self, Refusal> {
        match WithContent::read(bytes.as_slice()) {
            Some(Ok(WithContent { transaction, content })) => {
                Self::new(transaction, Some(content), network)
            }
            Some(Err(error)) => Err(Refusal::Malformed(error.to_string())),
            None => Self::new(bytes, None, network),
        }
    }

    fn new(
        transaction: TransactionBytes,
        content: Option<PrivateContents>,
        network: &Hash,
    ) -> Result<Self, Refusal> {
        let (signed, body) = open(transaction.as_slice())?;
        let id = Transaction::parse(transaction, network)?.id;
        Self { signed, body, id, content: None, batch: vec![] }
            .with_contents(content.map_or(vec![], |all| all.0))
    }

    /// Adds the content of its private record, if that is what the author signed.
    pub fn with_content(self, content: Option<PrivateContent>) -> Result<Self, Refusal> {
        self.with_contents(content.into_iter().collect::<Vec<_>>())
    }

    /// Adds the contents of any number of private records, in their order, if they are what the
    /// author signed.
    pub fn with_contents(self, mut batch: Vec<PrivateContent>) -> Result<Self, Refusal> {
        let content = if batch.len() == 1 { batch.pop() } else { None };
        let draft = Self { content, batch, ..self };
        draft.check_content()?;
        Ok(draft)
    }

    /// Checks that the content is what the author signed.
    fn check_content(&self) -> Result<(), Refusal> {
        let Some(contents) = &self.sent_contents() else { return Ok(()) };
        let edits = self.body.operation.edits().len();
        let records = self.body.stored(self.id);
        check_count(records.len(), contents)?;
        records.iter().zip(contents.iter()).zip(edits..).try_for_each(
            |(((_, private), content), row)| {
                let checked = private.check_content(&self.body.author, content);
                Ok(checked.map_err(|refused| {
                    refused.in_row((edits + records.len() > 1).then_some(row))
                })?)
            },
        )
    }

    /// The contents of its private records. Empty if they are not here.
    pub fn contents(&self) -> &[PrivateContent] {
        if self.batch.is_empty() { self.content.as_slice() } else { &self.batch }
    }

    fn sent_contents(&self) -> Option<PrivateContents> {
        Some(PrivateContents(self.contents().to_vec())).filter(|all| !all.is_empty())
    }

    /// Whoever endorses a text would sign files that he does not see.
    fn check_no_attachments(&self) -> Result<(), DraftError> {
        if self.contents().iter().any(|content| !content.attachments.is_empty()) {
            return Err(DraftError::Format(
                "a private record with attachments cannot go by a file; propose it".into(),
            ));
        }
        Ok(())
    }

    /// What is submitted: the transaction, or it and the content of its private record.
    pub fn to_bytes(&self) -> TransactionBytes {
        let transaction = TransactionBytes::from(&self.signed);
        match self.sent_contents() {
            Some(content) => codec::encode(&WithContent { transaction, content }).into(),
            None => transaction,
        }
    }

    /// Reads a text, and checks that its readable part is what was signed.
    pub fn from_text(text: &str, network: &Hash) -> Result<Self, DraftError> {
        let file: File = serde_json::from_str(text)
            .map_err(|error| DraftError::Format(format!("not a transaction's file: {error}")))?;
        if file.minidlt_transaction != VERSION {
            let what = format!(
                "minidlt_transaction: {}, this program reads {VERSION}",
                file.minidlt_transaction
            );
            return Err(DraftError::Format(what));
        }
        let signed =
            signed(&file.body, &file.signature, &file.endorsements).map_err(DraftError::Format)?;
        let draft =
            Self::new((&signed).into(), file.content().map_err(DraftError::Format)?, network)?;
        draft.check_no_attachments()?;
        draft.check_clear(&file)?;
        Ok(draft)
    }

    fn check_clear(&self, file: &File) -> Result<(), DraftError> {
        // Printed and parsed, as the file's operation was: a number with many digits may change by
        // this.
        let shown = serde_json::from_str::<Value>(&self.operation().to_string());
        let same = [
            ("operation", shown.is_ok_and(|shown| shown == file.operation)),
            ("author", self.body.author == file.author),
            ("expires", self.body.expires == file.expires),
            ("id", self.id == file.id),
            ("record", self.record() == file.record),
        ];
        same.into_iter()
            .find(|(_, same)| !same)
            .map_or(Ok(()), |(name, _)| Err(DraftError::Edited(name)))
    }

    /// The operation as JSON. For a module, it has only the hash and the size.
    pub fn operation(&self) -> Value {
        // The operation was decoded from CBOR of the same shape, so it has a JSON form.
        readable(&self.body.operation).unwrap_or_default()
    }

    /// The private record, or a list of several, if the contents are here.
    pub fn record(&self) -> Option<Value> {
        match self.contents() {
            [] => None,
            [only] => only.record.to_json().ok(),
            all => all.iter().map(|content| content.record.to_json().ok()).collect(),
        }
    }

    /// The text, which is never too large to be read again.
    pub fn to_text(&self) -> Result<String, DraftError> {
        self.check_no_attachments()?;
        // The operation comes first in the JSON, for people who read it.
        let text = serde_json::to_string_pretty(&self.to_file());
        let text = text.map_err(|error| DraftError::Format(error.to_string()))?;
        if text.len() >= MAX_DRAFT_BYTES {
            let what = format!(
                "{} bytes, and none larger than {MAX_DRAFT_BYTES} is read: fewer records",
                text.len()
            );
            return Err(DraftError::Format(what));
        }
        Ok(format!("{text}\n"))
    }

    fn to_file(&self) -> File {
        let endorsements =
            self.signed.endorsements.iter().map(|Endorsement { endorser, signature }| {
                FileEndorsement {
                    endorser: endorser.clone(),
                    signature: STANDARD.encode(signature.as_bytes()),
                }
            });
        File {
            minidlt_transaction: VERSION,
            operation: self.operation(),
            author: self.body.author.clone(),
            expires: self.body.expires,
            id: self.id,
            body: STANDARD.encode(&self.signed.body),
            signature: STANDARD.encode(self.signed.signature.as_bytes()),
            endorsements: endorsements.collect(),
            record: self.record(),
            content: self.sent_contents().map(|content| STANDARD.encode(codec::encode(&content))),
        }
    }

    /// Lowers the S of signatures that other tools made. `kind` tells the kind of a signer's key.
    pub fn normalise(&mut self, kind: impl Fn(&Identity) -> Option<KeyKind>) {
        let low = |signer: &Identity, signature: &Signature| {
            Signature::normalise(kind(signer).unwrap_or_default(), signature.as_bytes())
                .unwrap_or(*signature)
        };
        self.signed.signature = low(&self.body.author, &self.signed.signature);
        for Endorsement { endorser, signature } in &mut self.signed.endorsements {
            *signature = low(endorser, signature);
        }
    }

    /// Reads the form in which the API gives it.
    pub fn from_json(given: Value, network: &Hash) -> Result<Self, DraftError> {
        let format = |error: &dyn ToString| DraftError::Format(error.to_string());
        let ApiForm { body, signature, endorsements } =
            serde_json::from_value(given).map_err(|error| format(&error))?;
        let signed = signed(&body, &signature, &endorsements).map_err(|error| format(&error))?;
        Ok(Self::of((&signed).into(), network)?)
    }

    /// What an endorser signs.
    pub fn statement(&self) -> Statement<'_> {
        statement_of(&self.body.network, &self.signed.body)
    }

    /// Checks that a member can still endorse it.
    pub fn check_endorser(&self, endorser: &Identity) -> Result<(), DraftError> {
        let endorsements = &self.signed.endorsements;
        if self.body.author == *endorser || endorsements.iter().any(|one| one.endorser == *endorser)
        {
            return Err(DraftError::Signed(endorser.clone()));
        }
        if endorsements.len() >= MAX_ENDORSEMENTS { Err(DraftError::Full) } else { Ok(()) }
    }

    /// Refuses edits that are dated ahead: a key in them could name a record that is made only
    /// after they are signed.
    pub fn check_date(&self, now: Timestamp) -> Result<(), DraftError> {
        let created = self.body.created;
        let is_ahead = !self.body.operation.edits().is_empty()
            && created > now.plus_millis(CLOCK_WINDOW_MILLIS);
        if is_ahead { Err(Refusal::FarFuture { created, now }.into()) } else { Ok(()) }
    }

    /// Adds an endorsement.
    pub fn endorse(&mut self, endorsement: Endorsement) -> Result<(), DraftError> {
        self.check_endorser(&endorsement.endorser)?;
        self.signed.endorsements.push(endorsement);
        Ok(())
    }
}

impl File {
    fn content(&self) -> Result<Option<PrivateContents>, String> {
        let Some(text) = &self.content else { return Ok(None) };
        let bytes =
            STANDARD.decode(text).map_err(|error| format!("content is not base64: {error}"))?;
        let content = codec::decode(&bytes, MAX_BULK_TRANSACTION_BYTES);
        content
            .map(Some)
            .map_err(|error| format!("content is not that of a private record: {error}"))
    }
}

fn signed(
    body: &str,
    of_author: &str,
    endorsements: &[FileEndorsement],
) -> Result<SignedTransaction, String> {
    let body = STANDARD.decode(body).map_err(|error| format!("body is not base64: {error}"))?;
    let mut signed = SignedTransaction::new(body, signature(of_author)?);
    for FileEndorsement { endorser, signature: text } in endorsements {
        signed
            .endorsements
            .push(Endorsement { endorser: endorser.clone(), signature: signature(text)? });
    }
    Ok(signed)
}

/// Decodes a signature in the formats that other tools make: 64 bytes, or DER.
fn signature(text: &str) -> Result<Signature, String> {
    let bytes =
        STANDARD.decode(text).map_err(|error| format!("a signature is not base64: {error}"))?;
    Signature::read(&bytes).map_err(|_| "a signature is neither 64 bytes nor DER".into())
}

#[cfg(test)]
mod tests {
    use minidlt_core::{content::Content, crypto::SecretKey, private::Attachment};
    use serde_json::json;

    use super::*;
    use crate::{
        governance::{Change, SetPolicy},
        private::PrivateRecord,
        registry::default_policy,
        transaction::Operation,
    };

    const NETWORK: Hash = Hash::from_bytes([7; 32]);

    fn draft() -> Draft {
        let set = SetPolicy {
            name: "orderers".parse().unwrap(),
            revision: Some(1),
            policy: default_policy(),
        };
        let body = Body {
            network: NETWORK,
            author: "admin@Org01".parse().unwrap(),
            created: Timestamp::from_millis(1),
            expires: Timestamp::from_millis(2),
            nonce: 3,
            operation: Operation::Change(Change::SetPolicy(set).into()),
        };
        let key = SecretKey::from_bytes(&[9; 32]).unwrap();
        Draft::of((&SignedTransaction::sign(&body, &key)).into(), &NETWORK).unwrap()
    }

    #[test]
    fn private_record_is_in_the_text_unless_files_belong_to_it() {
        let author: Identity = "trader@Org01".parse().unwrap();
        let record = json!({"price": 27.18});
        let draft = |attachments| {
            let content = PrivateContent::new(author.clone(), [5; 32], Content::from_json(&record));
            let content = content.with_attachments(attachments);
            let root = content.root().unwrap();
            let holders = vec![author.organisation.clone()];
            let operation = Operation::Private(PrivateRecord::new(root, holders).into());
            let [created, expires] = [1, 2].map(Timestamp::from_millis);
            let body = Body {
                network: NETWORK,
                author: author.clone(),
                created,
                expires,
                nonce: 3,
                operation,
            };
            let signed = SignedTransaction::sign(&body, &SecretKey::from_bytes(&[9; 32]).unwrap());
            Draft::of(
                codec::encode(&WithContent {
                    transaction: (&signed).into(),
                    content: content.into(),
                })
                .into(),
                &NETWORK,
            )
        };
        let good = draft(vec![]).unwrap();
        assert_eq!(good.record(), Some(record.clone()));
        assert_eq!(Draft::from_text(&good.to_text().unwrap(), &NETWORK).unwrap(), good);
        let invoice = Attachment { name: "invoice".into(), bytes: 1, sha256: Hash::ZERO };
        let attached = draft(vec![invoice]).unwrap();
        let forged = serde_json::to_string(&attached.to_file()).unwrap();
        for said in
            [attached.to_text().unwrap_err(), Draft::from_text(&forged, &NETWORK).unwrap_err()]
        {
            assert!(said.to_string().contains("with attachments cannot go by a file"), "{said}");
        }
    }

    #[test]
    fn edited_transaction_text_is_refused() {
        let draft = draft();
        let text = draft.to_text().unwrap();
        assert_eq!(Draft::from_text(&text, &NETWORK).unwrap(), draft);
        assert!(text.contains("\"majority\": \"admin\""), "{text}");
        let said = |text: String| Draft::from_text(&text, &NETWORK).unwrap_err().to_string();
        let edits = [
            ("\"majority\": \"admin\"", "\"majority\": \"auditor\"", "operation"),
            ("\"name\": \"admin\"", "\"name\": \"nobody\"", "author"),
            ("\"expires\": 2", "\"expires\": 3", "expires"),
        ];
        for (from, to, what) in edits {
            assert_ne!(text.replacen(from, to, 1), text);
            let said = said(text.replacen(from, to, 1));
            assert!(
                said.starts_with(&format!("its '{what}' in clear is not what is signed")),
                "{said}"
            );
        }
        assert!(
            said(text.replace("\"minidlt_transaction\": 1", "\"minidlt_transaction\": 2"))
                .contains("reads 1")
        );
        assert!(
            said(text.replace("\"id\"", "\"di\""))
                .contains("not a transaction's file: unknown field `di`")
        );
        let other = Draft::from_text(&text, &Hash::from_bytes([8; 32])).unwrap_err().to_string();
        assert!(other.contains("is for network 0707"), "{other}");
    }
}
