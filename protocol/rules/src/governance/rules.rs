//! The table of who may make which change, and the function that applies it.

use std::collections::BTreeSet;

use super::{
    ApprovalRefusal, Change, ChangeNode, ChangeRefused, ChangeUser, EnrolNode, EnrolUser,
    JoinRequest, invariants::MemberCount,
};
use crate::registry::{
    Explanation, Node, NodeRole, Policy, PolicyContext, REMEMBERED, Registry, Role, ValidatorEpoch,
    policies,
};
use minidlt_core::{
    crypto::PublicKey,
    types::{Identity, Name, RulesVersion},
};

/// Who may author an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rule {
    /// The name of the operation in a transaction.
    pub operation: &'static str,
    /// The roles of which the author needs at least one. Empty if any user may author it.
    pub roles: &'static [Role],
    /// Whether the author must be of the organisation that the operation changes.
    pub same_organisation: bool,
    pub endorsed_by: &'static str,
}

/// How often the validators of an organisation may change without the consent of others, within the
/// sets that are remembered.
const FREE_KEY_CHANGES: usize = REMEMBERED / 2;

const USERS: &[Role] = &[Role::UserInvoker, Role::Admin];
const ADMIN: &[Role] = &[Role::Admin];
const NODES: &[Role] = &[Role::NodeInvoker];
const POLICIES: &[Role] = &[Role::PolicyInvoker];
const CONTRACTS: &[Role] = &[Role::ContractInvoker, Role::Admin];
const OF_CONTRACT: &str = "the contract's policy";
const OR_PROPOSED: &str = "the contract's policy; else it is proposed, and not in force";
const OF_PROPOSER: &str = "nobody, if it was proposed by its author's organisation, or by one that \
                           is no longer a member; else policy `organisations`";
const OR_MEMBERS: &str = "the contract's policy, or policy `organisations`";
const AND_MEMBERS: &str = "the contract's policy; also policy `organisations`, if the contract was \
                           disabled by those who meet it";
const CALLS: &str = "the contract's policy, and what the call itself says that it needs; its \
                     author meets what the contract asks of who invokes it, `contractinvoker` \
                     where it says nothing";
const ADMINS_ALONE: &str = "nobody; where the user has or gets another role than `submitter` and \
                            `auditor`, its author is an admin. Policy `organisations`, if the \
                            limit of users is reached with revoked ones";
const OR_OWN_KEY: &str = "nobody; where the user has or gets another role than `submitter` and \
                          `auditor`, its author is an admin. From version 2 of the rules on, all \
                          users may replace their own key";
const RECORDS: &str = "nobody; a record of a type: the type's policy, if it has one";
const REVISIONS: &str = "for each record, what [its type](../govern/record-types.md) asks for a \
                         new one, an amendment, a step or a cancellation";
const HOLDERS: &str = "a peer of each holder, except in an [agreed \
                       step](../use/absent-parties.md); a record of a type: also the type's \
                       policy, and a submitter of each joining holder";
const BATCH: &str = "as for `private` and `revise`, for each of its records";
const BOOKS: &str = "policy `policies`; for an existing book, also its `issue`, unless only \
                     `authority` changes; and the old `authority` if that changes";
const EACH_PART: &str =
    "as for each of its books, types and policies alone, by the policies before it";
const JOINS: &str = "policy `organisations`, or `hosted-members` if it is set and the member is \
                     hosted without a vote; nobody for a move; also `orderers` for a validator. If \
                     it names a host, its author is of the host. A lost recovery key: policy \
                     `organisations`, and its author is of the member";
const MEMBERS: &[Role] = &[Role::UserInvoker, Role::NodeInvoker, Role::Admin];
const AS_FOR_MEMBER: &str = "nobody; its author needs the role for changing that user or node";
const NEW_ADMIN: &str = "the organisation's CA, which counts as all its users, and policy \
                         `organisations`. Its author is of another organisation with a vote; if \
                         there is none, any user";
const NEW_HOLDER: &str =
    "a peer of the new holder; from version 5 of the rules on, also a node that serves its author";
const PURGE: &str = "a peer of each holder; policy `private.purge`, if it is set; and an admin of \
                     each holder that has not accepted it. Up to version 4 of the rules, that \
                     policy replaces all admins";
const OR_MANY_KEYS: &str = "policy `orderers`, where the node becomes or ceases to be an active \
                            orderer. From version 2 of the rules on, also where an orderer gets \
                            another key, and at least 32 of the last 63 changes of the validators \
                            were in its organisation";
