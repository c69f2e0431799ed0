//! A made-up record of a type, in which each party field names a different made-up organisation.
//!
//! A *move* is the type's rule for a transfer in a book. A *pointer* is a JSON Pointer to a field,
//! such as `/seller`.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_protocol::{
    books::{Moves, Transfer},
    keyed::RecordId,
    registry::{
        Condition, Entry, KeyRules, Move, Organisation, Policy, RecordType, Registry,
        organisation_of,
    },
    transaction::Content,
    types::{Identity, Name},
};
use serde_json::{Value, json};

const DAY: &str = "2000-01-01";
const NEWCOMER: &str = "the new party";
pub const OWNER: &str = "the record's creator";

#[derive(Clone)]
pub struct Sample {
    pub condition: String,
    /// The fields that decide which of the type's moves apply.
    pub condition_fields: BTreeSet<String>,
    /// The type's rules, with only the moves that apply to this sample.
    pub rules: KeyRules,
    /// A copy of the registry in which the type has these rules, and the made-up parties are
    /// members.
    pub registry: Registry,
    pub id: RecordId,
    /// A user of the record's owner. It has no roles, so it consents to nothing unasked.
    pub author: Identity,
    /// The made-up parties, by label: a pointer, [`OWNER`] or [`NEWCOMER`].
    parties: BTreeMap<String, Name>,
    /// The pointer to a party field that the content leaves out.
    omitted: Option<String>,
    is_negative: bool,
}

impl Sample {
    /// Returns a sample for each condition of the type's moves, and one in which no condition
    /// holds. Each also has a negative variant if an amount is signed.
    pub fn all(name: &Name, registry: &Registry) -> Vec<Self> {
        let moves = registry.record_types[name].moves();
        let conditions: BTreeSet<_> =
            moves.iter().filter_map(|stated| stated.when.as_ref().map(Condition::as_str)).collect();

        let of_records = moves.iter().filter(|stated| stated.each.is_none());
        let condition_fields: BTreeSet<_> = of_records
            .filter_map(|it| it.when.as_ref())
            .flat_map(Condition::fields)
            .map(String::from)
            .collect();

        let has_opposite = |condition: &&str| conditions.contains(format!("!{condition}").as_str());
        let one_always_holds = conditions.iter().any(has_opposite);
        let without_condition = (!one_always_holds).then_some(None);

        let mut samples = Vec::new();
        for when in conditions.iter().copied().map(Some).chain(without_condition) {
            let applying = moves
                .iter()
                .filter(|stated| stated.when.as_ref().is_none_or(|own| Some(own.as_str()) == when));
            let moves: Vec<_> =
                applying.map(|stated| Move { when: None, ..stated.clone() }).collect();
            let condition =
                when.or((!conditions.is_empty()).then_some("no condition of a move holds"));

            let signs = [false].into_iter().chain(moves.iter().any(|it| it.signed).then_some(true));
            for is_negative in signs {
                let parts =
                    condition.into_iter().chain(is_negative.then_some("the amount is negative"));
                let condition = parts.into_iter().collect::<Vec<_>>().join(", and ");
                samples.extend(Self::new(name, moves.clone(), registry).map(|sample| Self {
                    condition,
                    condition_fields: condition_fields.clone(),
                    is_negative,
                    ..sample
                }));
            }
        }
        samples
    }

    /// Makes a sample with these moves. Returns `None` if the type has no key.
    fn new(name: &Name, moves: Vec<Move>, registry: &Registry) -> Option<Self> {
        let original = &registry.record_types[name];
        let rules = KeyRules { moves, ..original.keyed.clone()? };

        let accounts: Vec<_> =
            rules.moves.iter().flat_map(|stated| stated.from.iter().chain(&stated.to)).collect();
        let pointers = accounts
            .iter()
            .map(|account| account.as_str())
            .filter(|account| account.starts_with('/'));
        let labels: BTreeSet<_> = pointers
            .chain(original.policies().flat_map(Policy::pointers))
            .chain([OWNER, NEWCOMER])
            .collect();
        let names = (1..).filter_map(|number| format!("party-{number}").parse::<Name>().ok());
        let unused = names.filter(|name| !registry.organisations.contains_key(name));
        let parties: BTreeMap<_, _> = labels.into_iter().map(String::from).zip(unused).collect();

        let mut registry = registry.clone();
        registry.put(Entry::RecordType(
            name.clone(),
            RecordType { keyed: Some(rules.clone()), ..original.clone() },
        ));
        for party in parties.values() {
            registry.put(Entry::Organisation(Organisation::new(party.clone(), String::new())));
        }

        let owner = parties[OWNER].clone();
        Some(Self {
            condition: String::new(),
            condition_fields: BTreeSet::new(),
            id: RecordId::new(name, &rules, "sample".into(), &owner),
            author: Identity::new(parties[OWNER].clone(), owner),
            rules,
            registry,
            parties,
            omitted: None,
            is_negative: false,
        })
    }

    /// Returns this sample once for each creator: an outsider first, and then each party that the
    /// type or one of its books names.
    pub fn with_each_creator(&self) -> impl Iterator<Item = Self> {
        let moves = &self.rules.moves;
        let accounts = moves.iter().flat_map(|stated| stated.from.iter().chain(&stated.to));
        let books = moves.iter().filter_map(|stated| self.registry.books.get(&stated.book));
        let policies = self
            .record_type()
            .policies()
            .chain(books.flat_map(|book| book.issue.iter().chain(book.authority.as_ref())));
        let mut named: BTreeSet<_> = policies.flat_map(Policy::organisations).cloned().collect();
        named.extend(accounts.filter_map(|account| organisation_of(account)));
        named.extend(
            self.parties
                .iter()
                .filter(|(label, _)| label.starts_with('/'))
                .map(|(_, party)| party.clone()),
        );

        [self.parties[OWNER].clone()].into_iter().chain(named).map(|owner| Self {
            id: RecordId::new(&self.id.record_type, &self.rules, self.id.key.clone(), &owner),
            author: Identity::new(self.author.name.clone(), owner),
            ..self.clone()
        })
    }

