//! Reads the definitions of a record type.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use minidlt_client_core::{privacy::is_private, type_fields::TypeFields};
use minidlt_import::Fields;
use minidlt_protocol::{
    genesis::Genesis,
    record_type::RecordType,
    registry::{EntryKey, KeyRules},
    types::Name,
};
use minidlt_wire::Record;
use serde::Deserialize as _;
use serde_json::Value;
use tokio::time::sleep;

use super::state_proofs::{ENTRY_TIME, StateKey, fetch};
use crate::{error::ClientError, transport::node::NodeClient};

/// How long to wait for the next header. It certifies what the last block changed, and comes soon
/// by itself.
const TIMEOUT: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_millis(100);

/// A record type with its schema, also as the node gives it; `None` if there is none with this
/// name. A node gives the schema as its last header certifies it, but the revision as it is now. If
/// the revisions differ, this waits for the next header.
pub async fn record_type(
    node: &NodeClient,
    name: &Name,
) -> Result<Option<(RecordType, Value)>, ClientError> {
    let key = EntryKey::RecordType(name.clone());
    let unexpected = |what: String| ClientError::Unexpected { url: node.url().to_string(), what };
    let began = Instant::now();
    loop {
        let Some(now) = node.revision(&key).await? else { return Ok(None) };
        if let Some(value) = node.certified(&key).await? {
            let found = RecordType::deserialize(&value)
                .map_err(|error| unexpected(format!("{key}: {error}")))?;
            if now == found.revision {
                return Ok(Some((found, value)));
            }
        }
        if began.elapsed() > TIMEOUT {
            return Err(unexpected(format!(
                "{key} was changed, and no block has been committed since; try again later"
            )));
        }
        sleep(PAUSE).await;
    }
}

/// The type with this name, which must exist.
pub async fn existing_type(node: &NodeClient, name: &Name) -> Result<RecordType, ClientError> {
    let missing = || ClientError::NoEntry {
        url: node.url().to_string(),
        key: EntryKey::RecordType(name.clone()),
    };
    Ok(record_type(node, name).await?.ok_or_else(missing)?.0)
}

/// One version of a type, which must exist.
pub async fn type_version(
    node: &NodeClient,
    name: &Name,
    version: u64,
) -> Result<RecordType, ClientError> {
    node.get(&format!("/v1/record-types/{name}/versions/{version}")).await
}

/// The versions of a type that have been replaced, the oldest first.
pub async fn earlier_versions(
    node: &NodeClient,
    name: &Name,
) -> Result<Vec<RecordType>, ClientError> {
    let catalog = node.type_catalog().await?;
    let Some(versions) = catalog.versions(name) else { return Ok(vec![]) };

    let mut definitions = Vec::new();
    for version in versions.first..versions.current {
        definitions.push(type_version(node, name, version).await?);
    }
    Ok(definitions)
}

/// The definition under which a record lives.
pub async fn type_of(node: &NodeClient, record: &Record) -> Result<RecordType, ClientError> {
    let name = &record.record_type;
    match node.type_catalog().await?.versions(name) {
        Some(versions) => type_version(node, name, versions.of_record(record)).await,
        None => existing_type(node, name).await,
    }
}

/// The newest definition with a step to this state, or else the current one.
pub async fn type_with_step(
    node: &NodeClient,
    name: &Name,
    state: &str,
) -> Result<RecordType, ClientError> {
    let has_step = |rules: &KeyRules| rules.steps().any(|step| step.to == state);
    let current = existing_type(node, name).await?;
    if current.keyed.as_ref().is_none_or(has_step) {
        return Ok(current);
    }
    let types = node.type_catalog().await?;
    match types
        .versions(name)
        .and_then(|versions| versions.earlier.iter().rfind(|earlier| has_step(&earlier.keyed)))
    {
        Some(earlier) => type_version(node, name, earlier.until).await,
        None => Ok(current),
    }
}

/// Where the user's organisation keeps the records of some types.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Visibility {
    Public,
    /// No type is private, but the organisation may have private records of one.
    Mixed,
    /// One of the types is private.
    Private,
}

/// Whether any of these types is private. Only the user's organisation is believed if it denies
/// that.
pub async fn is_any_private(
    node: &NodeClient,
    names: &[&Name],
    genesis: &Genesis,
) -> Result<bool, ClientError> {
    Ok(visibility(node, names, genesis).await? == Visibility::Private)
}

pub(crate) async fn visibility(
    node: &NodeClient,
    names: &[&Name],
    genesis: &Genesis,
) -> Result<Visibility, ClientError> {
    let (list, foreign): (Value, _) = node.told("/v1/record-types").await?;

    let mut visibility = Visibility::Public;
    for name in names.iter().copied().collect::<BTreeSet<_>>() {
        let mut types = list["record_types"].as_array().into_iter().flatten();
        let listed = types.find(|one| one["name"] == name.as_str()).unwrap_or(&Value::Null);

        if listed["keyed"]["private"].is_object()
            || (foreign.is_some() && is_provably_private(node, name, genesis).await?)
        {
            return Ok(Visibility::Private);
        }
        if listed["may_have_private"] == true || listed["requires_public_only"] == true {
            visibility = Visibility::Mixed;
        }
    }
    Ok(visibility)
}

async fn is_provably_private(
    node: &NodeClient,
    name: &Name,
    genesis: &Genesis,
) -> Result<bool, ClientError> {
    let decide = |proof: Option<&str>| {
        is_private(name, genesis, proof).map_err(|what| node.unexpected(&what))
    };
    if let Some(found) = decide(None)? {
        return Ok(found);
    }
    // This waits until a new type can be proved.
    existing_type(node, name).await?;
    let key = EntryKey::RecordType(name.clone());
    let state_key = StateKey::Entry(key.clone());
    let proof = node
        .read(async |node| node.within(ENTRY_TIME, fetch(node, &state_key, genesis)).await)
        .await?;
    decide(Some(&proof))?.ok_or_else(|| ClientError::NoEntry { url: node.url().to_string(), key })
}

/// The fields of a type, for the columns of tables.
pub fn fields(of: &RecordType) -> Fields {
    TypeFields::of(of).into()
}

/// Returns the fields of a type for writing a table, with a row for each item of the list `lines`:
/// see [`Fields::with_lines`].
pub fn fields_with_lines(of: &RecordType, lines: Option<&str>) -> Result<Fields, ClientError> {
    if lines.is_some() && of.keyed.is_none() {
        return Err(ClientError::Usage(
            "--lines: the type has no key to join the rows of a record; omit the flag".into(),
        ));
    }
    lines.into_iter().try_fold(fields(of), Fields::with_lines).map_err(ClientError::Usage)
}
