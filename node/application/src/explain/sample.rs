//! A made-up record of a type, in which each field that names a party names another one.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    books::{Moves, Transfer},
    keyed::RecordId,
    registry::{Condition, Entry, KeyRules, Move, Organisation, Policy, RecordType, Registry},
    transaction::Content,
    types::{Identity, Name},
};
use serde_json::{Value, json};

const OWNER: &str = "the record's creator";

pub struct Sample {
    pub condition: String,
    /// The type's, with only the moves of this case.
    pub rules: KeyRules,
    /// It has that type, and the made-up parties.
    pub registry: Registry,
    pub id: RecordId,
    /// A user of the record's owner. It has no roles, so it consents to nothing unasked.
    pub author: Identity,
    /// By pointer, or as [`OWNER`].
    parties: BTreeMap<String, Name>,
    is_negative: bool,
}

impl Sample {
    /// One for each condition of a move, and for each sign of its amount.
    pub fn all(name: &Name, registry: &Registry) -> Vec<Self> {
        let moves = registry.record_types[name].moves();
        let conditions = BTreeSet::from_iter(moves.iter().filter_map(|stated| stated.when().map(Condition::as_str)));
        let mut samples = Vec::new();
        for when in conditions.iter().copied().map(Some).chain([None]) {
            let applying = moves.iter().filter(|stated| stated.when().is_none_or(|own| Some(own.as_str()) == when));
            let moves = Vec::from_iter(applying.map(|stated| Move { when: None, ..stated.clone() }));
            let condition = when.or((!conditions.is_empty()).then_some("no condition of a move holds"));
            let signs = [false].into_iter().chain(moves.iter().any(Move::is_signed).then_some(true));
            for is_negative in signs {
                let parts = condition.into_iter().chain(is_negative.then_some("the amount is negative"));
                let condition = Vec::from_iter(parts).join(", and ");
                samples.extend(Self::new(name, moves.clone(), registry).map(|sample| Self {
                    condition,
                    is_negative,
                    ..sample
                }));
            }
        }
        samples
    }

    fn new(name: &Name, moves: Vec<Move>, registry: &Registry) -> Option<Self> {
        let original = &registry.record_types[name];
        let rules = KeyRules { moves, ..original.keyed.clone()? };
        let accounts = Vec::from_iter(rules.moves.iter().flat_map(|stated| stated.from.iter().chain(&stated.to)));
        let pointers = accounts.iter().map(|account| account.as_str()).filter(|account| account.starts_with('/'));
        let labels = BTreeSet::from_iter(pointers.chain(original.policies().flat_map(Policy::pointers)).chain([OWNER]));
        let names = (1..).filter_map(|number| format!("party-{number}").parse::<Name>().ok());
        let unused = names.filter(|name| !registry.organisations.contains_key(name));
        let parties = BTreeMap::from_iter(labels.into_iter().map(String::from).zip(unused));

        let mut registry = registry.clone();
        registry.put(Entry::RecordType(name.clone(), RecordType { keyed: Some(rules.clone()), ..original.clone() }));
        for party in parties.values() {
            registry.put(Entry::Organisation(Organisation::new(party.clone(), String::new())));
        }
        // Whoever can sign a new record alone usually creates it. Only a party creates one that is to be matched.
        let matching =
            accounts.iter().find_map(|account| parties.get(*account)).filter(|_| rules.match_steps().next().is_some());
        let signer = original.policy.as_ref().filter(|policy| policy.role().is_some());
        let signer = signer.and_then(|leaf| leaf.organisation().or_else(|| parties.get(leaf.pointers().next()?)));
        let owner = signer.or(matching).unwrap_or(&parties[OWNER]).clone();
        Some(Self {
            condition: String::new(),
            id: RecordId::new(name, &rules, "sample".into(), &owner),
            author: Identity::new(parties[OWNER].clone(), owner),
            rules,
            registry,
            parties,
            is_negative: false,
        })
    }

    /// The field that names a made-up party, or the name of a real one.
    pub fn label(&self, organisation: &Name) -> String {
        let found = self.parties.iter().find(|(_, party)| *party == organisation);
        found.map_or_else(|| organisation.to_string(), |(label, _)| label.clone())
    }

