//! The rules of records with a key, as `protocol/docs/records.md` tells them. It reads blocks as
//! JSON, as any client can, and shares no code with the program. It knows what the race's types
//! use.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

/// A record's type, its key, and its owner unless the type's keys are common.
pub type Id = (String, String, Option<String>);
/// All that is wrong with a transaction, as kinds of problems. A node names one of them.
pub type Faults = BTreeSet<&'static str>;

#[derive(Debug, Clone)]
pub struct Revision {
    pub owner: String,
    pub content: Value,
    pub cancelled: bool,
    /// The record that each name in its references meant when it was first named.
    pub links: BTreeMap<String, Id>,
    /// Who signed it, and its transaction and block, as the API shows them.
    pub origin: Value,
}

pub struct Model {
    /// The `keyed` of each type.
    types: Value,
    organisations: Vec<String>,
    pub records: BTreeMap<Id, Vec<Revision>>,
    /// The result of each transaction so far, by its id.
    pub results: BTreeMap<String, Value>,
    pub height: u64,
}

/// Signers may not have seen a record that is younger than this.
const RECENT_MILLIS: u64 = 60_000;

/// The words by which the reason of a failed transaction tells each fault.
const REASONS: [(&str, &str); 6] = [
    ("record-exists", "the key is taken"),
    ("not-there", "there is no such record"),
    ("record-cancelled", "it was cancelled"),
    ("stale-revision", "and this is made from revision"),
    ("stale-revision", "is not that of revision"),
    ("bad-reference", "' names "),
];

pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_else(|| panic!("{value} is text"))
}

pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

impl Model {
    pub fn new(types: Value, organisations: Vec<String>) -> Self {
        Self { types, organisations, records: BTreeMap::new(), results: BTreeMap::new(), height: 0 }
    }

    /// Executes the next block. Panics if a result is not the one that the rules ask for.
    pub fn replay(&mut self, block: &Value) {
        self.height += 1;
        assert_eq!(block["height"], self.height);
        for transaction in items(&block["content"]) {
            let (faults, made) = self.judge(transaction, self.height);
            let result = &transaction["result"];
            let is_told = |(fault, words): &(&str, &str)| {
                faults.contains(fault)
                    && result["reason"].as_str().is_some_and(|reason| reason.contains(words))
            };
            let is_conflict = |fault: &&str| REASONS.iter().any(|(conflict, _)| conflict == fault);
            assert!(
                faults.iter().all(is_conflict),
                "no block may hold this, for {faults:?}: {transaction}"
            );
            let is_right = if faults.is_empty() {
                result["status"] == "ok"
            } else {
                REASONS.iter().any(is_told)
            };
            assert!(is_right, "the model finds {faults:?} in block {}: {transaction}", self.height);
            self.results.insert(text(&transaction["id"]).to_owned(), result.clone());
            let endorsers: Vec<&Value> =
                items(&transaction["endorsements"]).iter().map(|one| &one["endorser"]).collect();
            let origin = json!({
                "author": transaction["author"],
                "endorsers": endorsers,
                "transaction": transaction["id"],
                "height": block["height"], "created": block["created"],
            });
            for (id, revision) in made.into_iter().filter(|_| faults.is_empty()) {
                self.records
                    .entry(id)
                    .or_default()
                    .push(Revision { origin: origin.clone(), ..revision });
            }
        }
    }

    /// The revisions that a record had after a block.
    pub fn history(&self, id: &Id, height: u64) -> &[Revision] {
        let all = self.records.get(id).map_or(&[][..], Vec::as_slice);
        &all[..all.partition_point(|revision| revision.origin["height"].as_u64() <= Some(height))]
    }

    /// The record that a content stands for.
    pub fn id(&self, record_type: &str, content: &Value, owner: &str) -> Id {
        let rules = &self.types[record_type];
        let part = |field: &Value| content[text(field)].to_string().trim_matches('"').to_owned();
        let key = items(&rules["key"]).iter().map(part).collect::<Vec<_>>().join("/");
        (record_type.to_owned(), key, (rules["common"] != true).then(|| owner.to_owned()))
    }

