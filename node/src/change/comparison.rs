//! Compares what an operation sets with what is on the ledger, for those who are to sign it.

use std::io::{self, Write as _};

use minidlt_client::{ClientError, NodeClient, api::record_types::record_type, counted};
use minidlt_protocol::{
    contract::ContractChange,
    governance::Change,
    registry::{Agreement, EntryKey, MemberStatus, default_policy, policies},
    transaction::{Operation, readable},
    types::Name,
};
use serde_json::{Value, json};

use super::differences::{CUT_SHORT, differences, items};
use crate::say;

/// What the ledger keeps of a type or book, whatever a change leaves out.
const SET_BY_LEDGER: [&str; 4] = ["closed_through", "tally", "tally_since", "terms"];

/// Prints how an operation changes each registry entry. A new definition is printed in full. Prints
/// nothing for other operations. Returns whether it has printed every difference.
pub async fn show(node: &NodeClient, operation: &Operation) -> io::Result<bool> {
    let mut is_complete = true;
    for part in parts(operation) {
        match compare(node, &part).await {
            Ok(lines) => {
                is_complete &= !lines.iter().any(|line| line.ends_with(CUT_SHORT));
                lines.iter().try_for_each(|line| writeln!(say::out(), "{line}"))?;
            }
            Err(error) => {
                is_complete = false;
                writeln!(say::out(), "this is not compared with what is on the ledger: {error}")?;
                // Print the new values anyway: `app apply` has no other display of what it signs.
                if let Some(key) = changed(&part) {
                    writeln!(say::out(), "{key} is set to:")?;
                    let options = differences(&Value::Null, &set_by(&part, &Value::Null));
                    options.iter().try_for_each(|line| writeln!(say::out(), "{line}"))?;
                }
            }
        }
    }
    Ok(is_complete)
}

/// Splits a change that sets several definitions into one operation for each.
pub(super) fn parts(operation: &Operation) -> Vec<Operation> {
    match operation {
        Operation::Change(change) if let Some(set) = change.definitions() => {
            set.parts().map(|part| Operation::Change(part.into())).collect()
        }
        _ => vec![operation.clone()],
    }
}

/// Returns the lines that describe how an operation changes its entry on the ledger.
async fn compare(node: &NodeClient, operation: &Operation) -> Result<Vec<String>, ClientError> {
    let Some(key) = changed(operation) else { return Ok(Vec::new()) };
    let Some(now) = current(node, &key).await? else {
        let options = differences(&Value::Null, &set_by(operation, &Value::Null));
        return Ok([vec![format!("{key} is new")], options].concat());
    };

    if let Operation::Change(change) = operation
        && let Change::RemoveOrganisation(remove) = &**change
    {
        let members = members(node, &remove.organisation).await?;
        let hosted = node
            .organisations()
            .await?
            .into_iter()
            .filter(|one| one.standing.is_active() && one.host() == Some(&remove.organisation));
        let hosted = hosted
            .map(|one| format!("  it hosts {}, which cannot work until it has moved", one.name));
        let members = format!("  members: now {members}; afterwards all are revoked, for ever");
        return Ok([format!("{key}:"), members].into_iter().chain(hosted).collect());
    }

    let then = set_by(operation, &now);
    if is_definition(operation) && then["revision"] != now["revision"] {
        return Ok(vec![format!(
            "{key} was set by another change first, so this whole change is refused; make it anew"
        )]);
    }

    let mut lines = differences(&now, &then);
    lines.insert(
        0,
        if lines.is_empty() { format!("{key} stays as it is") } else { format!("{key}:") },
    );
    Ok(lines)
}

/// Fetches an entry, in the form in which it is compared.
pub(super) async fn current(
    node: &NodeClient,
    key: &EntryKey,
) -> Result<Option<Value>, ClientError> {
    Ok(match key {
        EntryKey::RecordType(name) => record_type(node, name).await?.map(|(_, value)| flat(value)),
        EntryKey::Policy(name) if policies::ALL.contains(&name.as_str()) => {
            node.raw_entry(key).await?.or_else(|| Some(json!({"policy": default_policy()})))
        }
        _ => node.raw_entry(key).await?,
    })
}

