//! Submits or proposes a signed transaction, follows it until it is decided, and prints what came
//! of it.

use std::{
    fmt::Display,
    io::Write as _,
    slice,
    time::{Duration, Instant},
};

use minidlt_client::{
    ClientError, NodeClient,
    api::attachments::AttachmentFile,
    api::{
        proposals::{Proposal, is_lack_of_signatures, missing},
        transactions::TransactionOutcome,
    },
    changes::{Summary, decide_with, result_of},
    counted,
    keyed::Audiences,
    proposals::{Proposer, fate},
};
use minidlt_networks::interrupt::{Interrupts, Signal};
use minidlt_protocol::{
    contract::{ContractChange, ContractStatus},
    draft::Draft,
    state::ExecutionResult,
    transaction::Operation,
    types::{Hash, Height, Name},
};
use minidlt_wire::{Objection, PolicyReport};
use thiserror::Error;

use crate::{
    failure::Failure,
    say::{self, one_line},
};

/// How long a command waits until a proposal with all signatures is committed.
pub const PATIENCE: Duration = Duration::from_secs(60);

/// Why a submitted change has no effect.
#[derive(Debug, Error)]
enum NotDone {
    #[error("{whom} is not {what}: the transaction failed in block {height}: {reason}")]
    Failed { whom: String, what: &'static str, height: Height, reason: String },
    #[error("{whom} is not {what}: {reason}")]
    Undone { whom: String, what: &'static str, reason: String },
    #[error("interrupted by {signal}: transaction {id} is undecided, it may yet be committed")]
    Interrupted { signal: Signal, id: Hash },
}

/// The people who must sign, in the node's words.
#[derive(Debug, Error)]
#[error("this needs the signature of {0}; use --propose to collect signatures")]
pub struct NeedsPeople(pub String);

/// Warns of a refusal that endorsements cannot prevent.
pub fn warn_if_hopeless(Objection { kind, detail, .. }: &Objection) {
    if !is_lack_of_signatures(kind) {
        warn_of_refusal(detail);
    }
}

/// Warns before others endorse a transaction in vain. This is no error, because the reason may be
/// gone by the time it is sent.
pub fn warn_of_refusal(reason: impl Display) {
    say::warn(format_args!("it would be refused now: {reason}"));
}

/// Says how many of the records that a check has found would be public.
pub fn note_public(records: u64, private: &Audiences) {
    let count = records.saturating_sub(private.row_count() as u64);
    if count > 0 {
        say::note(format_args!("{} public to all members", counted(count, "record")));
    }
}

pub fn warn_of_outsider(party: &Name) {
    say::warn(format_args!(
        "{party} is named as a party but will not hold the record, so it can neither see it nor \
         act on it; a party joins only through an accepted entry in the type's `private.holders`"
    ));
}

/// Submits a transaction, and waits until it is decided.
pub async fn submit(
    nodes: &[NodeClient],
    draft: &Draft,
    files: &[AttachmentFile],
) -> Result<(), Failure> {
    let mut interrupts = Interrupts::listen()?;
    let bytes = draft.to_bytes();
    let fate = tokio::select! {
        fate = decide_with(nodes, &draft.id, &bytes, files) => fate,
        signal = interrupts.next() => {
            return Err(Failure::interrupted(signal, NotDone::Interrupted { signal, id: draft.id }));
        }
    };

    let lacks_signatures = |error: &ClientError| match error {
        ClientError::Refused { problem, .. } => is_lack_of_signatures(problem.kind()),
        _ => false,
    };
    let fate = match fate {
        Err(error) if lacks_signatures(&error) && waits_for_people(nodes, draft).await => {
            let flag = if matches!(draft.body.operation, Operation::Decide(_)) {
                "--out"
            } else {
                "--propose"
            };
            return Err(Failure::failed(ClientError::Usage(format!(
                "{error}; use {flag} to collect signatures"
            ))));
        }
        fate => fate?,
    };
    report(nodes, draft, fate).await
}

/// Prints what became of a submitted transaction, and fails unless it took effect.
pub async fn report(
    nodes: &[NodeClient],
    draft: &Draft,
    fate: TransactionOutcome,
) -> Result<(), Failure> {
    let line =
        described(summary(nodes, &draft.body.operation).await, fate).map_err(Failure::failed)?;
    let standing = match &draft.body.operation {
        Operation::Contract(change) => standing(nodes, change, &draft.id).await,
        _ => String::new(),
    };
    let line = format!("{line}{standing}");

    // The transaction is committed. If printing fails, the user must still learn that, or they
    // might repeat it.
    writeln!(say::out(), "{line}").inspect_err(|_| say::note(&line))?;
    Ok(())
}

/// Whether a command that ends with this failure has told what became of its transaction.
pub fn is_decided(failure: &Failure) -> bool {
    if let Some(error) = failure.cause::<ClientError>() {
        let is_refusal = matches!(error, ClientError::Refused { .. } | ClientError::Usage(_));
        return is_refusal && !error.may_be_this_nodes();
    }

    let has_no_effect =
        matches!(failure.cause(), Some(NotDone::Failed { .. } | NotDone::Undone { .. }));
    has_no_effect || failure.code() == 0
}

async fn waits_for_people(nodes: &[NodeClient], draft: &Draft) -> bool {
    for node in nodes {
        if let Ok(report) = node.explain(draft).await {
            return !report.waits_for.is_empty();
        }
    }
    false
}

/// Says whether a contract is in force after this transaction deployed or updated it, and if not,
/// what to do. Empty if no node answers.
async fn standing(nodes: &[NodeClient], change: &ContractChange, id: &Hash) -> String {
    let (name, before) = match change {
        ContractChange::Deploy(deploy) => (&deploy.name, None),
        ContractChange::Update(update) => (&update.name, Some(update.revision)),
        _ => return String::new(),
    };

    for node in nodes {
        let Ok(Some(entry)) = node.contract(name).await else { continue };
        if entry.proposal == Some(*id) {
            return format!(
                ", proposed and not in force yet; to approve it: minidlt contract approve {name} \
                 {id}; where several have to sign, add --propose"
            );
        }
        // A node that does not have the block yet shows the contract as it was.
        if entry.standing != ContractStatus::Proposed && Some(entry.revision) > before {
            return ", in force".into();
        }
    }
    String::new()
}

/// Summarises an operation. A record of a private type is named by its type. Other private records
/// remain "the private record", which scripts may expect.
pub async fn summary(nodes: &[NodeClient], operation: &Operation) -> Summary {
    let mut summary = Summary::from(operation);
    if let Operation::Private(private) = operation
        && let (Some(name), Some(_)) = (&private.record_type, private.keyed)
    {
        for node in nodes {
            let Ok(types) = node.keyed_types().await else { continue };
            if types.get(name).is_some_and(|rules| rules.private.is_some()) {
                summary.whom = format!("the {name}");
            }
            break;
        }
    }
    summary
}

/// Prints what became of a transaction.
async fn print_fate(
    node: &NodeClient,
    operation: &Operation,
    fate: TransactionOutcome,
) -> Result<(), Failure> {
    let line = described(summary(slice::from_ref(node), operation).await, fate)
        .map_err(Failure::failed)?;
    writeln!(say::out(), "{line}")?;
    Ok(())
}

fn described(done: Summary, fate: TransactionOutcome) -> Result<String, NotDone> {
    let Summary { whom, what } = done;
    match result_of(fate) {
        Ok((height, ExecutionResult::Returned(output))) if !output.result.is_empty() => {
            Ok(format!("{whom} {what} in block {height}: {}", one_line(&output.result)))
        }
        Ok((height, ExecutionResult::Ok | ExecutionResult::Returned(_))) => {
            Ok(format!("{whom} {what} in block {height}"))
        }
        Ok((height, ExecutionResult::Failed { reason })) => {
            Err(NotDone::Failed { whom, what, height, reason })
        }
        Err(reason) => Err(NotDone::Undone { whom, what, reason }),
    }
}

/// Why a proposal that everybody has signed is not committed.
#[derive(Debug, Error)]
pub enum NotCommitted {
    #[error("all have signed, but it would be refused now: {0}")]
    Refused(String),
    #[error(
        "all have signed, but the author's nodes have not submitted it yet; they will when they \
         are back"
    )]
    NotSubmitted,
}