    /// What is wrong with a transaction after a block, and the revisions that it makes if nothing
    /// is.
    pub fn judge(&self, transaction: &Value, height: u64) -> (Faults, BTreeMap<Id, Revision>) {
        let author = text(&transaction["author"]["organisation"]);
        let endorsers = items(&transaction["endorsements"])
            .iter()
            .map(|one| text(&one["endorser"]["organisation"]));
        let signers: BTreeSet<&str> = endorsers.chain([author]).collect();
        let mut faults = Faults::new();
        let mut made = BTreeMap::new();
        let mut is_alone = true;
        for edit in items(&transaction["operation"]["revise"]) {
            let record_type = text(&edit["type"]);
            let before = edit.get("before");
            let content = edit.get("content");
            let owner = edit["owner"].as_str().unwrap_or(author);
            let last = content.or(before).expect("an edit has a content");
            let id = self.id(record_type, last, owner);
            match signers_of(&self.types[record_type], owner, before, content) {
                Ok(needed) => {
                    is_alone &= needed.iter().all(|signer| *signer == author);
                    faults.extend((!needed.is_subset(&signers)).then_some("policy-not-met"));
                }
                Err(fault) => faults.extend([fault]),
            }
            let history = self.history(&id, height);
            faults.extend(conflict(history, edit, owner));
            let links = history.last().map(|current| current.links.clone()).unwrap_or_default();
            let owner = owner.to_owned();
            let cancelled = content.is_none();
            made.insert(
                id,
                Revision { owner, content: last.clone(), cancelled, links, origin: Value::Null },
            );
        }
        // References see all edits of their transaction.
        let all = made.clone();
        let current = |id: &Id| all.get(id).or(self.history(id, height).last());
        let is_known =
            |id: &Id| all.contains_key(id) || (is_alone && id.2.as_deref() == Some(author));
        let is_contested = |id: &Id| {
            let target = &current(id).expect("it was found").origin;
            let is_rival = |other: Id| match self.history(&other, height) {
                [] => false,
                [only] if !all.contains_key(&other) => {
                    only.origin["height"].as_u64() <= target["height"].as_u64()
                }
                _ => true,
            };
            let others = self
                .organisations
                .iter()
                .map(|owner| (id.0.clone(), id.1.clone(), Some(owner.clone())));
            let time = |of: &Value| of["created"].as_u64().expect("a time");
            time(target) + RECENT_MILLIS >= time(transaction)
                && others.filter(|other| other != id).any(is_rival)
        };
        for ((record_type, ..), revision) in
            made.iter_mut().filter(|(_, revision)| !revision.cancelled)
        {
            let kept = std::mem::take(&mut revision.links);
            for (field, target) in
                self.types[record_type]["references"].as_object().into_iter().flatten()
            {
                for name in items(&revision.content[field]).iter().map(text) {
                    let is_certain =
                        |id: &Id| name.contains('@') || is_known(id) || !is_contested(id);
                    let found = || {
                        self.resolve(text(target), name, &revision.owner, current)
                            .filter(is_certain)
                    };
                    match kept.get(name).cloned().or_else(found) {
                        Some(id) => drop(revision.links.insert(name.to_owned(), id)),
                        None => faults.extend(["bad-reference"]),
                    }
                }
            }
        }
        (faults, made)
    }