/// Whether the operation creates or replaces a whole entry.
pub(super) fn is_definition(operation: &Operation) -> bool {
    let Operation::Change(change) = operation else { return false };
    matches!(**change, Change::SetBook(_) | Change::SetRecordType(_) | Change::SetPolicy(_))
}

/// Moves a record type's key rules to the top level, as in a type file, and gathers all its checks
/// in one list.
fn flat(mut record_type: Value) -> Value {
    if let Some(parts) = record_type.as_object_mut()
        && let Some(Value::Object(rules)) = parts.remove("keyed")
    {
        parts.extend(rules);
    }
    if let Some(Value::Object(privacy)) = record_type.get_mut("private") {
        // The ledger sets these.
        privacy.retain(|part, _| part != "accepted" && part != "converted");
    }

    let mut checks = items(&record_type["checks"]).to_vec();
    for step in
        record_type.pointer_mut("/states/steps").and_then(Value::as_array_mut).into_iter().flatten()
    {
        let own = step.as_object_mut().and_then(|step| step.remove("checks")).unwrap_or_default();
        checks.extend(
            items(&own)
                .iter()
                .map(|check| json!({ "check": check, "step": [step["from"], step["to"]] })),
        );
    }
    record_type["checks"] = checks.into();

    if record_type.get("tally_since").is_some() {
        record_type["tally"] = true.into();
    }
    record_type
}

/// Returns the key of the entry that an operation changes, if that entry may already exist.
pub(super) fn changed(operation: &Operation) -> Option<EntryKey> {
    match operation {
        Operation::Change(change) => match &**change {
            Change::ChangeUser(change) => Some(EntryKey::User(change.user.clone())),
            Change::ChangeNode(change) => Some(EntryKey::Node(change.node.clone())),
            Change::ChangeOrganisation(change) => {
                Some(EntryKey::Organisation(change.organisation.clone()))
            }
            Change::RemoveOrganisation(remove) => {
                Some(EntryKey::Organisation(remove.organisation.clone()))
            }
            // Such a policy only encodes an agreement on rules.
            Change::SetPolicy(set) if Agreement::of_policy(&set.name).is_some() => None,
            Change::SetPolicy(set) => Some(EntryKey::Policy(set.name.clone())),
            Change::SetRecordType(set) => Some(EntryKey::RecordType(set.name.clone())),
            Change::SetBook(set) => Some(EntryKey::Book(set.name.clone())),
            Change::CloseBook(close) => Some(EntryKey::Book(close.name.clone())),
            Change::SetDefinitions(_)
            | Change::Join(_)
            | Change::SetVote(_)
            | Change::RevokeCertificates(_)
            | Change::ReplaceAdmin(_)
            | Change::EnrolUser(_)
            | Change::EnrolNode(_)
            | Change::AddOrganisation(_)
            | Change::AcceptRecordType(_) => None,
        },
        Operation::Contract(change) => match &**change {
            ContractChange::Update(_) | ContractChange::Approve(_) => {
                Some(EntryKey::Contract(change.name().clone()))
            }
            _ => None,
        },
        _ => None,
    }
}

/// The parts of an entry that an operation sets.
pub(super) fn set_by(operation: &Operation, now: &Value) -> Value {
    let mut told = readable(operation).unwrap_or_default();
    let set = told
        .as_object_mut()
        .and_then(|of| of.values_mut().next()?.as_object_mut()?.values_mut().next());
    let mut set = set.map(Value::take).unwrap_or_default();

    match operation {
        _ if is_definition(operation) => {
            // A definition removes the parts that it omits, so these become `null`.
            let mut set = flat(set);
            let present = now.as_object().into_iter().flat_map(|parts| parts.keys());
            for part in present.filter(|part| !SET_BY_LEDGER.contains(&part.as_str())) {
                set[part] = set[part].take();
            }
            set
        }
        Operation::Change(change) if matches!(**change, Change::CloseBook(_)) => {
            json!({"closed_through": set["through"]})
        }
        // With a new CA, the current one becomes the former CA. Without a new CA, the former one is
        // removed.
        Operation::Change(change) if matches!(**change, Change::ChangeOrganisation(_)) => {
            let is_new = set.get("ca").is_some_and(|ca| !ca.is_null() && *ca != now["ca"]);
            set["former_ca"] = if is_new { now["ca"].clone() } else { Value::Null };
            set
        }
        Operation::Contract(change) => match &**change {
            // A new contract has no `proposed` part: its entry is the proposal itself.
            ContractChange::Approve(pending) if now["proposal"] == pending.proposal.to_string() => {
                now.get("proposed").cloned().unwrap_or_default()
            }
            _ => set,
        },
        _ => set,
    }
}