    /// Who is taken to create the record, unless anybody is.
    pub fn creator(&self) -> Option<String> {
        Some(self.label(&self.author.organisation)).filter(|label| label != OWNER)
    }

    pub fn authorities(&self) -> BTreeSet<&Name> {
        let books = self.rules.moves.iter().filter_map(|stated| self.registry.books.get(&stated.book));
        books.filter_map(|book| book.authority()).flat_map(Policy::organisations).collect()
    }

    pub fn is_fixed(&self, field: &str) -> bool {
        self.rules.key.iter().chain(&self.rules.fixed).any(|fixed| fixed == field)
    }

    pub fn has_open_amount(&self) -> bool {
        self.content(None, &|field| !self.is_fixed(field)) != self.content(None, &|_| false)
    }

    /// The amounts are higher in the top-level fields that `is_raised` names.
    pub fn content(&self, state: Option<&str>, is_raised: &dyn Fn(&str) -> bool) -> Value {
        let mut content = json!({});
        for (pointer, party) in &self.parties {
            set(&mut content, &steps(pointer), json!(party));
        }
        for stated in &self.rules.moves {
            let list = steps(stated.each.as_deref().unwrap_or_default());
            let item = Vec::from_iter(list.iter().cloned().chain(stated.each.as_ref().map(|_| "0".into())));
            let mut fill = |pointer: &str, value: Value| {
                if pointer.starts_with('/') {
                    set(&mut content, &[item.clone(), steps(pointer)].concat(), value);
                }
            };
            let is_higher = list.iter().chain(&steps(&stated.amount)).next().is_some_and(|field| is_raised(field));
            let amount = if is_higher { 2 } else { 1 };
            fill(&stated.amount, json!(if self.is_negative && stated.is_signed() { -amount } else { amount }));
            fill(stated.date().unwrap_or_default(), json!("2000-01-01"));
            if let Some(asset) = stated.asset.as_ref().filter(|asset| !self.parties.contains_key(*asset)) {
                // A reference may be a field of the item, or of the record.
                let name = json!(steps(asset).join("."));
                fill(asset, name.clone());
                set(&mut content, &steps(asset), name);
            }
            if !item.is_empty() {
                set(&mut content, &[item, vec!["any field".into()]].concat(), json!(true));
            }
        }
        if let Some(states) = &self.rules.states {
            content[&states.field] = json!(state);
        }
        content
    }

    /// The moves of the type from which a transfer comes.
    pub fn sources(&self, transfer: &Transfer) -> Vec<&Move> {
        let content = Content::from_json(&self.content(None, &|_| false));
        let has_route = |own: &Transfer| {
            own.book == transfer.book
                && own.asset == transfer.asset
                && own.from == transfer.from
                && own.to == transfer.to
        };
        let is_source = |stated: &&Move| {
            let only = KeyRules { moves: vec![Move::clone(stated)], ..KeyRules::default() };
            Moves::of(&only, &self.id, &content).is_ok_and(|moves| moves.transfers.iter().any(has_route))
        };
        self.rules.moves.iter().filter(is_source).collect()
    }
}

/// Empty for a constant.
fn steps(pointer: &str) -> Vec<String> {
    let steps = pointer.strip_prefix('/').into_iter().flat_map(|steps| steps.split('/'));
    steps.map(|step| step.replace("~1", "/").replace("~0", "~")).collect()
}

fn set(place: &mut Value, path: &[String], value: Value) {
    let Some((step, rest)) = path.split_first() else { return };
    if place.is_null() {
        *place = if step == "0" { json!([null]) } else { json!({}) };
    }
    let inner = match (place, step.parse::<u8>().map(usize::from)) {
        (Value::Object(fields), _) => fields.entry(step).or_insert(Value::Null),
        (Value::Array(items), Ok(position)) => {
            items.resize(items.len().max(position + 1), Value::Null);
            &mut items[position]
        }
        _ => return,
    };
    if rest.is_empty() { *inner = value } else { set(inner, rest, value) }
}
