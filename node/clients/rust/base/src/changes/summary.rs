//! Describes in words what an operation did.

use std::fmt;

use minidlt_client_core::{authority::powers, move_options};
use minidlt_protocol::{
    contract::{ContractChange, PendingProposal},
    governance::{
        AddOrganisation, Change, ChangeNode, ChangeOrganisation, ChangeUser, JoinRequest,
        RemoveOrganisation, SetBook, SetPolicy, SetRecordType, TypeAcceptance,
    },
    keyed::Edit,
    private::{CustodyChange, PrivateEdit, PrivateRecord},
    registry::{Agreement, MemberStatus},
    transaction::Operation,
    types::RulesVersion,
};

/// The entry or other thing that an operation was about, and what happened to it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Summary {
    pub whom: String,
    pub what: &'static str,
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.whom, self.what)
    }
}

const OLD_CERTIFICATES: &str = "From rules version 5 on, this revokes the admins' earlier \
                                certificates; before that, they still read until the new admin \
                                runs minidlt user revoke-certificates";

/// Returns the consequences of an operation that its signers should know, and that its JSON does
/// not show.
pub fn advice(operation: &Operation) -> Option<String> {
    match operation {
        Operation::Contract(change) => match &**change {
            ContractChange::Approve(PendingProposal { name, .. }) => Some(format!(
                "to see the module that this puts in force: minidlt contract show {name}"
            )),
            _ => None,
        },
        Operation::Custody(change) => match &**change {
            CustodyChange::Purge(purge) => Some(format!(
                "this destroys the copies of {}; removed members keep theirs and, from rules \
                 version 5 on, so do former holders",
                purge.holders.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
            )),
            CustodyChange::Share(_) => None,
        },
        Operation::Decide(decision) => decision.restatement().map(|restated| {
            format!(
                "this restates the accounts of {} in book {}: its `lines` count in place of lost \
                 movements, and a lost payment without a line counts as never made; compare them \
                 with your own documents",
                restated.organisation, restated.book
            )
        }),
        Operation::Change(change) => match &**change {
            Change::Join(join)
                if join.request.replaces_recovery_key(RulesVersion::LATEST) =>
            {
                Some(format!(
                    "whoever has this new recovery key controls {}; sign only if it has itself, \
                     not through its host, told you the fingerprint {}",
                    join.request.organisation,
                    join.request.fingerprint()
                ))
            }
            Change::Join(join) if join.request.moves && join.request.host.is_some() => {
                Some(format!("{}. {OLD_CERTIFICATES}", terms(&join.request)))
            }
            Change::Join(join) => Some(terms(&join.request)),
            Change::ReplaceAdmin(replace) => {
                let admin = &replace.request.admin;
                let key = replace.request.public_key;
                Some(format!(
                    "this gives {admin} control of its organisation, and suspends its other \
                     admins; sign only if whoever is to run {} has confirmed the key {key}, for example by phone. \
                     {OLD_CERTIFICATES}",
                    admin.organisation
                ))
            }
            Change::ChangeOrganisation(ChangeOrganisation { organisation, ca: None, .. }) => {
                Some(format!(
                    "this drops the former CA of {organisation}: its nodes and users that still \
                     have a certificate of that one are cut off"
                ))
            }
            Change::ChangeOrganisation(ChangeOrganisation {
                organisation, ca: Some(_), ..
            }) => Some(format!(
                "beside the new CA, {organisation} keeps only the one that it has now: its nodes \
                 and users that still have a certificate of an earlier one are cut off"
            )),
            Change::SetPolicy(set) if adopts_pinned_links(set) => Some(
                "this cannot be undone, and nodes without this version cannot follow; if the ledger \
                 is on version 5 or earlier, it also pins each type whose records a step can link: \
                 see earlier-rules.md in the manual"
                    .into(),
            ),
            Change::SetBook(set) => joined(&book_terms(set)),
            Change::CloseBook(close) => Some(format!(
                "this makes the balances of book {} final through {}, and cannot be undone; \
                 corrections then need a later date",
                close.name, close.through
            )),
            Change::SetDefinitions(set) => {
                let mut terms = Vec::new();
                for acceptance in &set.accepts {
                    terms.push(format!(
                        "an admin who signs this lets {} see new revisions of type {} that the \
                         admin's organisation holds",
                        added_parties(acceptance),
                        acceptance.name
                    ));
                }
                terms
                    .extend(set.parts().filter_map(|part| advice(&Operation::Change(part.into()))));
                joined(&terms)
            }
            Change::SetRecordType(set) => {
                joined(&move_options::describe(&set.keyed.as_ref()?.moves))
            }
            Change::AcceptRecordType(accept) => {
                let added = accept
                    .holders
                    .iter()
                    .cloned()
                    .chain(accept.readers.iter().map(ToString::to_string));
                let added = added.into_iter().collect::<Vec<_>>().join(", ");
                let name = &accept.name;
                Some(format!(
                    "this lets {added} see new revisions of type {name} that {} holds",
                    accept.organisation
                ))
            }
            _ => None,
        },
        _ => None,
    }
}