/// How many members an organisation loses with its removal.
async fn members(node: &NodeClient, organisation: &Name) -> Result<String, ClientError> {
    let is_lost = |of: &Name, standing| of == organisation && standing != MemberStatus::Revoked;
    let users =
        node.users().await?.into_iter().filter(|user| is_lost(&user.organisation, user.standing));
    let nodes =
        node.nodes().await?.into_iter().filter(|node| is_lost(&node.organisation, node.standing));
    Ok(format!("{} and {}", counted(users.count(), "user"), counted(nodes.count(), "node")))
}

#[cfg(test)]
mod tests {
    use minidlt_protocol::{
        governance::{ChangeOrganisation, SetRecordType},
        transaction::Content,
    };

    use super::*;

    #[test]
    fn policy_that_a_new_schema_removes_is_named() {
        let policy = json!({"organisation": "Custodian", "role": "submitter"});
        let schema =
            |least: u64| json!({"type": "object", "properties": {"amount": {"minimum": least}}});
        let now =
            json!({"schema": schema(0), "policy": policy, "revision": 3, "standing": "suspended"});
        let set = |schema: Value, policy: &Value| {
            let policy = serde_json::from_value(policy.clone()).unwrap();
            let schema = Content::from_json(&schema);
            let name = "settlement".parse().unwrap();
            let set = Change::SetRecordType(SetRecordType {
                name,
                revision: Some(3),
                schema,
                policy,
                standing: None,
                keyed: None,
                indexes: vec![],
                checks: vec![],
                tally: false,
            });
            let operation = Operation::Change(set.into());
            differences(&now, &set_by(&operation, &now))
        };
        let resumed = "  standing: now suspended; afterwards active";
        let expected = [
            resumed,
            "  policy: now {\"organisation\":\"Custodian\",\"role\":\"submitter\"}; afterwards \
             none, so only its author signs a record",
            "  schema at /properties/amount/minimum: now 0; afterwards 5",
        ];
        assert_eq!(set(schema(5), &Value::Null), expected);
        assert_eq!(set(schema(0), &policy), [resumed]);
        assert_eq!(
            set(json!({"type": "object"}), &policy)[1..],
            ["  schema at /properties: now {\"amount\":{\"minimum\":0}}; afterwards nothing"]
        );
    }

    #[test]
    fn rules_for_keys_that_a_change_drops_or_brings_are_named() {
        let now =
            flat(json!({"schema": {}, "keyed": {"key": ["id"], "fixed": ["from"]}, "revision": 1}));
        let set = json!({"name": "lot", "schema": {}, "keyed": {"key": ["id"]}, "indexes": ["kg"]});
        let operation =
            serde_json::from_value(json!({"change": {"set_record_type": set}})).unwrap();
        let expected = [
            "  fixed: now [\"from\"]; afterwards none",
            "  indexes: now none; afterwards [\"kg\"]",
        ];
        assert_eq!(differences(&now, &set_by(&operation, &now)), expected);
    }

