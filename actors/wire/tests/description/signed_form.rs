//! How the signed CBOR of an operation differs from its JSON. The clients' tables are generated
//! from this.
//!
//! It is found by trial: each member of each sample is compared in both forms, and the decoder is
//! given it empty. A table names a member as `NAME`, or as `PARENT.NAME` if members with that name
//! differ.

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{codec, transaction::Operation};
use serde_cbor::{Value as Cbor, value::to_value};
use serde_json::{Map, Value, json};

use super::samples::{MAP_KEY, hex};

/// Nodes take these empty, too. Released clients leave them out, and keep their bytes.
const RELEASED_OMISSIONS: [&str; 7] = [
    "accept_record_type.readers",
    "edits.before",
    "edits.content",
    "private.readers",
    "revise.before",
    "revise.content",
    "revoke_certificates.serials",
];
/// A null stays, and is refused: without the account, the move would issue or consume.
const ACCOUNTS: [&str; 2] = ["moves.from", "moves.to"];

pub fn tables(operations: &[Operation]) -> Value {
    let mut members = Vec::new();
    for operation in operations {
        Member { operation, pointer: String::new(), parent: String::new(), name: String::new() }
            .collect(&mut members);
    }
    let names = |test: &dyn Fn(&Member) -> Option<bool>| {
        table(&members, test).into_iter().map(|(name, _)| name).collect::<Vec<_>>()
    };
    json!({
        "encodings": table(&members, &|member| Some(member.encoding())),
        "nullable": names(&|member| Some(member.is_nullable())),
        "omitted_if_null": names(&|member| member.is_omitted(Cbor::Null)),
        "omitted_if_empty": names(&|member| member.is_omitted(Cbor::Array(Vec::new())).filter(|_| member.shown().is_array())),
        "omitted_if_false": names(&|member| member.is_omitted(Cbor::Bool(false)).filter(|_| member.shown().is_boolean())),
    })
}

/// The members whose answer is not the default. `None` stands for any answer.
fn table<T: Clone + Default + PartialEq + Into<Value>>(
    members: &[Member],
    ask: &dyn Fn(&Member) -> Option<T>,
) -> Map<String, Value> {
    let mut by_name = BTreeMap::<&str, BTreeMap<String, T>>::new();
    for member in members {
        let Some(answer) = ask(member) else { continue };
        let earlier =
            by_name.entry(&member.name).or_default().insert(member.place(), answer.clone());
        assert!(
            earlier.is_none_or(|earlier| earlier == answer),
            "{} has two forms; rename one",
            member.place()
        );
    }
    let mut table = Map::new();
    for (name, places) in by_name {
        for (place, answer) in places.iter().filter(|(_, answer)| **answer != T::default()) {
            let key = if places.values().all(|other| other == answer) { name } else { place };
            table.insert(key.into(), answer.clone().into());
        }
    }
    table
}

struct Member<'a> {
    operation: &'a Operation,
    pointer: String,
    parent: String,
    name: String,
}

impl Member<'_> {
    /// Adds the members within it.
    fn collect(&self, members: &mut Vec<Self>) {
        let (pointer, item) = self.item();
        for name in item.as_object().into_iter().flat_map(Map::keys) {
            let pointer = format!("{pointer}/{name}");
            let member = Self {
                operation: self.operation,
                pointer,
                parent: self.name.clone(),
                name: name.clone(),
            };
            if member.encoding().is_empty() {
                member.collect(members);
            }
            members.push(member);
        }
    }

    fn place(&self) -> String {
        format!("{}.{}", self.parent, self.name)
    }

    fn shown(&self) -> Value {
        json!(self.operation).pointer(&self.pointer).unwrap().clone()
    }

    /// Its value with the pointer to that, or for a list the first item.
    fn item(&self) -> (String, Value) {
        match self.shown() {
            Value::Array(items) => (format!("{}/0", self.pointer), items[0].clone()),
            value => (self.pointer.clone(), value),
        }
    }

    /// Empty if both forms are alike. That of a list ends with `[]`.
    fn encoding(&self) -> String {
        let (pointer, item) = self.item();
        let mut signed = self.signed_operation();
        let encoding = match (&item, &*find(&mut signed, &pointer)) {
            (Value::String(text), Cbor::Bytes(bytes)) if *text == hex(bytes) => "hex",
            (Value::String(text), Cbor::Bytes(bytes)) if *text == STANDARD.encode(bytes) => {
                "base64"
            }
            (Value::Object(_), Cbor::Bytes(_)) => "content",
            (Value::String(_), Cbor::Text(_)) if self.read(json!(1)) == Some(json!("1")) => {
                "decimal"
            }
            (Value::Object(members), _) if members.contains_key(MAP_KEY) => "map",
            // The `admin` of another request is only a name.
            (Value::Object(members), _)
                if members.keys().eq(["name", "organisation"]) && self.name != "admin" =>
            {
                "identity"
            }
            (_, signed) => {
                assert!(
                    item.is_object() || to_value(&item).unwrap() == *signed,
                    "clients cannot encode {pointer}"
                );
                return String::new();
            }
        };
        if self.shown().is_array() { format!("{encoding}[]") } else { encoding.into() }
    }

    /// What becomes of this value if it is read from JSON, and shown again.
    fn read(&self, value: Value) -> Option<Value> {
        let mut shown = json!(self.operation);
        *shown.pointer_mut(&self.pointer).unwrap() = value;
        json!(serde_json::from_value::<Operation>(shown).ok()?).pointer(&self.pointer).cloned()
    }

    /// Whether nodes themselves sign it as null.
    fn is_nullable(&self) -> bool {
        self.read(Value::Null) == Some(Value::Null) && self.encoding() != "content"
    }

    /// Whether clients leave it out if it has this value. `None` if nodes refuse it either way.
    fn is_omitted(&self, value: Cbor) -> Option<bool> {
        let place = self.place();
        if RELEASED_OMISSIONS.contains(&place.as_str()) {
            return Some(true);
        }
        if ACCOUNTS.contains(&place.as_str())
            || self.encoding() == "content"
            || self.is_valid_as(Some(value))
        {
            return Some(false);
        }
        self.is_valid_as(None).then_some(true)
    }

    /// Whether nodes decode the operation with this value for it, or without it.
    fn is_valid_as(&self, value: Option<Cbor>) -> bool {
        let mut signed = self.signed_operation();
        let (parent, _) = self.pointer.rsplit_once('/').unwrap();
        let Cbor::Map(members) = find(&mut signed, parent) else {
            panic!("{parent} is not signed as a map")
        };
        let key = Cbor::Text(self.name.clone());
        members.remove(&key);
        members.extend(value.map(|value| (key, value)));
        codec::decode::<Operation>(&codec::encode(&signed), usize::MAX).is_ok()
    }

    fn signed_operation(&self) -> Cbor {
        serde_cbor::from_slice(&codec::encode(self.operation)).unwrap()
    }
}

fn find<'a>(signed: &'a mut Cbor, pointer: &str) -> &'a mut Cbor {
    pointer.split('/').skip(1).fold(signed, |value, step| {
        let inner = match value {
            Cbor::Array(items) => items.first_mut(),
            Cbor::Map(members) => members.get_mut(&Cbor::Text(step.into())),
            _ => None,
        };
        inner.unwrap_or_else(|| panic!("{pointer} is shown, but not signed"))
    })
}
