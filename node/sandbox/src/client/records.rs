//! Lists the records of a type. There is no index of fields here, so all are read.

use std::collections::BTreeSet;

use minidlt_logic::stores::LedgerStore as _;
use minidlt_protocol::{
    advice::may_have_private,
    inventory::Gap,
    keyed::{RecordId, keyed_type},
    private::PrivateRefused,
    private_keyed::{HoldingsError, Standing},
    rows::Record,
    transaction::Refusal,
    types::Name,
};
use minidlt_wire::{
    Completeness, MissingRecords,
    conditions::{Condition, ConditionError, apply_type, meets},
};
use serde_json::{Value, json};

use crate::{
    error::{Error, Result},
    network::{Gateway, Network},
    node::Node,
};

pub(super) struct Selection {
    /// Each is `FIELD:OP:VALUE`. A reference is compared as it is written.
    pub conditions: Vec<String>,
    pub with_private: bool,
    pub with_cancelled: bool,
    pub completeness: Completeness,
}

pub(super) fn list(
    network: &Network,
    gateway: &Gateway,
    member: &Name,
    name: &Name,
    selection: &Selection,
) -> Result<Value> {
    let Selection { with_private, with_cancelled, completeness, .. } = *selection;
    let chain = &network.chain;
    let node = network.node_at(gateway, member)?;
    let (record_type, rules) = keyed_type(name, &chain.registry).map_err(Refusal::from)?;
    if with_private && rules.is_all_private() {
        gateway.require_own()?;
    }

    let parsed = selection.conditions.iter().map(|text| text.parse().map_err(bad_condition));
    let mut conditions = parsed.collect::<Result<Vec<Condition>>>()?;
    apply_type(&mut conditions, record_type).map_err(bad_condition)?;
    let is_listed = |standing| {
        standing == Standing::Active || (with_cancelled && standing == Standing::Cancelled)
    };
    let mut records = Vec::new();
    let mut damaged = Vec::new();
    network.read_records(gateway, member, |view| {
        for id in keys(network, node, member, name)? {
            records.extend(
                view.public()
                    .namesakes(&id)?
                    .into_iter()
                    .map(|(id, revision)| Record::new(id, revision)),
            );
            for held in view
                .namesakes(&id)?
                .iter()
                .filter(|held| with_private && is_listed(held.last.standing))
            {
                match view.latest(held) {
                    Err(HoldingsError::Refused(PrivateRefused::NotHere)) => {
                        damaged.push(held.last.content().record)
                    }
                    Err(HoldingsError::Refused(_)) => {}
                    found => records.extend(found?.map(Record::from)),
                }
            }
        }
        Ok(())
    })?;
    records.retain(|record| {
        (with_cancelled || !record.cancelled) && meets(&conditions, &record.content)
    });

    let mut missing = MissingRecords::default();
    if with_private && *gateway == Gateway::Own {
        // A damaged content shows only when it is read.
        for id in node.vault.view(member).awaited(name).into_iter().chain(damaged) {
            let Some(record) = chain.private_record(&id)? else { continue };
            let gap = Gap::new(id, Some(name.clone()), node.vault.is_written_off(&id, member));
            missing.add(gap, &record.record, member);
        }
    } else if with_private {
        missing.gaps.hidden = may_have_private(&*chain.state, &chain.registry, name, member)?;
    }

    match completeness.admit(json!({"records": records}), missing) {
        Ok(answer) => Ok(json!(answer)),
        Err(problem) => Err(Error::refusal(problem.kind(), &problem.detail)),
    }
}

fn bad_condition(ConditionError { part, why }: ConditionError) -> Error {
    Error::refusal("bad-request", format!("where={part}: {why}"))
}

/// Returns the keys, without owners, of the type's records that a node knows.
fn keys(network: &Network, node: &Node, member: &Name, name: &Name) -> Result<BTreeSet<RecordId>> {
    let (_, rules) = keyed_type(name, &network.chain.registry).map_err(Refusal::from)?;
    let mut ids = Vec::new();
    for transaction in network.chain.blocks.iter().flat_map(|block| &block.transactions) {
        if transaction
            .effect
            .edits()
            .is_some_and(|edits| edits.0.iter().any(|(edited, _)| edited == name))
        {
            let operation = transaction.body()?.operation;
            let edits = operation.edits().iter().filter(|edit| edit.record_type == *name);
            ids.extend(edits.map(|edit| edit.id(rules, member)));
        }
    }

    // As in a real index, a key stays known when its content is damaged.
    let private = node.vault.view(member).keys(name).into_iter();
    ids.extend(private.map(|key| Ok(RecordId::new(name, rules, key, member))));
    Ok(ids.into_iter().flatten().map(|id| RecordId { owner: None, ..id }).collect())
}
