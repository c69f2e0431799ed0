//! Exports a network's definitions as a folder. They are written as the ledger serialises them, so
//! no option can be left out.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use minidlt_config::{TypeFile, computed};
use minidlt_protocol::{
    governance::{SetBook, SetRecordType},
    limits::MAX_VALIDATORS,
    registry::{Control, MemberStatus, Move, Policy, Registry, default_policy, policies},
    types::{Identity, Name, RulesVersion},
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
        let mut file = type_file(&set)?;
        if has_mistakes(&file) {
            file.insert("strict".into(), false.into());
        }
        add("record_types", "types", &set.name, &file);
    }

    for (name, entry) in &registry.policies {
        if is_own_policy(name, &entry.policy) {
            manifest.entry("policies".into()).or_insert(Value::Null)[name.as_str()] =
                to_value(&entry.policy)?;
        }
    }

    files.0.insert(NETWORK_FILE.into(), format!("{MEMBERS_COMMENT}{}", yaml::write(&manifest)));
    Ok(files)
}

/// Whether a policy has an effect, and is not the one that every network begins with.
pub(crate) fn is_own_policy(name: &Name, policy: &Policy) -> bool {
    let is_default = policies::ALL.contains(&name.as_str()) && *policy == default_policy();
    !is_default && policies::IN_USE.contains(&name.as_str())
}

/// Whether a type file has what the ledger accepts, but files are refused for.
fn has_mistakes(file: &Mapping) -> bool {
    let path = Path::new("");
    TypeFile::parse(path, &yaml::write(file)).is_ok_and(|file| !file.mistakes(path).is_empty())
}

/// Describes the members for the network file. Each that is not hosted gets one local node, so that
/// the folder can be tested. No address or key is copied.
fn members(network: &Name, registry: &Registry) -> Result<Mapping> {
    let organisations: Vec<_> = registry.active_organisations().collect();
    let mut hosted = Vec::new();
    let mut nodes = Vec::new();
    for name in &organisations {
        if let Some(host) = active_host(name, registry) {
            let votes = !registry.organisations[*name].non_voting;
            hosted.push(json!({"organisation": name, "host": host, "votes": votes}));
        } else if nodes.len() < MAX_VALIDATORS {
            nodes.push(json!({"organisation": name}));
        } else {
            nodes.push(json!({"organisation": name, "roles": ["peer"]}));
        }
    }

    let mut users = Vec::new();
    for (identity, name) in user_names(registry) {
        let roles = &registry.users[identity].roles;
        users.push(json!({"name": name, "organisation": identity.organisation, "roles": roles}));
    }

    let mut manifest = Mapping::new();
    manifest.insert("network".into(), to_value(network)?);
    // A new network cannot begin with retired rules.
    if !registry.rules.is_retired() && registry.rules != RulesVersion::LATEST {
        manifest.insert("rules".into(), to_value(registry.rules)?);
    }
    manifest.insert("organisations".into(), to_value(organisations)?);
    if !hosted.is_empty() {
        manifest.insert("hosted".into(), to_value(hosted)?);
    }
    manifest.insert("nodes".into(), to_value(nodes)?);
    manifest.insert("users".into(), to_value(users)?);
    Ok(manifest)
}

/// Returns the host of an organisation, unless it has none or that one was removed.
pub(crate) fn active_host<'a>(name: &Name, registry: &'a Registry) -> Option<&'a Name> {
    let host = registry.organisations.get(name)?.host()?;
    registry.organisations.get(host)?.standing.is_active().then_some(host)
}

/// Returns the name in the network file of each active user. Namesakes get a number.
pub(crate) fn user_names(registry: &Registry) -> BTreeMap<&Identity, String> {
    let mut taken = BTreeSet::new();
    let mut names = BTreeMap::new();
    for (identity, user) in &registry.users {
        if !user.standing.is_active() {
            continue;
        }

        let mut name = user.name.to_string();
        let mut number = 1;
        while !taken.insert(name.clone()) {
            number += 1;
            name = format!("{:.48}-{number}", user.name.as_str());
        }
        names.insert(identity, name);
    }
    names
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
        .filter(|moves| moves.is_sorted_by_key(|it| it.control));
    let Some(moves) = moves else { return Ok(file) };

    file.shift_remove("moves");
    for (list, control) in
        [("moves", None), ("limits", Some(Control::Limit)), ("freezes", Some(Control::Freeze))]
    {
        let own = moves.iter().filter(|stated| stated.control == control);
        let items = own.map(written_move).collect::<Result<Vec<_>>>()?;
        if !items.is_empty() {
            file.insert(list.into(), items.into());
        }
    }
    Ok(file)
}

fn written_move(stated: &Move) -> Result<Mapping> {
    let rename = |(key, value): (Value, Value)| match (key.as_str(), stated.control) {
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
