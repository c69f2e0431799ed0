//! The questions of clients, and their answers.

use std::{cell::RefCell, collections::BTreeMap};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_client_core::{
    catalog::TypeCatalog,
    differences::KeyFields,
    host::KeyedTypes,
    inventory::entitlement,
    printable,
    privacy::is_private,
    tasks::{Machine, Replies, Start},
};
use minidlt_core::{
    private::PrivateContent,
    types::{Hash, Height, Name, Timestamp},
};
use minidlt_proofs::{
    disclosure::{DisclosedField, Disclosure},
    genesis::Genesis,
    receipt::Receipt,
    state_proof::StateProof,
    statement::StatementQuestion,
};
use minidlt_rules::{
    api::rows::TypeVersions,
    transaction::{TransactionBytes, open},
};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use crate::{
    drafts::{self, GivenEndorsement},
    hiding::{Hide, open_field},
    mapping::{MapDocument, Statements, read_parties},
    records::{self, RecordName},
    refusal::Refusal,
    statements, text,
};

/// What a client can ask. Files are given as text, byte for byte.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Question {
    /// Which network does this genesis file begin?
    Network { genesis: String },
    /// Is this type private, although another organisation's node denies it? Null asks for a state
    /// proof.
    Privacy { genesis: String, name: String, proof: Option<String> },
    /// What does this receipt, disclosure or state proof prove?
    Verify { genesis: String, proof: String },
    /// What does this proof of a record prove? With `about`, it must be of that record.
    VerifyRecord { genesis: String, proof: String, about: Option<RecordName> },
    /// Begins to read a statement, in place of any other. The key of a private record is checked
    /// only if its type's `key_fields` are given.
    BeginStatement { genesis: String, key_fields: Option<Vec<String>> },
    /// Its next bytes, in base64. With `entries`, the answer lists those in them, which are proven
    /// only by a good end.
    ReadStatement { bytes: String, entries: bool },
    /// What does it prove? With a `question`, `is_answer` tells whether the statement answers it.
    EndStatement { question: Option<StatementQuestion> },
    /// The printable file for the proof of a record, or for a statement, which is in base64.
    Printable { genesis: String, proof: String, format: u32 },
    /// The proof in a printable file, in base64, unless the file was altered.
    VerifyPrintable { genesis: String, html: String },
    /// The records of a document.
    MapDocument(MapDocument),
    /// Which rows of bank statements are superfluous, and which gaps do their periods have?
    CombineStatements(Statements),
    /// The members in a table of parties, by their identifiers.
    ReadParties { table: String },
    /// The disclosure of some fields of a private record.
    Disclose { receipt: String, content: PrivateContent, fields: Vec<String> },
    /// The hashes of some fields of a record, and what opens them.
    Hide(Hide),
    /// Was this what a record of the ledger hides?
    Open { opening: String, record: Value },
    /// The file with which others endorse a signed transaction.
    Draft { network: Hash, transaction: String },
    /// What does such a file hold?
    ReadDraft { network: Hash, text: String },
    /// The file with more endorsements.
    Endorse { network: Hash, text: String, endorsements: Vec<GivenEndorsement>, now: Timestamp },
    /// What differs between two signed transactions? Both are in base64, with their private
    /// contents.
    Changes { network: Hash, before: String, after: String, keys: Option<KeyFields> },
    /// Who sees, joins and leaves the private records of a signed transaction?
    Audience { network: Hash, transaction: String },
    /// What does an organisation pay and receive by a signed transaction?
    Payments {
        network: Hash,
        transaction: String,
        organisation: Name,
        types: KeyedTypes,
        #[serde(default)]
        versions: BTreeMap<Name, TypeVersions>,
    },
    /// Which private records does each of these transactions give to an organisation?
    Inventory { organisation: Name, transactions: Vec<Value> },
    /// Starts a task of the client core, in place of any other.
    Start(Box<Start>),
    /// Continues it.
    Resume(Replies),
}

thread_local! {
    static TASK: RefCell<Option<Machine>> = const { RefCell::new(None) };
}

fn read(genesis: &str) -> Result<Genesis, String> {
    let genesis: Genesis = minidlt_parse::yaml::from_str(genesis)
        .map_err(|error| format!("not a genesis file: {error}"))?;
    genesis.check_members().map_err(text)?;
    Ok(genesis)
}