const ORDERERS: &str = "policy `orderers`, where the node becomes or ceases to be an active \
                        orderer; policy `organisations`, if the limit of nodes is reached with \
                        revoked ones";

/// The rules for all operations.
pub const RULES: &[Rule] = &[
    Rule {
        operation: "record",
        roles: &[Role::Submitter],
        same_organisation: false,
        endorsed_by: RECORDS,
    },
    Rule {
        operation: "revise",
        roles: &[Role::Submitter],
        same_organisation: false,
        endorsed_by: REVISIONS,
    },
    Rule {
        operation: "private",
        roles: &[Role::Submitter],
        same_organisation: false,
        endorsed_by: HOLDERS,
    },
    Rule {
        operation: "batch",
        roles: &[Role::Submitter],
        same_organisation: false,
        endorsed_by: BATCH,
    },
    Rule {
        operation: "custody.share",
        roles: &[Role::Submitter],
        same_organisation: false,
        endorsed_by: NEW_HOLDER,
    },
    Rule {
        operation: "custody.purge",
        roles: &[Role::Submitter, Role::Admin],
        same_organisation: false,
        endorsed_by: PURGE,
    },
    Rule { operation: "evidence", roles: &[], same_organisation: false, endorsed_by: "nobody" },
    Rule {
        operation: "enrol_user",
        roles: USERS,
        same_organisation: true,
        endorsed_by: ADMINS_ALONE,
    },
    Rule {
        operation: "change_user",
        roles: USERS,
        same_organisation: true,
        endorsed_by: OR_OWN_KEY,
    },
    Rule { operation: "enrol_node", roles: NODES, same_organisation: true, endorsed_by: ORDERERS },
    Rule {
        operation: "change_node",
        roles: NODES,
        same_organisation: true,
        endorsed_by: OR_MANY_KEYS,
    },
    Rule {
        operation: "add_organisation",
        roles: ADMIN,
        same_organisation: false,
        endorsed_by: "policy `organisations`",
    },
    Rule {
        operation: "change_organisation",
        roles: ADMIN,
        same_organisation: true,
        endorsed_by: "policy `organisations`",
    },
    Rule {
        operation: "remove_organisation",
        roles: ADMIN,
        same_organisation: false,
        endorsed_by: "policy `organisations`, and `orderers` where it has an active orderer",
    },
    Rule { operation: "join", roles: ADMIN, same_organisation: false, endorsed_by: JOINS },
    Rule {
        operation: "set_vote",
        roles: ADMIN,
        same_organisation: false,
        endorsed_by: "policy `organisations`",
    },
    Rule {
        operation: "revoke_certificates",
        roles: MEMBERS,
        same_organisation: true,
        endorsed_by: AS_FOR_MEMBER,
    },
    Rule {
        operation: "replace_admin",
        roles: ADMIN,
        same_organisation: false,
        endorsed_by: NEW_ADMIN,
    },
    Rule {
        operation: "set_policy",
        roles: POLICIES,
        same_organisation: false,
        endorsed_by: "policy `policies`",
    },
    Rule {
        operation: "set_record_type",
        roles: POLICIES,
        same_organisation: false,
        endorsed_by: "policy `policies`",
    },
    Rule {
        operation: "accept_record_type",
        roles: ADMIN,
        same_organisation: true,
        endorsed_by: "nobody",
    },
    Rule { operation: "set_book", roles: POLICIES, same_organisation: false, endorsed_by: BOOKS },
    Rule {
        operation: "set_definitions",
        roles: POLICIES,
        same_organisation: false,
        endorsed_by: EACH_PART,
    },
    Rule {
        operation: "close_book",
        roles: &[],
        same_organisation: false,
        endorsed_by: "the book's `authority`",
    },
    Rule {
        operation: "contract.deploy",
        roles: CONTRACTS,
        same_organisation: false,
        endorsed_by: OR_PROPOSED,
    },
    Rule {
        operation: "contract.update",
        roles: CONTRACTS,
        same_organisation: false,
        endorsed_by: OR_PROPOSED,
    },
    Rule {
        operation: "contract.approve",
        roles: CONTRACTS,
        same_organisation: false,
        endorsed_by: OF_CONTRACT,
    },
    Rule {
        operation: "contract.withdraw",
        roles: CONTRACTS,
        same_organisation: false,
        endorsed_by: OF_PROPOSER,
    },
    Rule {
        operation: "contract.disable",
        roles: CONTRACTS,
        same_organisation: false,
        endorsed_by: OR_MEMBERS,
    },
    Rule {
        operation: "contract.enable",
        roles: CONTRACTS,
        same_organisation: false,
        endorsed_by: AND_MEMBERS,
    },
    Rule { operation: "invoke", roles: &[], same_organisation: false, endorsed_by: CALLS },
    Rule { operation: "withdraw", roles: &[], same_organisation: true, endorsed_by: "nobody" },
];

