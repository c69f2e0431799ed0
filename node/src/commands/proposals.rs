//! `minidlt proposals`: transactions that wait at the nodes for the endorsements of people.

use std::io::Write as _;

use minidlt_client::{
    ClientError, NodeClient, Session,
    api::proposals::{Proposal, missing},
    block_on,
    changes::{self, Summary},
    keyed::Keys,
    time::rfc3339,
};
use minidlt_protocol::{draft::Draft, transaction::Operation, types::Hash};
use minidlt_wire::{WaitingProposals, WholeProposal};
use serde::Deserialize as _;
use serde_json::json;

use super::{endorse, policy};
use crate::{
    change::{
        author::warn_if_cut_off,
        commit::{NotCommitted, follow},
        comparison,
    },
    failure::Failure,
    flags::{connect::ConnectNode, keys::signing_key},
    output::nobody_reads,
    say::{self, one_line},
};

/// How much of an operation is printed in a list.
const LISTED_CHARS: usize = 160;

/// List, sign and withdraw transactions that wait for the signatures of people
///
/// Commands that make changes propose them with --propose.
#[derive(Debug, clap::Args)]
pub struct ProposalsCommand {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, clap::Subcommand)]
enum What {
    List(List),
    Show(Show),
    Sign(Sign),
    Withdraw(Withdraw),
}

/// List what waits for signatures, and for whose
#[derive(Debug, clap::Args)]
struct List {
    #[command(flatten)]
    connect: ConnectNode,
    /// List only what waits for your signature
    #[arg(long)]
    mine: bool,
    /// Go on, and list each proposal that comes or changes
    #[arg(long)]
    follow: bool,
}

/// Show what a proposal does, and which signatures it has and needs
#[derive(Debug, clap::Args)]
struct Show {
    #[command(flatten)]
    one: One,
}

/// Show what a proposal does, and sign it
///
/// It takes the whole id, so that nobody can put another proposal in its place.
///
/// When nobody's signature is missing any more, the nodes submit it, and this waits until it is committed.
#[derive(Debug, clap::Args)]
struct Sign {
    #[command(flatten)]
    connect: ConnectNode,
    /// The proposal's id
    #[arg(value_name = "ID")]
    id: Hash,
}

/// Withdraw a proposal of your own, or as an admin one of your organisation
///
/// Who has a copy of it, signed by all, could still submit it.
#[derive(Debug, clap::Args)]
struct Withdraw {
    #[command(flatten)]
    one: One,
}

#[derive(Debug, clap::Args)]
struct One {
    #[command(flatten)]
    connect: ConnectNode,
    /// The proposal's id, or its first digits
    #[arg(value_name = "ID", value_parser = id)]
    id: String,
}

fn id(text: &str) -> Result<String, String> {
    let is_id = (4..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_id { Ok(text.to_ascii_lowercase()) } else { Err("expected 4 to 64 hexadecimal digits".into()) }
}

impl ProposalsCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.what {
            What::List(list) => block_on(list.run()),
            What::Show(Show { one }) => block_on(one.show()),
            What::Sign(sign) => block_on(sign.run()),
            What::Withdraw(Withdraw { one }) => block_on(one.withdraw()),
        }
    }
}

impl List {
    async fn run(self) -> Result<(), Failure> {
        let node = self.connect.node().await?;
        let (mut known, mut before) = (None, Vec::new());
        loop {
            let WaitingProposals { changes, proposals, .. } = tokio::select! {
                found = node.proposals(known) => found?,
                () = nobody_reads() => return Ok(()),
            };
            let (mut lines, keys) = (Vec::new(), Keys::of_node(&node).await);
            for proposal in proposals.iter().filter(|proposal| proposal.asks_you || !self.mine) {
                lines.push(line_of(proposal, &keys));
            }
            let mut out = say::lines();
            lines.iter().filter(|line| !before.contains(*line)).try_for_each(|line| writeln!(out, "{line}"))?;
            if !self.follow {
                if lines.is_empty() {
                    say::note(if self.mine {
                        "nothing waits for your signature"
                    } else {
                        "nothing waits for signatures"
                    });
                }
                return Ok(());
            }
            (known, before) = (Some(changes), lines);
        }
    }
}

fn line_of(proposal: &Proposal, keys: &Keys) -> String {
    let Proposal { id, author, .. } = proposal;
    let does = proposal.operation.as_ref().map_or("a large operation: show it".into(), |does| {
        // Of what contracts are changed by, a list has only a summary.
        let text = one_line(&match Operation::deserialize(does) {
            Ok(Operation::Revise(edits)) => {
                edits.iter().map(|edit| keys.tell(edit, &author.organisation)).collect::<Vec<_>>().join("; ")
            }
            Ok(operation) => {
                let Summary { whom, what } = Summary::from(&operation);
                format!("{whom}, to be {what}: {does}")
            }
            Err(_) => does.to_string(),
        });
        match text.char_indices().nth(LISTED_CHARS) {
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text,
        }
    });
    let waits = match missing(proposal) {
        _ if let Some(refusal) = &proposal.refusal => format!("it would be refused: {}", refusal.detail),
        _ if proposal.complete => "all have signed".into(),
        missing if proposal.asks_you => format!("waits for {missing}; to sign it: minidlt proposals sign {id}"),
        missing => format!("waits for {missing}"),
    };
    let signed: Vec<String> = proposal.endorsers.iter().map(|who| format!("{who} has signed; ")).collect();
    let until = rfc3339(proposal.expires);
    format!("{id}  {author}  until {until}\n  {does}\n  {}{}", signed.concat(), one_line(&waits))
}