fn added_parties(acceptance: &TypeAcceptance) -> String {
    acceptance.entries().collect::<Vec<_>>().join(", ")
}

fn adopts_pinned_links(set: &SetPolicy) -> bool {
    let Some(agreement) = Agreement::of_policy(&set.name) else { return false };
    agreement.version.pins_later_links() && set.policy != Agreement::withdrawn()
}

fn joined(parts: &[String]) -> Option<String> {
    (!parts.is_empty()).then(|| parts.join("; "))
}

fn book_terms(set: &SetBook) -> Vec<String> {
    let name = &set.name;
    let mut terms = Vec::new();
    if let Some(keeper) = &set.keeper {
        terms.push(format!(
            "book {name} is private: its keeper {keeper} sees all of it, and nothing moves without \
             it"
        ));
    }

    if let Some(authority) = set.authority.as_ref() {
        terms.push(powers(name, authority));
        terms.extend(
            (set.issue.is_none() && set.assets.is_none())
                .then(|| "it also issues, and gives credit".into()),
        );
        terms.push("no majority can replace it".into());
    }
    terms.extend(set.dated.then(|| format!("moves in book {name} can be dated in the past")));
    terms
}

impl From<&Operation> for Summary {
    fn from(operation: &Operation) -> Self {
        match operation {
            Operation::Change(change) => change.as_ref().into(),
            Operation::Custody(change) => {
                let what =
                    if matches!(**change, CustodyChange::Share(_)) { "shared" } else { "purged" };
                Self { whom: format!("private record {}", change.record()), what }
            }
            Operation::Private(private) => private.as_ref().into(),
            Operation::Batch(batch) => {
                let edits = batch.edits.chunks(1).map(Self::from);
                let mut kinds =
                    edits.chain(batch.private.iter().map(Self::from)).map(|one| one.what);
                let what = kinds
                    .next()
                    .filter(|first| kinds.all(|kind| kind == *first))
                    .unwrap_or("changed");
                Self {
                    whom: format!(
                        "the batch of {} records",
                        batch.edits.len() + batch.private.len()
                    ),
                    what,
                }
            }
            Operation::Record { .. } => Self { whom: "the record".into(), what: "kept" },
            Operation::Revise(edits) => edits.as_slice().into(),
            Operation::Decide(decision) => match decision.restatement() {
                Some(restated) => Self {
                    whom: format!("book {} for {}", restated.book, restated.organisation),
                    what: "restated",
                },
                None => Self { whom: "the decision".into(), what: "made" },
            },
            Operation::Evidence(_) => Self { whom: "the evidence".into(), what: "kept" },
            Operation::Contract(change) => change.as_ref().into(),
            Operation::Invoke(invoke) => {
                Self { whom: format!("contract {}", invoke.contract), what: "invoked" }
            }
            Operation::Withdraw(withdrawal) => Self {
                whom: format!("the signature of {} on {}", withdrawal.user, withdrawal.proposal),
                what: "withdrawn",
            },
        }
    }
}

impl From<&PrivateRecord> for Summary {
    fn from(private: &PrivateRecord) -> Self {
        let what = match private.keyed {
            None | Some(PrivateEdit::Secret) => "kept",
            Some(PrivateEdit::Create { .. }) => "created",
            Some(PrivateEdit::Amend { .. }) => "amended",
            Some(PrivateEdit::Cancel { .. }) => "cancelled",
        };
        Self { whom: "the private record".into(), what }
    }
}

impl From<&[Edit]> for Summary {
    fn from(edits: &[Edit]) -> Self {
        let mut kinds = edits.iter().map(|edit| match (&edit.before, &edit.content) {
            (None, _) => "created",
            (Some(_), Some(_)) => "amended",
            (Some(_), None) => "cancelled",
        });
        let what =
            kinds.next().filter(|first| kinds.all(|kind| kind == *first)).unwrap_or("changed");

        let whom = match edits {
            [one] => format!("the {}", one.record_type),
            all => format!("the batch of {} records", all.len()),
        };
        Self { whom, what }
    }
}

impl From<&ContractChange> for Summary {
    fn from(change: &ContractChange) -> Self {
        let what = match change {
            ContractChange::Deploy(_) => "deployed",
            ContractChange::Approve(_) => "approved",
            ContractChange::Withdraw(_) => "rid of what was proposed",
            ContractChange::Update(_) => "updated",
            ContractChange::Disable(_) => "disabled",
            ContractChange::Enable(_) => "enabled",
        };
        Self { whom: format!("contract {}", change.name()), what }
    }
}