/// The operations that are of several kinds.
const GROUPS: [&str; 3] = ["custody", "change", "contract"];

/// The names by which transactions are found: all kinds of operations, and the groups of them.
pub fn operations() -> impl Iterator<Item = &'static str> {
    RULES.iter().map(|rule| rule.operation).chain(GROUPS).chain(["decide"])
}

/// The roles of which the author needs at least one.
pub fn roles_for(operation: &str) -> &'static [Role] {
    RULES.iter().find(|rule| rule.operation == operation).map_or(ADMIN, |rule| rule.roles)
}

impl Change {
    /// Its name in [`RULES`] and in JSON.
    pub fn name(&self) -> &'static str {
        match self {
            Self::EnrolUser(_) => "enrol_user",
            Self::ChangeUser(_) => "change_user",
            Self::EnrolNode(_) => "enrol_node",
            Self::ChangeNode(_) => "change_node",
            Self::AddOrganisation(_) => "add_organisation",
            Self::ChangeOrganisation(_) => "change_organisation",
            Self::RemoveOrganisation(_) => "remove_organisation",
            Self::SetPolicy(_) => "set_policy",
            Self::SetRecordType(_) => "set_record_type",
            Self::AcceptRecordType(_) => "accept_record_type",
            Self::SetBook(_) => "set_book",
            Self::CloseBook(_) => "close_book",
            Self::SetDefinitions(_) => "set_definitions",
            Self::Join(_) => "join",
            Self::SetVote(_) => "set_vote",
            Self::RevokeCertificates(_) => "revoke_certificates",
            Self::ReplaceAdmin(_) => "replace_admin",
        }
    }

    /// The roles of which this author needs at least one. Empty if none is needed.
    pub fn roles(&self, author: &Identity, registry: &Registry) -> &'static [Role] {
        match self {
            Self::RevokeCertificates(revoke) if registry.nodes.contains_key(&revoke.member) => {
                NODES
            }
            Self::RevokeCertificates(_) => USERS,
            Self::ReplaceAdmin(replace) if replace.other_voters(registry).next().is_none() => &[],
            _ if self.is_own_key_of(author) && registry.rules.lets_users_replace_keys() => &[],
            _ => roles_for(self.name()),
        }
    }

    /// Whether users replace their own key by it, and change nothing else.
    fn is_own_key_of(&self, author: &Identity) -> bool {
        let Self::ChangeUser(ChangeUser {
            user,
            revision: _,
            public_key,
            roles,
            gateways,
            standing,
        }) = self
        else {
            return false;
        };
        user == author
            && public_key.is_some()
            && roles.is_none()
            && gateways.is_none()
            && standing.is_none()
    }

    /// The organisation whose members alone may make this change. `None` if members of all may.
    fn organisation(&self, rules: RulesVersion) -> Option<&Name> {
        match self {
            Self::EnrolUser(EnrolUser { user, .. }) | Self::ChangeUser(ChangeUser { user, .. }) => {
                Some(&user.organisation)
            }
            Self::EnrolNode(EnrolNode { node, .. }) | Self::ChangeNode(ChangeNode { node, .. }) => {
                Some(&node.organisation)
            }
            Self::ChangeOrganisation(change) => Some(&change.organisation),
            Self::AcceptRecordType(accept) => Some(&accept.organisation),
            Self::Join(join) if join.request.replaces_recovery_key(rules) => {
                Some(&join.request.organisation)
            }
            Self::Join(join) => join.request.host.as_ref(),
            Self::RevokeCertificates(revoke) => Some(&revoke.member.organisation),
            Self::ReplaceAdmin(_)
            | Self::SetVote(_)
            | Self::AddOrganisation(_)
            | Self::RemoveOrganisation(_)
            | Self::SetPolicy(_)
            | Self::SetBook(_)
            | Self::SetRecordType(_) => None,
            Self::CloseBook(_) | Self::SetDefinitions(_) => None,
        }
    }

    /// Whether only an admin may make this change, because it concerns a user with more than the
    /// roles `submitter` and `auditor`. Otherwise, a user with the role `userinvoker` could give
    /// itself any role.
    fn is_about_power(&self, registry: &Registry) -> bool {
        let power = |roles: &BTreeSet<Role>| roles.iter().any(Role::is_privileged);
        match self {
            Self::EnrolUser(enrol) => power(&enrol.roles),
            Self::RevokeCertificates(revoke) => {
                registry.users.get(&revoke.member).is_some_and(|user| power(&user.roles))
            }
            Self::ChangeUser(change) => {
                let has = registry.users.get(&change.user).is_some_and(|user| power(&user.roles));
                has || change.roles.as_ref().is_some_and(power)
            }
            _ => false,
        }
    }

    /// The policies that the change must meet.
    pub fn policies(&self, registry: &Registry) -> Vec<&'static str> {
        match self {
            Self::ChangeUser(_) | Self::RevokeCertificates(_) | Self::AcceptRecordType(_) => vec![],
            Self::EnrolUser(enrol) => {
                let count = MemberCount::of_users(&enrol.user.organisation, registry);
                if count.needs_approval(registry.rules) {
                    vec![policies::ORGANISATIONS]
                } else {
                    vec![]
                }
            }
            Self::EnrolNode(enrol) => {
                let mut needed = Vec::new();
                if enrol.roles.contains(&NodeRole::Orderer) {
                    needed.push(policies::ORDERERS);
                }

                let count = MemberCount::of_nodes(&enrol.node.organisation, registry);
                if count.needs_approval(registry.rules) {
                    needed.push(policies::ORGANISATIONS);
                }
                needed
            }
            Self::ChangeNode(change)
                if registry.nodes.get(&change.node).is_some_and(|node| self.promotes(node)) =>
            {
                vec![]
            }
            Self::ChangeNode(change) => {
                let votes = registry.nodes.get(&change.node).is_some_and(Node::votes);
                let would = registry.nodes.get(&change.node).is_some_and(|node| {
                    let roles = change.roles.as_ref().unwrap_or(&node.roles);
                    roles.contains(&NodeRole::Orderer)
                        && change.standing.unwrap_or(node.standing).is_active()
                });
                let is_free = change.public_key.is_none()
                    || !votes
                    || !registry.rules.limits_key_replacements()
                    || !has_replaced_many_keys(&change.node.organisation, registry);
                if votes == would && is_free { vec![] } else { vec![policies::ORDERERS] }
            }
            // An admin's key is not enough, because the host may have stolen it.
            Self::Join(join) if join.request.replaces_recovery_key(registry.rules) => {
                vec![policies::ORGANISATIONS]
            }
            Self::Join(join) => {
                let JoinRequest { host, first_node, votes, moves, .. } = &join.request;
                let is_delegated =
                    host.is_some() && !votes && registry.policy(policies::HOSTED_MEMBERS).is_some();
                // With a policy for moves, the old host could keep its member.
                let admits = (!moves).then_some(if is_delegated {
                    policies::HOSTED_MEMBERS
                } else {
                    policies::ORGANISATIONS
                });
                admits
                    .into_iter()
                    .chain(
                        first_node.iter().filter(|node| node.validator).map(|_| policies::ORDERERS),
                    )
                    .collect()
            }
            Self::SetVote(_)
            | Self::AddOrganisation(_)
            | Self::ReplaceAdmin(_)
            | Self::ChangeOrganisation(_) => {
                vec![policies::ORGANISATIONS]
            }
            Self::RemoveOrganisation(remove) => {
                let votes = |node: &Node| node.organisation == remove.organisation && node.votes();
                let orderers = registry.nodes.values().any(votes).then_some(policies::ORDERERS);
                [policies::ORGANISATIONS].into_iter().chain(orderers).collect()
            }
            Self::SetPolicy(_) | Self::SetBook(_) | Self::SetRecordType(_) => {
                vec![policies::POLICIES]
            }
            Self::CloseBook(_) => vec![],
            Self::SetDefinitions(_) => vec![policies::POLICIES],
        }
    }
}

