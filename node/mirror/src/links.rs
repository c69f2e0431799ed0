//! Finds the records that revisions name. A block has only the names: `L-0042` means one owner's
//! lot, by what the state was. The records in the database tell the same.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use minidlt_protocol::{
    books::{RecordTransfers, Transfer},
    keyed::{EarlierLinks, Edit, EditVersions, RecordId, keyed_type, references, split_name},
    registry::{KeyRules, Registry},
    types::{Height, Name},
};
use serde_json::{Value, json};

use crate::{
    database::Database,
    error::{Fault, MirrorError},
    row::{Place, SqlRow, cells_at},
};

/// What a link takes of memory until it is written, roughly.
const LINK_BYTES: usize = 1_024;
/// The same for a move, which makes two rows.
const MOVE_BYTES: usize = 2_560;

/// A record: its type, its key and its owner.
type Record = (Name, String, Name);
/// Each with its field.
type Links = BTreeSet<(String, Record)>;
/// For a type and a key: the creations and cancellations, each with the owner, and whether it is a
/// cancellation.
type KeyHistories = BTreeMap<(Name, String), Vec<(Place, Name, bool)>>;

/// An edit whose revision may have links or moves.
pub struct Referrer {
    pub place: Place,
    pub item: usize,
    pub source: Record,
    pub edit: Edit,
    /// The one before its block.
    pub registry: Arc<Registry>,
    /// Set by [`rows`], because an asset may be a linked record.
    pub transfers: Vec<Transfer>,
}

/// A name in a content.
struct Mention<'a> {
    field: &'a String,
    record_type: &'a Name,
    name: String,
    key: String,
    owner: Option<Name>,
}

impl Referrer {
    pub fn bytes(&self) -> usize {
        let contents = self.edit.before.iter().chain(&self.edit.content);
        let moves = self.versions().filter(|versions| !versions.after.rules.moves.is_empty());
        let moves =
            moves.and_then(|versions| versions.moves(&self.id(&self.source)?, &self.edit).ok());
        let moves: usize =
            moves.iter().flatten().map(|moves| MOVE_BYTES * moves.transfers.len()).sum();
        contents.map(|content| content.as_bytes().len()).sum::<usize>()
            + LINK_BYTES * self.mentions().len()
            + moves
    }

    fn versions(&self) -> Option<EditVersions<'_>> {
        EditVersions::of(&self.edit, &self.registry).ok()
    }

    /// Only for the key, which all versions share.
    fn rules(&self, record_type: &Name) -> Option<&KeyRules> {
        keyed_type(record_type, &self.registry).ok().map(|(_, rules)| rules)
    }

    fn mentions(&self) -> Vec<Mention<'_>> {
        let content = self.edit.content.as_ref().or(self.edit.before.as_ref());
        let named = self
            .versions()
            .zip(content)
            .and_then(|(versions, content)| references(versions.after.rules, content).ok());
        let mentions = named.into_iter().flatten().filter_map(|(field, record_type, name)| {
            let (key, owner) = split_name(&name, self.rules(record_type)?, &self.registry);
            Some(Mention { field, record_type, key: key.into(), owner, name })
        });
        mentions.collect()
    }

    /// Sorted.
    fn ids(&self, links: &Links) -> Option<Vec<RecordId>> {
        links
            .iter()
            .map(|(_, record)| self.id(record))
            .collect::<Option<BTreeSet<_>>>()
            .map(Vec::from_iter)
    }

    fn id(&self, (of, key, owner): &Record) -> Option<RecordId> {
        Some(RecordId::new(of, self.rules(of)?, key.clone(), owner))
    }

    fn moved(&self, earlier: &Links, links: &Links) -> Option<Vec<Transfer>> {
        let id = self.id(&self.source)?;
        let rules = self.versions()?.after.rules;
        let links = [self.ids(earlier)?, self.ids(links)?];
        Some(
            RecordTransfers::of((self.item, &self.edit), (&id, rules), &links, &self.registry)
                .ok()?
                .transfers,
        )
    }

    /// As execution finds them. `None` if a record is missing that must be there.
    fn links(&self, earlier: &Links, namesakes: &KeyHistories) -> Option<Links> {
        if self.edit.content.is_none() {
            return Some(earlier.clone());
        }
        let ids = self.ids(earlier)?;
        let kept = EarlierLinks::before(&self.edit, &ids, &self.registry);
        let link = |Mention { field, record_type, name, key, owner }| {
            let owner = match kept.link(record_type, &name, (&key, owner.clone())) {
                Some(RecordId { owner: Some(kept), .. }) => kept.clone(),
                kept => owner.or_else(|| {
                    self.owner(namesakes.get(&(record_type.clone(), key.clone()))?, kept.is_some())
                })?,
            };
            Some((field.clone(), (record_type.clone(), key, owner)))
        };
        self.mentions().into_iter().map(link).collect()
    }

    /// Whose record a key alone means: its own organisation's, or else the only one that is not
    /// cancelled. A link that is kept may be to a cancelled one.
    fn owner(&self, namesakes: &[(Place, Name, bool)], is_kept: bool) -> Option<Name> {
        let known = || namesakes.iter().filter(|(place, ..)| *place <= self.place);
        let is_cancelled =
            |owner: &Name| known().any(|(_, other, cancels)| *cancels && other == owner);
        let own = known().find(|(_, owner, _)| *owner == self.source.2);
        own.or_else(|| known().find(|(_, owner, _)| is_kept || !is_cancelled(owner)))
            .map(|(_, owner, _)| owner.clone())
    }
}