/// Proposes a transaction. If no person has to sign it, it is submitted.
pub async fn propose(proposer: &Proposer<'_>, draft: &Draft) -> Result<(), Failure> {
    let Proposer { session, node, replaces, .. } = *proposer;
    if replaces.is_none() {
        let PolicyReport { refusal, waits_for, .. } = node.explain(draft).await?;
        match refusal {
            Some(refusal) if !is_lack_of_signatures(&refusal.kind) => warn_if_hopeless(&refusal),
            Some(_) if !waits_for.is_empty() => proposer.correct_earlier(draft).await?,
            _ => return submit(&session.nodes, draft, proposer.attached).await,
        }
    }

    let proposal = proposer.propose(draft).await?;
    if proposal.complete {
        // The same proposal was already waiting, and the others had signed it.
        return follow(node, draft).await;
    }

    let Summary { whom, what } = summary(slice::from_ref(node), &draft.body.operation).await;
    Ok(writeln!(say::out(), "{whom}: proposed to be {what}; {}", invitation(&proposal))?)
}

/// Says who must still sign a proposal, and how. Scripts take the id from the end of this text.
pub fn invitation(proposal: &Proposal) -> String {
    format!("waits for {}; to sign it: minidlt proposals sign {}", missing(proposal), proposal.id)
}

