//! `minidlt policy`: lists and sets policies, and shows which of them a transaction meets.

mod accept;

use std::{
    io::{self, Write},
    path::PathBuf,
};

use minidlt_client::{
    block_on,
    changes::{check_signed, read_draft},
};
use minidlt_protocol::{
    governance::{Change, SetPolicy},
    registry::{Agreement, EntryKey, policies},
    types::Name,
};
use minidlt_wire::{Explanation, NeededPolicy};
use thiserror::Error;

use self::accept::Accept;
use crate::{
    change::{author::Author, comparison},
    entries::{EntryAction, Kind},
    failure::Failure,
    flags::{connect::ConnectNode, policy},
    say,
};

/// Set, list and explain signing policies
#[derive(Debug, clap::Args)]
pub struct PolicyCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    Set(Set),
    Accept(Accept),
    Explain(Explain),
    #[command(flatten)]
    Entry(EntryAction),
}

/// Set a policy
///
/// Examples are '{"majority": "admin"}' and '{"at_least": 2, "of": [{"organisation": "Org01",
/// "role": "admin"}, …]}'.
#[derive(Debug, clap::Args)]
struct Set {
    #[command(flatten)]
    author: Author,
    /// The policy's name: orderers, organisations, policies, private.purge or hosted-members
    #[arg(value_name = "NAME")]
    name: Name,
    /// The required signatures, as JSON or a JSON file
    #[arg(value_name = "FILE|JSON")]
    policy: String,
}

/// Show what a transaction changes, which policies apply, and which signatures satisfy them
///
/// Exits with 0 only if all policies are satisfied.
#[derive(Debug, clap::Args)]
struct Explain {
    #[command(flatten)]
    connect: ConnectNode,
    /// A transaction file written with --out
    #[arg(value_name = "FILE")]
    file: PathBuf,
}

/// A transaction that cannot be committed as it is.
#[derive(Debug, Error)]
#[error("it would be refused now: {0}")]
struct NotYet(String);

/// A misspelt name would leave the intended policy as it is.
#[derive(Debug, Error)]
#[error(
    "nothing uses a policy '{name}', so it would have no effect; write one of {}",
    policies::IN_USE.join(", "),
    name = .0
)]
struct UnusedPolicy(Name);

impl PolicyCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::Set(set) => set.run(),
            Action::Accept(accept) => accept.run(),
            Action::Explain(explain) => explain.run(),
            Action::Entry(action) => action.run(Kind::Policy),
        }
    }
}

impl Set {
    fn run(self) -> Result<(), Failure> {
        let policy = policy::parse(&self.policy)?;
        let name = self.name;
        if !is_used(&name) {
            return Err(Failure::usage(UnusedPolicy(name)));
        }
        self.author.make(async |node| {
            // A policy that every network has gets its first revision when it is first set.
            let revision = node.revision(&EntryKey::Policy(name.clone())).await?;
            Ok(Change::SetPolicy(SetPolicy { name, revision, policy }))
        })
    }
}

fn is_used(name: &Name) -> bool {
    policies::IN_USE.contains(&name.as_str()) || Agreement::of_policy(name).is_some()
}

impl Explain {
    fn run(self) -> Result<(), Failure> {
        block_on(async {
            let session = self.connect.session()?;
            let draft = read_draft(&self.file, &session.user.network)?;
            check_signed(&draft, &self.file)?;
            let (node, _) = session.first_alive().await?;
            let explained = node.explain(&draft).await?;
            let mut out = say::out();
            if explained.policies.is_empty() {
                writeln!(out, "it needs no endorsement")?;
            }
            explained.policies.iter().try_for_each(|needed| show(&mut out, needed))?;
            if !explained.waits_for.is_empty() {
                writeln!(out, "it waits for {}", explained.waits_for)?;
            }
            comparison::show(&node, &draft.body.operation).await?;
            explained.refusal.map_or(Ok(()), |refusal| Err(Failure::failed(NotYet(refusal.detail))))
        })
    }
}

/// Prints a policy as a tree of its parts.
pub fn show(
    out: &mut impl Write,
    NeededPolicy { policy, explanation: part }: &NeededPolicy,
) -> io::Result<()> {
    // A record type's policy has no name of its own.
    let of = if policy.contains(' ') { "of " } else { "" };
    writeln!(out, "policy {of}{policy}: {}", if part.met { "met" } else { "not met" })?;
    show_part(out, part, 1)
}

fn show_part(out: &mut impl Write, part: &Explanation, depth: usize) -> io::Result<()> {
    // Its parts name the organisations, which says more than where the records have them.
    let rule = match (&part.organisation_in, part.parts.as_slice()) {
        (None, _) | (_, []) => part.rule.clone(),
        (Some(_), [only]) => return show_part(out, only, depth),
        (Some(_), all) => format!("{0} of these {0}", all.len()),
    };
    let mark = if part.met { "met" } else { "missing" };
    let by: Vec<String> = part.by.iter().map(ToString::to_string).collect();
    let by = if by.is_empty() { String::new() } else { format!(": {}", by.join(", ")) };
    writeln!(out, "{:indent$}{mark:<8}{rule}{by}", "", indent = 2 * depth)?;
    part.parts.iter().try_for_each(|part| show_part(out, part, depth + 1))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn policy_is_shown_as_a_tree() {
        let needed: NeededPolicy = serde_json::from_value(json!({
            "policy": "policies",
            "met": false,
            "rule": "2 of these 2",
            "parts": [
                {
                    "met": true,
                    "rule": "admin of Org01",
                    "by": [{"name": "admin", "organisation": "Org01"}],
                },
                {
                    "met": false,
                    "rule": "…",
                    "organisation_in": "/to",
                    "parts": [{"met": false, "rule": "admin of Org02"}],
                }
            ]
        }))
        .unwrap();
        let mut out = Vec::new();
        show(&mut out, &needed).unwrap();
        assert_eq!(
            String::from_utf8(out).unwrap(),
            "policy policies: not met\n  missing 2 of these 2\n    met     admin of Org01: \
             admin@Org01\n    missing admin of Org02\n"
        );
    }
}
