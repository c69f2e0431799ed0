//! Results hold the codes of causes, which are found by their phrases. If a test here fails after a
//! rewording, the hashes of blocks would change: restore the phrase.

use std::collections::BTreeMap;

use minidlt_protocol::{
    contract::{self, ContractRefused, ContractStatus, Invocation},
    governance::ChangeRefused,
    registry::{Policy, PolicyContext},
    state::ExecutionResult,
    types::{Hash, RulesVersion},
};
use minidlt_rules::detail::ErrorDetail;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::with_organisations;
use crate::common::{AUDITOR, identity, name};

fn read<T: DeserializeOwned>(json: Value) -> T {
    serde_json::from_value(json).unwrap()
}

/// The codes and values that a result holds for one of its texts.
fn stored(error: &ErrorDetail, text: &str) -> String {
    let ExecutionResult::Failed { reason } = ExecutionResult::failed(error, RulesVersion::LATEST)
    else {
        panic!()
    };
    let values: BTreeMap<String, String> = serde_json::from_str(&reason).unwrap();
    values
        .into_iter()
        .filter(|(name, _)| name.starts_with(text))
        .map(|(_, value)| value)
        .collect::<Vec<_>>()
        .join(" ")
}

fn admins(organisation: &str, count: usize) -> Value {
    json!({"organisation": organisation, "role": "admin", "count": count})
}

#[test]
fn causes_of_policies_keep_their_codes() {
    let registry = with_organisations(512, RulesVersion::LATEST);
    let case = PolicyContext { registry: &registry, signers: &[], contents: &[] };
    for (policy, expected) in [
        (admins("Org02", 2), "members 2 Org02 admin 0"),
        (json!({"majority": "admin"}), "majority 512 257 admin 0"),
        (
            json!({"all": vec![admins("Org02", 1); 9]}),
            &("member Org02 admin ".repeat(8) + "more 1"),
        ),
    ] {
        let missing = read::<Policy>(policy).explain(&case).missing();
        assert_eq!(
            stored(&ChangeRefused::Policy { name: "p", missing }.detail(), "missing"),
            expected
        );
    }
    for (policy, expected) in [
        (json!({"organisation": "Org02", "role": "cook"}), "no-member Org02 cook"),
        (admins("Org02", 2), "too-few-members 2 1 Org02 admin"),
        (json!({"majority": "admin"}), "majority-too-large 512 257 256"),
        (json!({"majority": "cook"}), "no-majority 512 0 cook"),
        (
            json!({"any": [admins("A", 1), admins("B", 1)]}),
            "too-few-parts 2 1 unknown-organisation A unknown-organisation B",
        ),
    ] {
        let reason = read::<Policy>(policy).check_meetable(&registry).unwrap_err();
        let error = ChangeRefused::BadPolicy { name: name("p"), reason }.detail();
        assert_eq!(stored(&error, "reason"), format!("unmeetable {expected}"));
    }
}

#[test]
fn causes_of_contracts_keep_their_codes() {
    let mut registry = super::registry();
    let author = identity(AUDITOR.0);
    let module = json!({"hash": Hash::ZERO, "bytes": 1, "work": 1, "functions": ["f"]});
    let entry = json!({
        "version": "1",
        "module": module,
        "standing": "active",
        "policy": admins("Org02", 2),
        "author": author,
        "revision": 1, "proposal": Hash::ZERO,
    });
    registry.contracts.insert(name("c"), read(entry));
    let needs = Some(read(admins("Org02", 2)));
    let call = Invocation {
        contract: name("c"),
        function: name("f"),
        input: "null".into(),
        fuel: 1,
        needs,
    };
    let refused = contract::permit_call(&call, &[author], &registry).unwrap_err();
    assert_eq!(stored(&refused.detail(), "missing"), "role contractinvoker");

    registry.contracts.get_mut(&name("c")).unwrap().standing = ContractStatus::Stopped;
    let changes = [
        json!({"disable": {"name": "c"}}),
        json!({"enable": {"name": "c", "revision": 1}}),
        json!({"withdraw": {"name": "c", "proposal": Hash::ZERO}}),
    ];
    let of_changes =
        changes.map(|change| contract::explain(&read(change), &[], &registry).unwrap());
    let all = contract::explain_call(&call, &[], &registry).into_iter().chain(of_changes);
    let codes = all.map(|(of, _)| {
        stored(&ContractRefused::Policy { of, missing: String::new() }.detail(), "of")
    });
    let expected = [
        "contract c",
        "call",
        "contract-or-policy c organisations",
        "contract-and-policy c organisations",
        "network",
    ];
    assert_eq!(codes.into_iter().collect::<Vec<_>>(), expected);
}
