//! The key and the references in a private content.

use std::{collections::BTreeMap, sync::Arc};

use minidlt_protocol::{
    genesis::Lineage,
    keyed::{Edit, TypeVersion, keyed_type, references, split_name},
    registry::Registry,
    transaction::Content,
    types::{Hash, Name},
};
use serde_json::{Value, json};

use crate::{
    database::{Database, literal},
    error::MirrorError,
    registry,
    row::SqlRow,
};

/// What [`KeyedType::of`] needs of the commitment `c`: its type if it has a key, and the last
/// change of the registry.
pub const TYPE_COLUMNS: &str = "case when c.tag is not null then c.type end, (select max(g.height) \
                                from ledger_registry g where g.height < c.height)";

/// A type as it was before a record's block, so a row does not depend on when it is fetched.
#[derive(Clone)]
pub struct KeyedType {
    name: Name,
    height: u64,
    registry: Arc<Registry>,
    /// The record's type version. Only its references depend on the version.
    version: u64,
}

/// The versions of the private records of the last transaction that was read, by their roots.
#[derive(Default)]
pub struct RecordVersions {
    transaction: Option<Hash>,
    by_root: BTreeMap<Hash, u64>,
}

impl RecordVersions {
    /// Gives a type the version of this record.
    pub async fn apply(
        &mut self,
        keyed: &mut KeyedType,
        database: &Database,
        transaction: Hash,
        root: &Hash,
    ) -> Result<(), MirrorError> {
        if keyed.registry.type_versions(&keyed.name).nth(1).is_none() {
            return Ok(());
        }
        if self.transaction != Some(transaction) {
            self.by_root.clear();
            for row in &database
                .query(&format!(
                    "select details from ledger_transactions where id = '{transaction}'"
                ))
                .await?
            {
                let details: Value = database.cell(row, 0)?;
                let records = details["batch"]["private"]
                    .as_array()
                    .into_iter()
                    .flatten()
                    .chain(details.get("private"));
                let version = |record: &Value| {
                    Some((
                        record["root"].as_str()?.parse::<Hash>().ok()?,
                        record["consent"]["terms"].as_u64()?,
                    ))
                };
                self.by_root.extend(records.filter_map(version));
            }
            self.transaction = Some(transaction);
        }
        keyed.version = self.by_root.get(root).copied().unwrap_or(0);
        Ok(())
    }
}

impl KeyedType {
    /// `row` begins with [`TYPE_COLUMNS`]. `last` saves loading a registry again.
    pub async fn of(
        database: &Database,
        lineage: &Lineage,
        row: &SqlRow,
        last: &mut Option<Self>,
    ) -> Result<Option<Self>, MirrorError> {
        if row[0].is_none() {
            return Ok(None);
        }
        let name: Name = database.cell(row, 0)?;
        let height: u64 = database.cell(row, 1)?;
        let registry = match last.take().filter(|last| last.height == height) {
            Some(last) => last.registry,
            None => Arc::new(registry::load_at(database, lineage, height).await?),
        };
        *last = Some(Self { name, height, registry, version: 0 });
        Ok(last.clone())
    }

    /// The cells `key` and `mentions`.
    pub fn cells(&self, content: &Content) -> Option<(String, String)> {
        let Self { name, registry, .. } = self;
        let rules = TypeVersion::new(name, self.version, registry)?.rules;
        // The key is the same for any owner.
        let key = Edit::create(name.clone(), content.clone()).id(rules, name).ok()?.key;
        let mentions = references(rules, content).unwrap_or_default().into_iter().filter_map(
            |(field, target, name)| {
                let (key, owner) =
                    split_name(&name, keyed_type(target, registry).ok()?.1, registry);
                (!key.contains('\0')).then(|| json!([field, target, key, owner]))
            },
        );
        Some((key, mentions.collect::<Value>().to_string()))
    }
}

/// Fills those cells in the rows that release 0.3.0 wrote.
pub async fn backfill(database: &Database, lineage: &Lineage) -> Result<(), MirrorError> {
    let mut after = (0_u64, 0_u64);
    let mut last = None;
    loop {
        let select = format!(
            "select {TYPE_COLUMNS}, c.height, c.position, c.id, p.content from ledger_commitments c
             cross join ledger_private p where p.id = c.id and c.tag is not null and (c.height, c.position) > ({}, {})
             order by c.height, c.position limit 100",
            after.0, after.1
        );
        let rows = database.query(&select).await?;
        if rows.is_empty() {
            return Ok(());
        }
        for row in &rows {
            after = (database.cell(row, 2)?, database.cell(row, 3)?);
            let content = Content::from_json(&database.cell::<Value>(row, 5)?);
            let keyed = KeyedType::of(database, lineage, row, &mut last).await?;
            let Some((key, mentions)) = keyed.and_then(|keyed| keyed.cells(&content)) else {
                continue;
            };
            let [key, mentions, id] =
                [key, mentions, database.cell(row, 4)?].map(|text| literal(&text));
            database
                .execute(&format!(
                    "update ledger_private set key = {key}, mentions = {mentions} where id = {id}"
                ))
                .await?;
        }
    }
}
