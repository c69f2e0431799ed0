//! Makes transactions with private records as a client would: the author's node compares the rows,
//! and the holders sign.

use std::time::Duration;

use minidlt_protocol::{
    advice::PrivateFields,
    codec,
    private::{PrivateContent, PrivateContents, PrivateEdit, WithContent},
    transaction::{Content, Operation, SignedTransaction, TransactionBytes},
};
use serde_json::{Value, json};

use crate::{Author, Client, PATIENCE};

const COMPARED_WITHIN: Duration = Duration::from_secs(20);

/// A content, and what a node has said of it.
pub type PrivateRow = (PrivateFields, Value);

pub struct PrivateAuthor {
    author: Author,
    pub node: Client,
    nonce: u64,
}

impl PrivateAuthor {
    /// `node` is one of the author's organisation.
    pub fn new(author: Author, node: Client) -> Self {
        Self { author, node, nonce: 0 }
    }

    /// Compares new or changed rows, and commits the secrets that their holders lack. `None` if the
    /// node cannot say yet, or refuses a row.
    pub fn compare(
        &mut self,
        record_type: &str,
        contents: &[Value],
        cancel: bool,
    ) -> Option<Vec<PrivateRow>> {
        let rows: Vec<_> = contents.iter().map(|content| json!({"content": content})).collect();
        let asked =
            json!({"rows": rows, "private": true, "insist": true, "cancel": cancel}).to_string();
        let head = format!(
            "POST /v1/record-types/{record_type}/compare HTTP/1.1\r\n\
             content-type: application/json\r\n"
        );
        let (status, body) = self.node.request(&head, asked.as_bytes(), COMPARED_WITHIN).ok()?;
        assert!(matches!(status, 200 | 429 | 503), "{status}: {body}");
        let answer: Value = serde_json::from_str(&body).expect("JSON");
        let fields = answer["rows"]
            .as_array()?
            .iter()
            .map(|row| serde_json::from_value(row.get("private")?.clone()).ok());
        let fields: Vec<PrivateFields> = fields.collect::<Option<_>>()?;
        let Some(PrivateFields { holders, .. }) =
            fields.iter().find(|fields| fields.keyed.is_none())
        else {
            return Some(fields.into_iter().zip(contents.iter().cloned()).collect());
        };
        let secret = PrivateFields {
            keyed: Some(PrivateEdit::Secret),
            holders: holders.clone(),
            ..Default::default()
        };
        let (_, bytes) = self.sign(record_type, &[(secret, json!({"secret": true}))], []);
        self.node.submit(&bytes, PATIENCE / 6).ok().filter(|(status, _)| *status == 200)?;
        self.compare(record_type, contents, cancel)
    }

    /// Returns the id of a transaction with these rows, and the bytes to submit.
    pub fn sign<'a>(
        &mut self,
        record_type: &str,
        rows: &[PrivateRow],
        endorsers: impl IntoIterator<Item = &'a Author>,
    ) -> (String, Vec<u8>) {
        let name = record_type.parse().expect("a name");
        let mut records = Vec::new();
        let mut contents = Vec::new();
        for (fields, record) in rows {
            let mut seed = [0; 32];
            openssl::rand::rand_bytes(&mut seed).expect("random bytes");
            let content =
                PrivateContent::new(self.author.identity.clone(), seed, Content::from_json(record));
            records.push(fields.record(&name, content.root().expect("a root")));
            contents.push(content);
        }
        self.nonce += 1;
        let mut body = self.author.body(self.nonce, &Value::Null);
        body.operation = Operation::revising(vec![], records);
        let signed = self.author.sign_with(&body, endorsers);
        let signed: SignedTransaction =
            codec::decode(&signed, signed.len()).expect("it was just encoded");
        let whole = WithContent {
            transaction: TransactionBytes::from(&signed),
            content: PrivateContents(contents),
        };
        (self.author.id(&body), codec::encode(&whole))
    }
}
