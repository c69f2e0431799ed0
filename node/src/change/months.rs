//! Tells the author and the signers of a type that may give `addMonths` a date-time.

use std::collections::BTreeMap;

use minidlt_application::months;
use minidlt_client::{ClientError, Session, api::record_types::record_type};
use minidlt_protocol::{governance::Change, registry::RecordType, types::Name};

/// `connect` is called only if a referenced type may show that a field is a date.
pub async fn describe(
    change: &Change,
    connect: impl Fn() -> Result<Session, ClientError>,
) -> Vec<String> {
    let mut changed = BTreeMap::new();
    for set in change.types_set() {
        if let Ok(compiled) = set.compile() {
            changed.insert(set.name.clone(), compiled);
        }
    }

    let mut lines = Vec::new();
    let mut types = changed.clone();
    for (name, found) in &changed {
        if months::warnings(found, &types).is_empty() {
            continue;
        }

        // Without a node, the referenced fields count as date-times.
        let _unknown = add_targets(found, &mut types, &connect).await;
        for warning in months::warnings(found, &types) {
            lines.push(format!("record type {name}: {warning}"));
        }
    }
    lines
}

/// Fetches the referenced types that `types` lacks.
async fn add_targets(
    source: &RecordType,
    types: &mut BTreeMap<Name, RecordType>,
    connect: impl Fn() -> Result<Session, ClientError>,
) -> Result<(), ClientError> {
    let targets = source.keyed.iter().flat_map(|rules| rules.references.values());
    let missing: Vec<_> = targets.filter(|target| !types.contains_key(*target)).collect();
    if missing.is_empty() {
        return Ok(());
    }

    let (node, _) = connect()?.first_alive().await?;
    for target in missing {
        if let Some((found, _)) = record_type(&node, target).await? {
            types.insert(target.clone(), found);
        }
    }
    Ok(())
}