impl Question {
    pub fn answer(self) -> Result<Value, Refusal> {
        let answer = match self {
            Self::Privacy { genesis, name, proof } => {
                let Ok(name) = name.parse() else { return Ok(json!({ "private": false })) };
                Ok(json!({ "private": is_private(&name, &read(&genesis)?, proof.as_deref())? }))
            }
            Self::Network { genesis } => {
                let genesis = read(&genesis)?;
                Ok(json!({ "id": genesis.id(), "name": genesis.network }))
            }
            // These quotation marks would be escaped in the strings of another proof.
            Self::Verify { genesis, proof } if proof.contains("\"minidlt_disclosure\":") => {
                Ok(disclosure(&read(&genesis)?, &proof)?)
            }
            Self::Verify { genesis, proof } if proof.contains("\"minidlt_state_proof\":") => {
                Ok(state_proof(&read(&genesis)?, &proof)?)
            }
            Self::Verify { proof, .. } if proof.contains("\"minidlt_record_proof\":") => {
                Err("it is the proof of a record with a key: check it with verify_record, or \
                     verifyRecord"
                    .into())
            }
            Self::VerifyRecord { genesis, proof, about } => {
                Ok(records::verify(&read(&genesis)?, &proof, about.as_ref())?)
            }
            Self::Verify { genesis, proof } => {
                let genesis = read(&genesis)?;
                let receipt = Receipt::from_text(&proof).map_err(text)?;
                receipt.verify(&genesis)?;
                proven("receipt", &receipt)
            }
            Self::BeginStatement { genesis, key_fields } => {
                Ok(statements::begin(read(&genesis)?, key_fields.unwrap_or_default()))
            }
            Self::ReadStatement { bytes, entries } => Ok(statements::read(&bytes, entries)?),
            Self::EndStatement { question } => Ok(statements::end(question.as_ref())?),
            Self::Disclose { receipt, content, fields } => {
                let receipt = Receipt::from_text(&receipt).map_err(text)?;
                Ok(Disclosure::new(receipt, &content, &fields).map_err(text)?.to_text().into())
            }
            Self::Printable { genesis, proof, format } => {
                printable::check_format(format)?;
                let proof = STANDARD.decode(proof).map_err(text)?;
                printable::render(&proof, &read(&genesis)?).map(Value::from)
            }
            Self::VerifyPrintable { genesis, html } => printable::verify(&html, &read(&genesis)?)
                .map(|proof| STANDARD.encode(proof).into()),
            Self::MapDocument(document) => document.answer(),
            Self::CombineStatements(statements) => Ok(statements.combine()),
            Self::ReadParties { table } => read_parties(&table),
            Self::Hide(hide) => hide.answer(),
            Self::Open { opening, record } => open_field(&opening, &record),
            Self::Draft { network, transaction } => drafts::of(&transaction, &network),
            Self::ReadDraft { network, text } => drafts::read(&text, &network),
            Self::Endorse { network, text, endorsements, now } => {
                drafts::endorse(&text, &network, endorsements, now)
            }
            Self::Changes { network, before, after, keys } => {
                drafts::changes([before, after], &network, &keys.unwrap_or_default())
            }
            Self::Audience { network, transaction } => drafts::audience(&transaction, &network),
            Self::Payments { network, transaction, organisation, types, versions } => {
                drafts::payments_of(
                    &transaction,
                    &network,
                    &organisation,
                    &TypeCatalog::new(types, versions),
                )
            }
            Self::Inventory { organisation, transactions } => Ok(transactions
                .iter()
                .map(|transaction| json!(entitlement(transaction, &organisation)))
                .collect()),
            Self::Start(start) => {
                Ok(TASK.with_borrow_mut(|task| task.insert(start.machine()).step()))
            }
            Self::Resume(replies) => TASK.with_borrow_mut(|task| {
                Ok(task.as_mut().ok_or("no task is running")?.resume(replies))
            }),
        };
        Ok(answer?)
    }
}

/// What a sound receipt says.
fn proven(kind: &str, receipt: &Receipt) -> Result<Value, String> {
    let bytes = TransactionBytes::from(STANDARD.decode(&receipt.transaction).map_err(text)?);
    let (_, body) = open(bytes.as_slice()).map_err(text)?;
    let Receipt { network, id, height, result, .. } = receipt;
    let created = receipt.block.header.created;
    let result = result.clone().readable();
    Ok(json!({
        "kind": kind,
        "network": network,
        "id": id,
        "height": height,
        "created": created,
        "result": result,
        "transaction": body,
    }))
}

fn disclosure(genesis: &Genesis, proof: &str) -> Result<Value, Refusal> {
    let disclosure = Disclosure::from_text(proof).map_err(text)?;
    let transaction = disclosure.verify(genesis)?;
    let mut fields = Map::new();
    let mut attachments = Vec::new();
    for DisclosedField { name, value, attachment, .. } in &disclosure.fields {
        fields.insert(name.clone(), value.to_json().map_err(text)?);
        if *attachment {
            attachments.push(name.as_str());
        }
    }
    let mut answer = proven("disclosure", &disclosure.receipt)?;
    answer["fields"] = fields.into();
    answer["attachments"] = attachments.into();
    if let Some(id) = disclosure.private_id {
        (answer["private_id"], answer["private"]) =
            (json!(id), json!(disclosure.record(&transaction).map_err(text)?));
    }
    Ok(answer)
}

fn state_proof(genesis: &Genesis, proof: &str) -> Result<Value, Refusal> {
    let proof = StateProof::from_text(proof).map_err(text)?;
    let height: Height = proof.verify(genesis)?;
    let network = &proof.network;
    let created = proof.header.header.created;
    let value = proof.proven.value.as_ref().map(|value| STANDARD.encode(&value.0));
    Ok(json!({
        "kind": "state_proof",
        "network": network,
        "height": height,
        "created": created,
        "key": proof.proven.key,
        "value": value,
    }))
}