impl From<&Change> for Summary {
    fn from(change: &Change) -> Self {
        let (whom, what) = match change {
            Change::EnrolUser(enrol) => (format!("user {}", enrol.user), "enrolled"),
            Change::ChangeUser(change @ ChangeUser { user, public_key, .. }) => {
                (format!("user {user}"), changed(change.standing, public_key.is_some()))
            }
            Change::EnrolNode(enrol) => (format!("node {}", enrol.node), "enrolled"),
            Change::ChangeNode(change @ ChangeNode { node, public_key, .. }) => {
                (format!("node {node}"), changed(change.standing, public_key.is_some()))
            }
            Change::Join(join) if join.request.replaces_recovery_key(RulesVersion::LATEST) => {
                (format!("organisation {}", join.request.organisation), "given a new recovery key")
            }
            Change::Join(join) => (
                format!("organisation {}", join.request.organisation),
                if join.request.moves { "moved" } else { "added" },
            ),
            Change::RevokeCertificates(revoke) => {
                (format!("certificates of {}", revoke.member), "revoked")
            }
            Change::ReplaceAdmin(replace) => {
                (format!("user {}", replace.request.admin), "made the only admin")
            }
            Change::SetVote(set) => (
                format!("organisation {}", set.organisation),
                if set.votes { "given a vote" } else { "left without a vote" },
            ),
            Change::AddOrganisation(AddOrganisation { organisation, .. }) => {
                (format!("organisation {organisation}"), "added")
            }
            Change::ChangeOrganisation(ChangeOrganisation { organisation, ca, .. }) => {
                let what = if ca.is_some() { "given another CA" } else { "rid of its former CA" };
                (format!("organisation {organisation}"), what)
            }
            Change::RemoveOrganisation(RemoveOrganisation { organisation, .. }) => {
                (format!("organisation {organisation}"), "removed")
            }
            Change::SetPolicy(set) => match Agreement::of_policy(&set.name) {
                Some(agreed) if set.policy == agreed.policy().1 => {
                    (format!("version {} of the rules", agreed.version), "agreed on")
                }
                Some(agreed) => {
                    (format!("consent to version {} of the rules", agreed.version), "withdrawn")
                }
                None => (format!("policy {}", set.name), "set"),
            },
            Change::AcceptRecordType(accept) => {
                (format!("record type {}", accept.name), "accepted")
            }
            Change::SetBook(set) => (format!("book {}", set.name), "set"),
            Change::CloseBook(close) => {
                (format!("book {}: the period through {}", close.name, close.through), "closed")
            }
            Change::SetDefinitions(set) => (
                set.parts().map(|part| Self::from(&part).whom).collect::<Vec<_>>().join(", "),
                "set",
            ),
            Change::SetRecordType(SetRecordType { name, standing, .. }) => {
                let what = match standing {
                    Some(MemberStatus::Suspended) => "suspended",
                    Some(MemberStatus::Revoked) => "revoked",
                    Some(MemberStatus::Active) => "resumed",
                    None => "set",
                };
                (format!("record type {name}"), what)
            }
        };

        Self { whom, what }
    }
}

fn changed(standing: Option<MemberStatus>, has_new_key: bool) -> &'static str {
    match standing {
        Some(MemberStatus::Active) => "resumed",
        Some(MemberStatus::Suspended) => "suspended",
        Some(MemberStatus::Revoked) => "revoked",
        None if has_new_key => "given another key",
        None => "changed",
    }
}

/// Describes how an organisation joins or moves, and names the fingerprint that signers must
/// confirm.
fn terms(
    request @ JoinRequest { organisation, host, first_node, votes, moves, .. }: &JoinRequest,
) -> String {
    let what = match (moves, votes) {
        (true, _) => {
            "moves, with all users but its admin suspended (give them new keys before resuming \
             them)"
        }
        (false, true) => "joins with a vote",
        (false, false) => "joins without a vote",
    };
    let place = match (host, first_node) {
        (Some(host), _) => format!("hosted by {host}"),
        (_, Some(node)) if node.validator => "with its own node, which becomes a validator".into(),
        _ => "with its own node".into(),
    };

    let mut accepts = String::new();
    for acceptance in request.accepts.as_slice() {
        accepts +=
            &format!(", accepting {} in type {}", added_parties(acceptance), acceptance.name);
    }

    format!(
        "{organisation} {what}, {place}{accepts}; sign only if it has told you the fingerprint {}",
        request.fingerprint()
    )
}
