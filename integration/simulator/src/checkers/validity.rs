//! All promises rest on validators refusing what the protocol forbids. Each stage must do its own
//! part, even if a later one would make up for it.

use minidlt_protocol::transaction::Transaction;
use minidlt_sandbox::{Draft, Error, Network, Result};
use serde_json::{Value, json};

use crate::{
    history::{Garbling, Patch, listed},
    model::{Commit, Flaw, Member, Model, flaw_of_form},
    violation::{Promise, Violation},
    world::{World, convert},
};

const SUMMARY: &str = "an invalid transaction is not properly refused";

pub fn check_commit(commit: &Commit, model: &Model) -> Option<Violation> {
    let author = commit.origin.signers.first()?.organisation;
    // A block's edits are judged by the definitions from before it.
    let is_current = std::sync::Arc::ptr_eq(&commit.origin.definitions, &model.definitions);
    let flaw = flaw_of_form(&commit.operation)
        .or_else(|| model.flaw(&commit.operation, author).filter(|_| is_current))?;
    Some(Promise::Consent.violation(SUMMARY, flaw))
}

/// The model has read them already.
pub fn check_definitions(commit: &Commit, model: &Model) -> Option<Violation> {
    let change =
        Some(&commit.operation["change"]).filter(|change| change["set_definitions"].is_object())?;
    Some(Promise::Consent.violation(SUMMARY, model.flaw_of_definitions(change)?))
}

pub fn check_garbling(
    garbling: &Garbling,
    world: &World,
    model: &Model,
) -> Result<Option<Violation>> {
    let mut world = world.clone();
    // Or preparing it could commit something of which the model knows nothing.
    world.network.mempool = Default::default();
    let draft = world.draft(garbling.author, &garbling.request, model)?;
    let original = json!({"author": garbling.author, "operation": draft.operation});
    for patches in &garbling.variants {
        let mut variant = original.clone();
        if patches.iter().all(|patch| patch.apply(&mut variant).is_some())
            && let Some(flaw) =
                overlooked_flaw(&variant, patches, &draft, &mut world.network, model)
        {
            return Ok(Some(
                Promise::Consent.violation(SUMMARY, format!("with {}, {flaw}", listed(patches))),
            ));
        }
    }
    Ok(None)
}

fn overlooked_flaw(
    variant: &Value,
    patches: &[Patch],
    draft: &Draft,
    network: &mut Network,
    model: &Model,
) -> Flaw {
    let author: Member = convert(&variant["author"]).ok()?;
    let operation = &variant["operation"];
    let submission = network
        .sign(&author.identity(), Draft { operation: convert(operation).ok()?, ..draft.clone() })
        .ok()?;
    let transaction =
        Transaction::parse((&submission.transaction).into(), &network.chain.network).ok()?;
    if let Some(flaw) = flaw_of_form(operation) {
        return Some(flaw);
    }
    let registry = &network.chain.registry;
    if let Some(code) = expected_code(patches)
        && let Err(Error::Refusal(refusal)) = network.verify(&submission)
    {
        // Another amount can also be the first to touch a closed or a future day.
        let causes = [code, "date-closed", "date-in-future"];
        let is_cause = |found: &str| causes.contains(&found);
        let is_other =
            refusal.kind == "bad-move" && !refusal.errors.iter().any(|error| is_cause(&error.code));
        return is_other.then_some("its refusal names another cause");
    }
    if let Some(flaw) = model.flaw(operation, author.organisation) {
        return network
            .verify(&submission)
            .ok()?
            .check_change(registry, network.now)
            .is_ok()
            .then_some(flaw);
    }
    if let Some(flaw) = model.conflict(operation, author.organisation) {
        let conflict = network.verify(&submission).ok()?.conflict(
            &*network.chain.state,
            registry,
            network.now,
        );
        return conflict.is_ok_and(|conflict| conflict.is_none()).then_some(flaw);
    }
    let mut records = transaction.private_records().iter().zip(draft.operation.private_records());
    let has_other_root = records.any(|(garbled, original)| garbled.root != original.root);
    let has_other_author =
        draft.contents.iter().any(|content| content.author != transaction.author);
    let ids = transaction.contents_for(&transaction.author.organisation);
    let is_taken = || transaction.check_contents(&ids, &draft.contents, registry).is_ok();
    ((has_other_root || has_other_author) && is_taken())
        .then_some("its content is not what its author signed")
}

/// If only the amount is wrong, a refusal of the moves must say what is wrong with it.
fn expected_code(patches: &[Patch]) -> Option<&'static str> {
    let [Patch { pointer, value }] = patches else { return None };
    pointer.ends_with("/content/amount").then_some(if value.is_number() {
        "too-many-decimals"
    } else {
        "move-field-missing"
    })
}