impl One {
    async fn find(&self) -> Result<(Session, NodeClient, Hash), Failure> {
        let session = self.connect.session()?;
        let (node, _) = session.first_alive().await?;
        if let Ok(id) = self.id.parse() {
            return Ok((session, node, id));
        }
        let all = node.proposals(None).await?.proposals;
        let found: Vec<Hash> = all.iter().map(|one| one.id).filter(|id| id.to_string().starts_with(&self.id)).collect();
        match found[..] {
            [id] => Ok((session, node, id)),
            [] => Err(ClientError::Usage(format!("no proposal that waits begins with {}", self.id)).into()),
            _ => Err(ClientError::Usage(format!("several proposals begin with {}: give more digits", self.id)).into()),
        }
    }

    async fn show(self) -> Result<(), Failure> {
        let (session, node, id) = self.find().await?;
        let (proposal, draft) = fetch(&session, &node, &id).await?;
        endorse::show(&draft, &Keys::of_node(&node).await)?;
        comparison::show(&node, &draft.body.operation).await?;
        let mut out = say::out();
        proposal.policies.iter().try_for_each(|needed| policy::show(&mut out, needed))?;
        match proposal.refusal {
            Some(refusal) if proposal.complete => Err(Failure::failed(NotCommitted::Refused(refusal.detail))),
            Some(refusal) => Ok(writeln!(out, "it would be refused: {}", refusal.detail)?),
            None => Ok(()),
        }
    }

    async fn withdraw(self) -> Result<(), Failure> {
        let (_, node, id) = self.find().await?;
        node.withdraw_proposal(&id).await?;
        writeln!(say::out(), "proposal {id} withdrawn")?;
        Ok(())
    }
}

impl Sign {
    async fn run(self) -> Result<(), Failure> {
        let session = self.connect.session()?;
        let (node, _) = session.first_alive().await?;
        let (proposal, mut draft) = fetch(&session, &node, &self.id).await?;
        endorse::show(&draft, &Keys::of_node(&node).await).map_err(endorse::unseen)?;
        comparison::show(&node, &draft.body.operation).await.map_err(endorse::unseen)?;
        if !proposal.asks_you {
            let missing = if proposal.complete { "nobody".into() } else { missing(&proposal) };
            let text = format!("your signature is not asked for; it waits for {missing}");
            return Err(Failure::failed(ClientError::Usage(text)));
        }
        warn_if_cut_off(&draft.body.operation, &node).await;
        let signature = signing_key(&session.user)?.sign(&draft.statement());
        changes::endorse(&mut draft, &session.user.identity, signature).map_err(Failure::failed)?;
        let proposal = node.propose(&draft).await?;
        let waits = if proposal.complete { "nobody any more".into() } else { missing(&proposal) };
        writeln!(say::out(), "signed by {}; it waits for {waits}", session.user.identity)?;
        if proposal.complete { follow(&node, &draft).await } else { Ok(()) }
    }
}

/// A proposal, and the transaction that is signed. What people see of it is read from the signed bytes.
async fn fetch(session: &Session, node: &NodeClient, id: &Hash) -> Result<(Proposal, Draft), Failure> {
    let WholeProposal { proposal, transaction, .. } = node.proposal(id).await?;
    let draft = Draft::from_json(json!(transaction), &session.user.network).map_err(Failure::failed)?;
    if draft.id != *id {
        let what = "another transaction".into();
        return Err(ClientError::Unexpected { url: node.url().to_string(), what }.into());
    }
    Ok((proposal, draft))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listed_proposal_says_whom_it_waits_for() {
        let proposal = |asks_you: bool| {
            let leaf = |met: bool, rule: &str| json!({"met": met, "rule": rule});
            let parts = [leaf(true, "admin of Org01"), leaf(false, "admin of Org02"), leaf(false, "admin of Org03")];
            serde_json::from_value::<Proposal>(json!({
                "id": "ab".repeat(32), "author": {"name": "admin", "organisation": "Org01"}, "created": 0, "expires": 0,
                "operation": {"change": {}}, "endorsers": [], "complete": false, "refusal": null, "asks_you": asks_you,
                "policies": [{"policy": "policies", "met": false, "rule": "all of these 3", "parts": parts}],
            }))
            .unwrap()
        };
        let line_of = |proposal: &Proposal| line_of(proposal, &Keys::default());
        let line = line_of(&proposal(false));
        assert_eq!(
            line,
            format!(
                "{}  admin@Org01  until 1970-01-01T00:00:00.000Z\n  {{\"change\":{{}}}}\n  waits for admin of Org02, admin \
                 of Org03",
                "ab".repeat(32)
            )
        );
        assert!(line_of(&proposal(true)).ends_with(&format!("to sign it: minidlt proposals sign {}", "ab".repeat(32))));
        let set = json!({"change": {"set_policy": {"name": "rules.2", "policy": {"majority": "admin"}}}});
        let rules = line_of(&Proposal { operation: Some(set), ..proposal(true) });
        assert!(rules.contains("\n  version 2 of the rules, to be agreed on: {\"change\":"), "{rules}");
    }
}
