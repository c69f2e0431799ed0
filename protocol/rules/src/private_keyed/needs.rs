//! The signatures that a private content asks for. They stand in the signed body, so that a rule of
//! blocks can judge them, and all members read them. So they say as little as they can.

use std::collections::BTreeSet;

use crate::{
    private::PrivateRefused,
    registry::{NodeRole, Policy, Registry, Role},
};
use minidlt_core::types::Name;

/// What is left to be signed of a policy.
enum Rest {
    Nothing,
    Policy(Policy),
    Impossible,
}

/// One policy for all of these, in which the organisations are filled in. It lacks what each
/// private record has, which is a peer of each holder and a submitter of its `author`, and all
/// organisations that are no holders. Its parts are sorted, so their order does not tell which
/// field named whom. `None` if nothing is left.
pub fn needs(
    record_type: &Name,
    policies: impl IntoIterator<Item = Policy>,
    holders: &[Name],
    author: &Name,
) -> Result<Option<Policy>, PrivateRefused> {
    match rest(&Policy::All { all: policies.into_iter().collect() }, holders, author, &|_| true) {
        Rest::Nothing => Ok(None),
        Rest::Policy(policy) => Ok(Some(policy)),
        // Which one it is would tell of the content.
        Rest::Impossible => Err(PrivateRefused::TypeHolders {
            name: record_type.clone(),
            missing: "each organisation that its policy asks for must be named by the record, and \
                      hold it"
                .into(),
        }),
    }
}

/// Combines policies as [`needs`] does, for a record that only these `peers` endorse in any case.
/// The result has them, and the other peers that the policies name. Returns `None` if it cannot be
/// met, or would be too large.
pub(super) fn needs_with_peers(
    policies: &[Policy],
    holders: &[Name],
    peers: &BTreeSet<&Name>,
    author: &Name,
    registry: &Registry,
) -> Option<Policy> {
    let peer_of = |holder: &&Name| Policy::Leaf {
        organisation: (*holder).clone(),
        role: NodeRole::Peer.into(),
    };
    let mut all: Vec<_> = peers.iter().map(peer_of).collect();
    let is_implied = |holder: &Name| peers.contains(holder) || !registry.is_active(holder);
    match rest(&Policy::All { all: policies.to_vec() }, holders, author, &is_implied) {
        Rest::Nothing => {}
        Rest::Policy(policy) => all.push(policy),
        Rest::Impossible => return None,
    }
    Some(at_least(all.len(), all)).filter(|needs| needs.check(false).is_ok())
}

/// `is_implied` tells the holders whose peers need no mention.
fn rest(
    policy: &Policy,
    holders: &[Name],
    author: &Name,
    is_implied: &dyn Fn(&Name) -> bool,
) -> Rest {
    match policy {
        Policy::Named { .. } | Policy::SeveralNamed { .. } => Rest::Impossible,
        Policy::Leaf { organisation, .. } | Policy::Several { organisation, .. }
            if !holders.contains(organisation) =>
        {
            Rest::Impossible
        }
        Policy::Leaf { organisation, role }
            if *role == NodeRole::Peer.into() && is_implied(organisation) =>
        {
            Rest::Nothing
        }
        Policy::Leaf { organisation, role }
            if organisation == author && *role == Role::Submitter.into() =>
        {
            Rest::Nothing
        }
        Policy::Leaf { .. } | Policy::Several { .. } | Policy::Majority { .. } => {
            Rest::Policy(policy.clone())
        }
        Policy::Any { .. } | Policy::All { .. } | Policy::AtLeast { .. } => {
            let mut least = policy.least();
            let mut parts = Vec::new();
            for part in policy.parts() {
                match rest(part, holders, author, is_implied) {
                    Rest::Nothing => least = least.saturating_sub(1),
                    Rest::Policy(part) => parts.push(part),
                    Rest::Impossible => {}
                }
            }
            match least {
                0 => Rest::Nothing,
                _ if least > parts.len() => Rest::Impossible,
                _ => Rest::Policy(at_least(least, parts)),
            }
        }
    }
}

/// The shortest form of a policy that asks for so many of these parts.
fn at_least(least: usize, mut parts: Vec<Policy>) -> Policy {
    let is_all = least == parts.len();
    if !is_all && least > 1 {
        parts.sort_unstable();
        return Policy::AtLeast { at_least: least, of: parts };
    }
    let flat = parts.into_iter().flat_map(|part| match part {
        Policy::All { all } if is_all => all,
        Policy::Any { any } if !is_all => any,
        part => vec![part],
    });
    match <[Policy; 1]>::try_from(flat.collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>()) {
        Ok([only]) => only,
        Err(all) if is_all => Policy::All { all },
        Err(any) => Policy::Any { any },
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn needs_say_only_what_holders_must_still_sign() {
        let holders = ["A", "B", "C"].map(|name| name.parse::<Name>().unwrap());
        let of = |policies: Value| {
            let policies: Vec<Policy> = serde_json::from_value(policies).unwrap();
            needs(&holders[0], policies, &holders, &holders[0]).map(|needs| json!(needs)).ok()
        };
        let by =
            |organisation: &str, role: &str| json!({"organisation": organisation, "role": role});
        let a = by("A", "admin");
        let b = by("B", "admin");
        let c = by("C", "admin");
        let outsider = by("D", "admin");
        let unnamed = json!({"organisation_in": "/agent", "role": "admin"});
        let two = |organisation: &str| {
            json!({
                "organisation": organisation,
                "role": "submitter",
                "count": 2,
            })
        };
        for (policies, expected) in [
            (json!([two("A")]), Some(two("A"))),
            (json!([two("D")]), None),
            (json!([]), Some(Value::Null)),
            (json!([by("B", "peer"), by("A", "submitter")]), Some(Value::Null)),
            (json!([{"any": [b, by("C", "peer")]}]), Some(Value::Null)),
            (json!([by("B", "submitter")]), Some(by("B", "submitter"))),
            (json!([{"all": [c, b]}, b]), Some(json!({"all": [b, c]}))),
            (json!([{"any": [outsider, unnamed, b]}]), Some(b.clone())),
            (json!([{"at_least": 2, "of": [c, by("A", "peer"), b]}]), Some(json!({"any": [b, c]}))),
            (
                json!([{"at_least": 2, "of": [c, outsider, b, a]}]),
                Some(json!({"at_least": 2, "of": [a, b, c]})),
            ),
            (json!([{"at_least": 2, "of": [b, outsider]}]), None),
            (json!([by("D", "peer")]), None),
            (json!([unnamed]), None),
        ] {
            assert_eq!(of(policies.clone()), expected, "{policies}");
        }
    }
}
