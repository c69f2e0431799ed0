//! `minidlt record-type`: types of records. A type says what its records must contain, and whose
//! signatures they need.

use std::path::{Path, PathBuf};

use minidlt_client::{ClientError, NodeClient, api::record_types::record_type, files::read_text};
use minidlt_import::{exact, with_order};
use minidlt_protocol::{
    governance::{Change, SetRecordType},
    record_type::Schema,
    registry::{EntryKey, MemberStatus, Policy},
    transaction::Content,
    types::{Name, RulesVersion},
};
use serde_json::json;

use super::template::Template;
use crate::{
    change::author::Author,
    entries::{EntryAction, Kind},
    failure::Failure,
    flags::policy,
    say,
};

/// An encoded schema has at most 32 KiB. As text, it may also have much white space.
const MAX_SCHEMA_TEXT_BYTES: usize = 512 << 10;

/// Set, suspend and list types of records
#[derive(Debug, clap::Args)]
pub struct RecordTypeCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    Set(Set),
    /// Suspend a type: its records are refused until it is resumed
    Suspend(OfOne),
    /// Resume a suspended type
    Resume(OfOne),
    Template(Template),
    #[command(flatten)]
    Entry(EntryAction),
}

/// Set a type of records: a new one, or all of an existing one
///
/// Of an existing type, what you do not give is removed, also its policy. With --keep, it stays.
#[derive(Debug, clap::Args)]
struct Set {
    #[command(flatten)]
    author: Author,
    /// Set the type with this name
    #[arg(value_name = "NAME")]
    name: Name,
    /// Require this schema of its records: a file of JSON Schema (2020-12 or draft-07)
    #[arg(long, value_name = "FILE", required_unless_present = "keep")]
    schema: Option<PathBuf>,
    /// Require the signatures of this policy for each record: JSON, or a file with it [default: only its author's]
    ///
    /// The author's signature counts, too. So if two parties must agree, ask for both: '{"all": [{"organisation": "Org01",
    /// "role": "submitter"}, {"organisation": "Org02", "role": "submitter"}]}'. The record itself may name an organisation,
    /// as in '{"organisation_in": "/seller", "role": "submitter"}'.
    #[arg(long, value_name = "FILE|JSON")]
    policy: Option<String>,
    /// Keep what you do not give of an existing type: its schema, its policy, and that it is suspended
    #[arg(long)]
    keep: bool,
}

#[derive(Debug, clap::Args)]
struct OfOne {
    #[command(flatten)]
    author: Author,
    /// Suspend or resume this type
    #[arg(value_name = "NAME")]
    name: Name,
}

impl RecordTypeCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::Set(set) => set.run(),
            Action::Suspend(of) => of.stand(MemberStatus::Suspended),
            Action::Resume(of) => of.stand(MemberStatus::Active),
            Action::Template(template) => template.run(),
            Action::Entry(action) => action.run(Kind::RecordType),
        }
    }
}

impl Set {
    fn run(self) -> Result<(), Failure> {
        let Self { author, name, schema: path, policy, keep } = self;
        let given = path.as_deref().map(|path| Ok::<_, ClientError>((path, read_schema(path)?))).transpose()?;
        // If it is no valid schema, the node refuses it.
        let inexact = given.as_ref().and_then(|(path, schema)| {
            let error = Schema::compile(&schema.plain).ok()?.check_bounds().err()?;
            Some(ClientError::Content { path: path.to_path_buf(), what: error.to_string() })
        });
        let policy: Option<Policy> = policy.as_deref().map(policy::parse).transpose()?;
        author.make(async |node| {
            let rules = node.status().await?.rules.version;
            let set = match given.map(|(_, schema)| schema.under(rules)) {
                Some(schema) if !keep => {
                    let revision = replaced(node, &name, policy.is_none()).await?;
                    SetRecordType { revision, policy, ..SetRecordType::new(name.clone(), schema) }
                }
                given => {
                    let now = whole(node, &name).await?;
                    let schema = given.unwrap_or(now.schema);
                    SetRecordType { schema, policy: policy.or(now.policy), ..now }
                }
            };
            if let Some(error) = inexact
                && rules.is_first()
                && record_type(node, &name).await?.is_none_or(|(known, _)| *known.schema.content() != set.schema)
            {
                return Err(error);
            }
            Ok(Change::SetRecordType(set))
        })
    }
}

/// The revision of a type that is to be replaced, if there is one. Warns of what it loses.
async fn replaced(node: &NodeClient, name: &Name, drops_policy: bool) -> Result<Option<u64>, ClientError> {
    let Some(now) = node.listed_type(name).await? else { return Ok(None) };
    if drops_policy && now.policy.is_some() {
        say::warn(format_args!(
            "this removes the policy {} of record type {name}, so that only its author signs a record; to keep it, add \
             --keep",
            json!(now.policy)
        ));
    }
    if now.standing == MemberStatus::Suspended {
        say::warn(format_args!(
            "this resumes record type {name}, which is suspended; to keep it suspended, add --keep"
        ));
    }
    Ok(Some(now.revision))
}

/// A change that sets an existing type to what it is.
async fn whole(node: &NodeClient, name: &Name) -> Result<SetRecordType, ClientError> {
    let missing = || ClientError::NoEntry { url: node.url().to_string(), key: EntryKey::RecordType(name.clone()) };
    let (found, _) = record_type(node, name).await?.ok_or_else(missing)?;
    Ok(SetRecordType::of(name.clone(), found))
}

impl OfOne {
    /// The change repeats the whole type, so that those who endorse it see the result.
    fn stand(self, standing: MemberStatus) -> Result<(), Failure> {
        let Self { author, name } = self;
        author.make(async |node| {
            Ok(Change::SetRecordType(SetRecordType { standing: Some(standing), ..whole(node, &name).await? }))
        })
    }
}

/// A schema as its file has it, and with the order of its fields noted in it.
#[derive(Debug)]
struct SchemaFile {
    plain: Content,
    ordered: Content,
}

impl SchemaFile {
    /// The order is kept only if the rules take the schema with it.
    fn under(self, rules: RulesVersion) -> Content {
        if Schema::compile_by(&self.ordered, rules).is_ok() { self.ordered } else { self.plain }
    }
}

fn read_schema(path: &Path) -> Result<SchemaFile, ClientError> {
    let text = read_text(path, MAX_SCHEMA_TEXT_BYTES)?;
    let invalid = |error: exact::ExactError| ClientError::Content { path: path.into(), what: error.to_string() };
    let json = exact::parse(text.as_bytes()).map_err(invalid)?;
    let plain = Content::from_json(&json);
    let ordered =
        with_order(json, &mut serde_json::Deserializer::from_str(&text)).map_err(|error| invalid(error.into()))?;
    Ok(SchemaFile { plain, ordered: Content::from_json(&ordered) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn schema_is_read_from_a_json_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("trade.json");
        std::fs::write(&path, "\u{feff}{\"properties\": {\"b\": {}, \"a\": {}}}\n").unwrap();
        let under = |rules| read_schema(&path).unwrap().under(rules).to_json().unwrap();
        assert_eq!(under(RulesVersion::SECOND), json!({"properties": {"a": {}, "b": {}}}));
        assert_eq!(under(RulesVersion::THIRD)["x-order"], json!(["b", "a"]));
        std::fs::write(&path, "{").unwrap();
        let said = read_schema(&path).unwrap_err().to_string();
        assert!(said.contains("trade.json: not JSON: "), "{said}");
    }
}