    /// The record that a name in a record of `own` means, if there is one that is not cancelled.
    fn resolve<'a>(
        &self,
        of: &str,
        name: &str,
        own: &str,
        current: impl Fn(&Id) -> Option<&'a Revision>,
    ) -> Option<Id> {
        let id = |key: &str, owner: &str| (of.to_owned(), key.to_owned(), Some(owner.to_owned()));
        let mut candidates: Vec<Id> = match name.split_once('@') {
            Some((key, owner)) => vec![id(key, owner)],
            None if current(&id(name, own)).is_some() => vec![id(name, own)],
            None => self.organisations.iter().map(|owner| id(name, owner)).collect(),
        };
        candidates.retain(|id| current(id).is_some_and(|revision| !revision.cancelled));
        candidates.pop().filter(|_| candidates.is_empty())
    }

    /// The revisions of a record after a block, as the API shows them.
    pub fn shown(&self, id: &Id, height: u64) -> Vec<Value> {
        let link = |(record_type, key, owner): &Id| match owner {
            Some(owner) => json!({"type": record_type, "key": key, "owner": owner}),
            None => json!({"type": record_type, "key": key}),
        };
        let show =
            |(Revision { owner, content, cancelled, links, origin }, number): (&Revision, u64)| {
                let links: Vec<Value> =
                    links.values().collect::<BTreeSet<_>>().into_iter().map(link).collect();
                let mut shown = json!({
                    "type": id.0, "key": id.1, "name": name(id), "owner": owner, "revision": number,
                    "cancelled": cancelled, "content": content, "links": links,
                });
                origin
                    .as_object()
                    .into_iter()
                    .flatten()
                    .for_each(|(field, value)| shown[field] = value.clone());
                shown
            };
        self.history(id, height).iter().zip(1..).map(show).collect()
    }
}

pub fn name((_, key, owner): &Id) -> String {
    owner.as_ref().map_or_else(|| key.clone(), |owner| format!("{key}@{owner}"))
}

/// Why an edit does not fit the revisions that its record has.
fn conflict(history: &[Revision], edit: &Value, owner: &str) -> Option<&'static str> {
    let Some(current) = history.last() else { return edit.get("before").map(|_| "not-there") };
    let is_current = edit["replaces"] == history.len()
        && edit["before"] == current.content
        && owner == current.owner;
    match edit.get("before") {
        _ if current.cancelled => Some("record-cancelled"),
        None => Some("record-exists"),
        Some(_) => (!is_current).then_some("stale-revision"),
    }
}

/// The organisations that must sign an edit besides its author, or why its type allows it to
/// nobody.
fn signers_of<'a>(
    rules: &Value,
    owner: &'a str,
    before: Option<&'a Value>,
    content: Option<&'a Value>,
) -> Result<BTreeSet<&'a str>, &'static str> {
    let named = |policy: &Value| -> BTreeSet<&str> {
        let party = |content: &'a Value| {
            text(content.pointer(text(&policy["organisation_in"])).expect("a party"))
        };
        before.into_iter().chain(content).map(party).collect()
    };
    let to_amend = rules.get("amend").map_or_else(|| [owner].into(), named);
    let states = &rules["states"];
    let state = rules["states"]["field"].as_str();
    let (before, content) = match (before, content) {
        (None, Some(new))
            if state.is_some_and(|state| !items(&states["first"]).contains(&new[state])) =>
        {
            return Err("bad-step");
        }
        (None, _) => return Ok(BTreeSet::new()),
        (Some(_), None) => return Ok(to_amend),
        (Some(before), Some(content)) => (before, content),
    };
    let fields =
        [before, content].into_iter().flat_map(|of| of.as_object().expect("a record").keys());
    let changed: BTreeSet<&str> =
        fields.map(String::as_str).filter(|field| before[field] != content[field]).collect();
    if changed.is_empty() {
        return Err("no-change");
    }
    if items(&rules["fixed"]).iter().any(|field| changed.contains(text(field))) {
        return Err("fixed-field");
    }
    let Some(state) = state.filter(|state| changed.contains(state)) else { return Ok(to_amend) };
    let is_it = |step: &&Value| step["from"] == before[state] && step["to"] == content[state];
    Ok(match items(&states["steps"]).iter().find(is_it).ok_or("bad-step")?.get("policy") {
        None => to_amend,
        Some(policy) if changed.len() == 1 => named(policy),
        Some(policy) => &named(policy) | &to_amend,
    })
}