/// The rows of `ledger_references`. The database must have the records of these revisions, and the
/// references before them.
pub async fn rows(
    database: &Database,
    referrers: &mut [Referrer],
) -> Result<Vec<SqlRow>, MirrorError> {
    let namesakes = namesakes(database, referrers).await?;
    let mut revisions = earlier(database, referrers).await?;
    let mut rows = Vec::new();
    for referrer in referrers {
        let Referrer { place, item, source, edit, .. } = &*referrer;
        let replaced = edit.replaces.unwrap_or_default();
        let earlier = revisions.remove(&(source.clone(), replaced)).unwrap_or_default();
        let missing = || {
            database.fault(Fault::Edited(format!("it lacks a record that block {} names", place.0)))
        };
        let links = referrer.links(&earlier, &namesakes).ok_or_else(missing)?;
        for (field, (record_type, key, owner)) in &links {
            let cells = cells_at(*place)
                .plain(item)
                .plain(field)
                .plain(record_type)
                .plain(key)
                .plain(owner);
            rows.push(
                cells.plain(&source.0).plain(&source.1).plain(&source.2).plain(replaced + 1).row(),
            );
        }
        let moved = edit
            .consent
            .as_ref()
            .map(|_| referrer.moved(&earlier, &links).ok_or_else(missing))
            .transpose()?;
        revisions.insert((source.clone(), replaced + 1), links);
        referrer.transfers = moved.unwrap_or_default();
    }
    Ok(rows)
}

async fn namesakes(
    database: &Database,
    referrers: &[Referrer],
) -> Result<KeyHistories, MirrorError> {
    // A cancellation resolves nothing, so nobody has checked that its names are keys.
    let resolving = referrers.iter().filter(|referrer| referrer.edit.content.is_some());
    let bare = resolving.flat_map(Referrer::mentions).filter(|mention| mention.owner.is_none());
    let wanted: BTreeSet<_> = bare.map(|mention| (mention.record_type, mention.key)).collect();
    let select = "r.type, r.key, r.height, r.position, r.owner, r.revision";
    let found = "ledger_records r where r.type = w.value ->> 0 and r.key = w.value ->> 1 and \
                 (r.revision = 1 or r.cancelled)";
    let mut namesakes = KeyHistories::new();
    for row in
        &database.look_up(select, wanted.iter().map(|one| json!(one)).collect(), found).await?
    {
        let place = (Height::new(database.cell(row, 2)?), database.cell(row, 3)?);
        let step = (place, database.cell(row, 4)?, database.cell::<u64>(row, 5)? > 1);
        namesakes.entry((database.cell(row, 0)?, database.cell(row, 1)?)).or_default().push(step);
    }
    Ok(namesakes)
}

/// The links of the revisions that are replaced.
async fn earlier(
    database: &Database,
    referrers: &[Referrer],
) -> Result<BTreeMap<(Record, u64), Links>, MirrorError> {
    let replaced = |Referrer { source, edit, .. }: &Referrer| {
        Some(json!([source.0, source.1, source.2, edit.replaces?]))
    };
    let wanted: Vec<Value> = referrers.iter().filter_map(replaced).collect();
    let select =
        "r.type, r.key, r.owner, r.target_type, r.target_key, r.target_owner, r.revision, r.field";
    let found = "ledger_references r where r.type = w.value ->> 0 and r.key = w.value ->> 1 and \
                 r.owner = w.value ->> 2 and r.revision = cast(w.value ->> 3 as bigint)";
    let mut revisions: BTreeMap<_, Links> = BTreeMap::new();
    for row in &database.look_up(select, wanted, found).await? {
        let record = |at| {
            Ok::<_, MirrorError>((
                database.cell(row, at)?,
                database.cell(row, at + 1)?,
                database.cell(row, at + 2)?,
            ))
        };
        revisions
            .entry((record(0)?, database.cell(row, 6)?))
            .or_default()
            .insert((database.cell(row, 7)?, record(3)?));
    }
    Ok(revisions)
}