    #[test]
    fn checks_that_a_change_drops_or_brings_are_named() {
        let keyed = |step: Value| {
            json!({
                "key": ["id"],
                "states": {"field": "s", "first": ["a"], "steps": [step]},
            })
        };
        let now = flat(json!({
            "schema": {},
            "keyed": keyed(json!({"from": "a", "to": "b"})),
            "checks": [{"rule": "x"}],
        }));
        let step = json!({"from": "a", "to": "b", "checks": [{"rule": "y"}]});
        let set = json!({"name": "lot", "schema": {}, "keyed": keyed(step)});
        let operation =
            serde_json::from_value(json!({"change": {"set_record_type": set}})).unwrap();
        let expected = [
            r#"  check removed: {"rule":"x"}"#,
            r#"  check added: {"check":{"rule":"y"},"step":["a","b"]}"#,
        ];
        assert_eq!(differences(&now, &set_by(&operation, &now)), expected);
    }

    #[test]
    fn new_issuer_of_a_book_is_named() {
        let now = json!({"decimals": 0, "spend": "submitter", "assets": "lot", "revision": 0});
        let set =
            json!({"name": "mass", "decimals": 0, "assets": "lot", "issue": {"majority": "admin"}});
        let operation = serde_json::from_value(json!({"change": {"set_book": set}})).unwrap();
        assert_eq!(
            differences(&now, &set_by(&operation, &now)),
            [r#"  issue: now none; afterwards {"majority":"admin"}"#]
        );
    }

    /// The pointer of each member, at any depth.
    fn pointers(at: &str, value: &Value) -> Vec<String> {
        let members = value
            .as_object()
            .into_iter()
            .flatten()
            .map(|(name, member)| (format!("{at}/{name}"), member));
        let listed =
            items(value).iter().enumerate().map(|(index, item)| (format!("{at}/{index}"), item));
        members
            .chain(listed)
            .flat_map(|(at, inner)| [pointers(&at, inner), vec![at]].concat())
            .collect()
    }

    #[test]
    fn no_option_of_a_definition_is_left_out() {
        let sample = crate::change::samples::changes()
            .into_iter()
            .find(|change| change.definitions().is_some());
        for operation in parts(&Operation::Change(sample.unwrap().into())) {
            let entry =
                json!(operation)["change"].as_object().unwrap().values().next().unwrap().clone();
            let lines = |now: Value| {
                let now = flat(now);
                differences(&now, &set_by(&operation, &now))
            };
            assert_eq!(lines(entry.clone()), [""; 0]);
            let no_options =
                ["/name", "/revision", "/keyed/private/accepted", "/keyed/private/converted"];
            for pointer in pointers("", &entry).into_iter().chain([String::new()]) {
                let mut now = entry.clone();
                match now.pointer_mut(&pointer).unwrap() {
                    Value::Object(options) => options.extend([("later".into(), json!(7777))]),
                    Value::Array(_) => continue,
                    option => *option = json!(7777),
                }
                let is_option = !no_options.iter().any(|other| pointer.starts_with(other));
                assert_eq!(lines(now).concat().contains("7777"), is_option, "{pointer}");
            }
        }
    }

    #[test]
    fn former_ca_that_a_change_drops_is_named() {
        let now = json!({"ca": "B", "former_ca": "A", "revision": 1});
        let change = |ca: Option<&str>| {
            let ca = ca.map(str::to_owned);
            let change =
                ChangeOrganisation { organisation: "Org01".parse().unwrap(), revision: 1, ca };
            let operation = Operation::Change(Change::ChangeOrganisation(change).into());
            set_by(&operation, &now)["former_ca"].clone()
        };
        assert_eq!([change(None), change(Some("C"))], [Value::Null, json!("B")]);
        assert_eq!(
            differences(&now, &json!({"former_ca": null})),
            ["  former_ca: now no certificate; afterwards none"]
        );
    }

    #[test]
    fn parts_that_a_change_leaves_out_are_not_compared() {
        let now = json!({"roles": ["submitter"], "gateways": [], "address": "a:1"});
        assert_eq!(
            differences(&now, &json!({"roles": ["submitter"], "revision": 7})),
            Vec::<String>::new()
        );
        let then = json!({"roles": ["admin", "submitter"], "standing": "revoked"});
        assert_eq!(
            differences(&now, &then),
            [
                "  standing: now active; afterwards revoked",
                "  roles: now [\"submitter\"]; afterwards [\"admin\",\"submitter\"]"
            ]
        );
    }
}