    fn record_type(&self) -> &RecordType {
        &self.registry.record_types[&self.id.record_type]
    }

    /// The pointers to parties whose fields the schema does not require.
    pub fn optional_parties(&self) -> Vec<String> {
        let schema = self.record_type().schema.content().to_json().unwrap_or_default();
        let is_required = |field: &String| {
            schema["required"].as_array().is_some_and(|required| required.contains(&json!(field)))
        };
        let is_optional =
            |pointer: &&String| steps(pointer).first().is_some_and(|field| !is_required(field));
        self.parties.keys().filter(is_optional).cloned().collect()
    }

    pub fn without(&self, pointer: &str) -> Self {
        Self { omitted: Some(pointer.into()), ..self.clone() }
    }

    /// Returns a content with other parties, amounts, assets and dates in these top-level fields.
    pub fn with_other_values(&self, state: Option<&str>, fields: &[String]) -> Value {
        let mut content = self.content(state, &|field| fields.iter().any(|own| own == field));
        for field in fields
            .iter()
            .filter(|field| self.rules.states.iter().all(|states| states.field != **field))
        {
            content.get_mut(field).into_iter().for_each(|value| self.replace_texts(value));
        }
        content
    }

    fn replace_texts(&self, value: &mut Value) {
        match value {
            Value::Object(fields) => {
                fields.values_mut().for_each(|inner| self.replace_texts(inner))
            }
            Value::Array(items) => items.iter_mut().for_each(|inner| self.replace_texts(inner)),
            Value::String(text) if text == DAY => *text = "2000-01-02".into(),
            Value::String(text) => *text = self.parties[NEWCOMER].to_string(),
            _ => {}
        }
    }

    /// The field that names a made-up party, or the name of a real one.
    pub fn label(&self, organisation: &Name) -> String {
        let found = self.parties.iter().find(|(_, party)| *party == organisation);
        found.map_or_else(|| organisation.to_string(), |(label, _)| label.clone())
    }

    /// Returns the label of the record's creator, or `None` if the creator stands for anybody.
    pub fn creator(&self) -> Option<String> {
        Some(self.label(&self.author.organisation)).filter(|label| label != OWNER)
    }

    pub fn authorities(&self) -> BTreeSet<&Name> {
        let books =
            self.rules.moves.iter().filter_map(|stated| self.registry.books.get(&stated.book));
        books.filter_map(|book| book.authority.as_ref()).flat_map(Policy::organisations).collect()
    }

    pub fn is_fixed(&self, field: &str) -> bool {
        self.rules.key.iter().chain(&self.rules.fixed).any(|fixed| fixed == field)
    }

    pub fn has_open_amount(&self) -> bool {
        self.content(None, &|field| !self.is_fixed(field)) != self.content(None, &|_| false)
    }

    /// Builds the record's content in a state. An amount is 2 instead of 1 if `is_raised` is true
    /// for its top-level field.
    pub fn content(&self, state: Option<&str>, is_raised: &dyn Fn(&str) -> bool) -> Value {
        let mut content = json!({});
        for (pointer, party) in
            self.parties.iter().filter(|(pointer, _)| self.omitted.as_ref() != Some(pointer))
        {
            set(&mut content, &steps(pointer), json!(party));
        }

        for stated in &self.rules.moves {
            let list = steps(stated.each.as_deref().unwrap_or_default());
            let item: Vec<_> =
                list.iter().cloned().chain(stated.each.as_ref().map(|_| "0".into())).collect();
            let mut fill = |pointer: &str, value: Value| {
                if pointer.starts_with('/') {
                    set(&mut content, &[item.clone(), steps(pointer)].concat(), value);
                }
            };

            let is_higher = list
                .iter()
                .chain(&steps(&stated.amount))
                .next()
                .is_some_and(|field| is_raised(field));
            let amount = if is_higher { 2 } else { 1 };
            fill(
                &stated.amount,
                json!(if self.is_negative && stated.signed { -amount } else { amount }),
            );

            fill(stated.date.as_deref().unwrap_or_default(), json!(DAY));
            if let Some(asset) =
                stated.asset.as_ref().filter(|asset| !self.parties.contains_key(*asset))
            {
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
        let is_same = |own: Option<&String>, other: Option<&String>| {
            own == other
                || (own.is_some()
                    && other.is_some_and(|other| other == self.parties[NEWCOMER].as_str()))
        };
        let has_route = |own: &Transfer| {
            own.book == transfer.book
                && is_same(Some(&own.asset), Some(&transfer.asset))
                && is_same(own.from.as_ref(), transfer.from.as_ref())
                && is_same(own.to.as_ref(), transfer.to.as_ref())
        };

        let is_source = |stated: &&Move| {
            let only = KeyRules { moves: vec![Move::clone(stated)], ..KeyRules::default() };
            Moves::of(&only, &self.id, &content)
                .is_ok_and(|moves| moves.transfers.iter().any(has_route))
        };
        self.rules.moves.iter().filter(is_source).collect()
    }
}

/// Splits a pointer into its unescaped steps. A constant has none.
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
