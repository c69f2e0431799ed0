//! Exports a network's definitions as a folder. They are written as the ledger serialises them, so
//! no option can be left out.

use std::collections::BTreeSet;

use minidlt_config::computed;
use minidlt_protocol::{
    governance::{SetBook, SetRecordType},
    limits::MAX_VALIDATORS,
    registry::{Control, MemberStatus, Move, Registry, default_policy, policies},
    types::Name,
};
use serde::Serialize;
use serde_json::json;
use yaml_serde::{Mapping, Result, Value, to_value};

use crate::{
    folder::{Files, NETWORK_FILE},
    plan::as_written,
    yaml,
};

const ORDER: &str = "x-order";
const MEMBERS_COMMENT: &str = "# The members are for `minidlt app test` and `minidlt demo --app`. \
                               A running network keeps its own.\n";

/// Returns the folder's files: the network file, one file for each book, and one for each record
/// type that is not revoked.
pub fn files(network: &Name, registry: &Registry) -> Result<Files> {
    let mut files = Files::default();
    let mut manifest = members(network, registry)?;
    let mut add = |list: &str, folder: &str, name: &Name, document: &Mapping| {
        let mut path = format!("{folder}/{name}.yaml");
        // Some file systems ignore case.
        while files.0.keys().any(|taken| taken.as_os_str().eq_ignore_ascii_case(&path)) {
            path.insert(folder.len() + 1, '_');
        }
        files.0.insert(path.clone().into(), yaml::write(document));
        manifest.entry(list.into()).or_insert(Value::Null)[name.as_str()] = path.into();
    };

    for (name, book) in &registry.books {
        add("books", "books", name, &options(SetBook::new(name.clone(), None, book.clone()))?);
    }
    let types = registry.record_types.keys().filter_map(|name| as_written(name, registry));
    for set in types.filter(|set| set.standing != Some(MemberStatus::Revoked)) {
        add("record_types", "types", &set.name, &type_file(&set)?);
    }

    for (name, entry) in &registry.policies {
        let is_default = policies::ALL.contains(&name.as_str()) && entry.policy == default_policy();
        if !is_default && policies::IN_USE.contains(&name.as_str()) {
            manifest.entry("policies".into()).or_insert(Value::Null)[name.as_str()] =
                to_value(&entry.policy)?;
        }
    }

    files.0.insert(NETWORK_FILE.into(), format!("{MEMBERS_COMMENT}{}", yaml::write(&manifest)));
    Ok(files)
}

/// Describes the members for the network file. Each gets one local node, so that the folder can be
/// tested. No address or key is copied.
fn members(network: &Name, registry: &Registry) -> Result<Mapping> {
    let organisations: Vec<_> = registry.active_organisations().collect();
    let node = |(position, name)| match position {
        ..MAX_VALIDATORS => json!({"organisation": name}),
        _ => json!({"organisation": name, "roles": ["peer"]}),
    };
    let nodes: Vec<_> = organisations.iter().enumerate().map(node).collect();

    let mut taken = BTreeSet::new();
    let mut users = Vec::new();
    for user in registry.users.values().filter(|user| user.standing.is_active()) {
        let numbered = (2..).map(|number| format!("{:.48}-{number}", user.name.as_str()));
        let name = [user.name.to_string()]
            .into_iter()
            .chain(numbered)
            .find(|name| taken.insert(name.clone()));
        users.push(json!({"name": name, "organisation": user.organisation, "roles": user.roles}));
    }

    Ok(Mapping::from_iter([
        ("network".into(), to_value(network)?),
        ("organisations".into(), to_value(organisations)?),
        ("nodes".into(), to_value(nodes)?),
        ("users".into(), to_value(users)?),
    ]))
}

/// Returns the fields of a change that belong in its file. The fields of `keyed` move to the top
/// level.
fn options(change: impl Serialize) -> Result<Mapping> {
    let mut options = Mapping::new();
    for (key, value) in yaml_serde::from_value::<Mapping>(to_value(change)?)? {
        match (key.as_str(), value) {
            (Some("name" | "revision" | "standing"), _) => {}
            (Some("keyed"), Value::Mapping(rules)) => options.extend(rules),
            (_, value) => options.extend([(key, value)]),
        }
    }
    Ok(options)
}

/// Converts a record type into the form of a type file.
fn type_file(set: &SetRecordType) -> Result<Mapping> {
    let mut set = set.clone();
    let formulas = computed::extract(&mut set.checks, &set.schema, &set.keyed);
    let mut file = options(&set)?;
    if !formulas.is_empty() {
        file.insert("computed".into(), to_value(formulas)?);
    }

    let mut schema = to_value(set.schema.to_json().unwrap_or_default())?;
    restore_order(&mut schema);
    file.insert("schema".into(), schema);

    // Loading puts limits and freezes after the other moves. If they are in any other order, they
    // must stay in the list `moves`.
    let moves = set
        .keyed
        .as_ref()
        .map(|rules| &rules.moves)
        .filter(|moves| moves.is_sorted_by_key(Move::control));
    let Some(moves) = moves else { return Ok(file) };

    file.shift_remove("moves");
    for (list, control) in
        [("moves", None), ("limits", Some(Control::Limit)), ("freezes", Some(Control::Freeze))]
    {
        let own = moves.iter().filter(|stated| stated.control() == control);
        let items = own.map(written_move).collect::<Result<Vec<_>>>()?;
        if !items.is_empty() {
            file.insert(list.into(), items.into());
        }
    }
    Ok(file)
}

fn written_move(stated: &Move) -> Result<Mapping> {
    let rename = |(key, value): (Value, Value)| match (key.as_str(), stated.control()) {
        (Some("control"), _) | (Some("amount"), Some(Control::Freeze)) => None,
        (Some("to"), Some(_)) => Some(("account".into(), value)),
        _ => Some((key, value)),
    };
    Ok(options(stated)?.into_iter().filter_map(rename).collect())
}

/// Puts a schema's fields in the order that `x-order` notes, and drops the note. Loading notes the
/// order again, so that an author who adds a field need not edit `x-order`, too.
fn restore_order(schema: &mut Value) {
    let fields = schema
        .get_mut("properties")
        .and_then(Value::as_mapping_mut)
        .into_iter()
        .flat_map(Mapping::values_mut);
    fields.filter_map(|field| field.get_mut("items")).for_each(order_fields);
    order_fields(schema);
}

fn order_fields(object: &mut Value) {
    let Some(keywords) = object.as_mapping_mut() else { return };
    let (Some(Value::Sequence(order)), Some(Value::Mapping(fields))) =
        (keywords.get(ORDER), keywords.get("properties"))
    else {
        return;
    };

    let ordered = Mapping::from_iter(
        order.iter().filter_map(|name| Some((name.clone(), fields.get(name)?.clone()))),
    );
    let mut required = keywords.get("required").and_then(Value::as_sequence).into_iter().flatten();
    let has_other_fields = ["$ref", "allOf"].iter().any(|keyword| keywords.contains_key(keyword))
        || required.any(|name| !order.contains(name));
    if ordered.len() == order.len()
        && ordered.len() == fields.len()
        && order.iter().ne(fields.keys())
        && !has_other_fields
    {
        keywords.insert("properties".into(), ordered.into());
        keywords.shift_remove(ORDER);
    }
}