pub fn signed_equal(proposal: &Proposal) -> String {
    let status = if proposal.complete {
        "is complete".into()
    } else {
        format!("waits for {}", missing(proposal))
    };
    format!("signed the equal proposal {} of {}; it {status}", proposal.id, proposal.author)
}

/// Waits until a proposal that has all signatures is committed, and prints what came of it.
pub async fn follow(node: &NodeClient, draft: &Draft) -> Result<(), Failure> {
    print_fate(
        node,
        &draft.body.operation,
        decided(node, &draft.id, Instant::now() + PATIENCE).await?,
    )
    .await
}

/// Waits until `deadline` for the outcome of a proposal that has all signatures.
pub async fn decided(
    node: &NodeClient,
    id: &Hash,
    deadline: Instant,
) -> Result<TransactionOutcome, Failure> {
    if let Some(outcome) = fate(node, id, deadline).await? {
        return Ok(outcome);
    }
    let refusal = node.proposal_or_ended(id).await?.proposal.refusal;
    Err(Failure::failed(
        refusal.map_or(NotCommitted::NotSubmitted, |refusal| NotCommitted::Refused(refusal.detail)),
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn described(fate: serde_json::Value) -> Result<String, String> {
        let done = Summary { whom: "user x@Org01".into(), what: "enrolled" };
        let fate: TransactionOutcome = serde_json::from_value(fate).unwrap();
        super::described(done, fate).map_err(|error| error.to_string())
    }

    #[test]
    fn change_succeeds_only_if_it_took_effect() {
        let id = "0".repeat(64);
        let committed = |result| {
            json!({
                "id": id,
                "status": "committed",
                "height": 7,
                "position": 0,
                "result": result,
            })
        };
        assert_eq!(
            described(committed(json!({"status": "ok"}))).unwrap(),
            "user x@Org01 enrolled in block 7"
        );
        assert_eq!(
            described(committed(json!({"status": "failed", "reason": "it is stale"}))).unwrap_err(),
            "user x@Org01 is not enrolled: the transaction failed in block 7: it is stale"
        );
        let returned = |result| {
            committed(json!({"status": "returned", "result": result, "events": [], "fuel": 9}))
        };
        assert_eq!(
            described(returned("[1,\n2]")).unwrap(),
            "user x@Org01 enrolled in block 7: [1,\\n2]"
        );
        assert_eq!(described(returned("")).unwrap(), "user x@Org01 enrolled in block 7");
        let dumped = json!({
            "id": id,
            "status": "dumped",
            "reason": "not-seen",
            "detail": "no block held it",
            "expires": 0,
            "missing": [],
        });
        assert_eq!(
            described(dumped).unwrap_err(),
            "user x@Org01 is not enrolled: no block held it"
        );
        let rejected = json!({
            "id": id,
            "status": "rejected",
            "kind": "stale-revision",
            "reason": "it is stale",
        });
        assert_eq!(described(rejected).unwrap_err(), "user x@Org01 is not enrolled: it is stale");
    }
}