/// Whether the validators of an organisation have changed often within the sets that are
/// remembered. Each change makes all later proofs longer, for everybody.
fn has_replaced_many_keys(organisation: &Name, registry: &Registry) -> bool {
    let keys = |epoch: &ValidatorEpoch| -> Vec<PublicKey> {
        let all = epoch.validators.as_slice().iter();
        all.filter(|one| one.identity.organisation == *organisation).map(|one| one.key).collect()
    };
    let sets: Vec<_> = registry.validator_epochs.iter().map(keys).collect();
    sets.windows(2).filter(|pair| pair[0] != pair[1]).count() >= FREE_KEY_CHANGES
}

/// Checks whether these signers may make this change. The author is the first signer.
pub fn permit(
    change: &Change,
    signers: &[Identity],
    registry: &Registry,
) -> Result<(), ChangeRefused> {
    if signers
        .first()
        .and_then(|author| registry.active_node(author))
        .is_some_and(|node| change.promotes(node))
    {
        return Ok(());
    }
    let author = signers.first().and_then(|author| registry.active_user(author));
    let Some(author) = author else {
        let unknown = signers.first().cloned();
        return Err(unknown.map_or(ChangeRefused::NoRole, ChangeRefused::Author));
    };
    let roles = match change.roles(&author.identity(), registry) {
        roles if roles.is_empty() || !change.is_about_power(registry) => roles,
        _ => ADMIN,
    };
    if !roles.is_empty() && !roles.iter().any(|role| author.roles.contains(role)) {
        return Err(ChangeRefused::Role { author: author.identity(), roles });
    }
    if let Some(organisation) =
        change.organisation(registry.rules).filter(|name| **name != author.organisation)
    {
        return Err(ChangeRefused::OtherOrganisation {
            author: author.identity(),
            organisation: organisation.clone(),
        });
    }
    // The policy may need only this organisation's admins, and the CA's key must not be enough.
    if let Change::ReplaceAdmin(replace) = change
        && !roles.is_empty()
        && !replace.other_voters(registry).any(|voter| *voter == author.organisation)
    {
        return Err(ApprovalRefusal::OwnAuthor.into());
    }
    for (name, explanation) in explain(change, signers, registry) {
        if !explanation.met {
            return Err(ChangeRefused::Policy { name, missing: explanation.missing() });
        }
    }
    Ok(())
}

/// Explains, for each policy that the change must meet, which parts these signers meet.
pub fn explain(
    change: &Change,
    signers: &[Identity],
    registry: &Registry,
) -> Vec<(&'static str, Explanation)> {
    let stand_in = if let Change::ReplaceAdmin(replace) = change {
        Some(replace.stand_in(signers, registry))
    } else {
        None
    };
    let (signers, registry) =
        stand_in.as_ref().map_or((signers, registry), |(signers, registry)| (signers, registry));
    let case = PolicyContext { registry, signers, contents: &[] };
    let needed = change.policies(registry).into_iter();
    let named = needed.filter_map(|name| Some((name, registry.policy(name)?)));
    named
        .chain(policies_of_books(change, registry))
        .map(|(name, policy)| (name, policy.explain(&case)))
        .collect()
}

/// Returns the policies of existing books that a change must meet, each with its name.
fn policies_of_books(change: &Change, registry: &Registry) -> Vec<(&'static str, Policy)> {
    let authority =
        |name: &Name| Some(("authority", registry.books.get(name)?.authority.as_ref()?.clone()));
    let mut policies: Vec<_> =
        change.closing().and_then(|close| authority(&close.name)).into_iter().collect();
    for set in change.books_set() {
        // A change that names no revision is refused if the book exists, so nobody is asked.
        let Some(book) = set.revision.and(registry.books.get(&set.name)) else { continue };
        let handover =
            authority(&set.name).filter(|_| set.authority.as_ref() != book.authority.as_ref());
        let issuer =
            book.issuer(registry.rules).filter(|_| handover.is_none() || set.issue != book.issue);
        policies.extend(handover);
        policies.extend(issuer.map(|policy| ("issue", policy)));
    }
    policies
}

#[cfg(test)]
mod tests {
    use super::{RULES, Rule};

    const HEAD: &str = "\
<!-- Generated by node/generate.sh from protocol/rules/src/governance/rules.rs. -->

# Permissions

Which [role](../govern/members.md#roles) the author of each operation needs, and who must [endorse](../govern/policies.md) it.

| operation | its author has the role | endorsed by |
|---|---|---|
";

    fn row(rule: &Rule) -> String {
        let roles: Vec<String> = rule.roles.iter().map(|role| format!("`{role}`")).collect();
        let whose = if rule.same_organisation { ", of the same organisation" } else { "" };
        let author = match (roles.is_empty(), rule.operation) {
            (false, _) => roles.join(" or "),
            (true, "evidence") => "any member, a node, too".into(),
            (true, "withdraw") => "the signer, unless only an `auditor`; or an `admin`".into(),
            (true, _) => "any user".into(),
        };
        format!("| `{}` | {author}{whose} | {} |\n", rule.operation, rule.endorsed_by)
    }

    #[test]
    fn generated_page_of_permissions() {
        let rows: String = RULES.iter().map(row).collect();
        expect_test::expect_file!["../../../../node/docs/reference/permissions.md"]
            .assert_eq(&format!("{HEAD}{rows}"));
    }
}
