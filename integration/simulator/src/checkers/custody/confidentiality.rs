//! Promise 7: no content reaches a disk, an answer, a refusal or the chain against the model's
//! inventory.

use std::collections::BTreeSet;

use minidlt_logic::stores::{LedgerStore as _, VaultNotes as _};
use minidlt_protocol::private::ContentId;
use minidlt_sandbox::Result;

use super::census::Census;
use crate::{
    history::{CustodyRequest, Request, Timing, Transaction},
    model::{Commit, ItemKind, Model, Org},
    violation::{Promise, Violation},
};

#[derive(Clone, Default)]
pub struct Confidentiality {
    /// A recipient has a content before its share is committed, and for a while if that fails.
    offers: BTreeSet<(String, Org)>,
}

impl Confidentiality {
    pub fn note_share(&mut self, transaction: &Transaction, model: &Model) {
        let Request::Custody(CustodyRequest::Share { item, with }) = &transaction.request else {
            return;
        };
        let Some(item) = item.find(model) else { return };
        let author = transaction.author.organisation;
        let may_share =
            item.holders.contains(&author) && !matches!(item.kind, ItemKind::Secret { .. });
        // The shop may have moved to a dishonest host when its proposal is sent.
        let may_move = author == Org::Shop && matches!(transaction.timing, Timing::Proposal(_));
        if may_share || may_move || !model.has_honest_node(author) {
            self.offers.insert((item.id.clone(), *with));
        }
    }

    /// A former host keeps what it had for a member.
    pub fn check_disks(&self, census: &Census<'_>) -> Option<Violation> {
        for site in &census.sites {
            let served: Vec<_> = Org::ALL
                .into_iter()
                .filter(|member| census.model.inventory.has_served(site.owner, *member))
                .collect();
            for position in (0..census.ids.len()).filter(|position| census.has(*position, site)) {
                if served.iter().any(|member| census.is_for(position, *member)) {
                    continue;
                }
                let item = census.item(position);
                let is_offered =
                    served.iter().any(|member| self.offers.contains(&(item.id.clone(), *member)));
                if !is_offered || site.node.vault.is_held(&census.ids[position]) {
                    let has_ended = served.iter().any(|member| item.recipients.contains(member));
                    let summary = if has_ended {
                        "a node keeps what is purged or expired"
                    } else {
                        "a node has a content of others"
                    };
                    return leak(summary, census.describe(position, site.owner));
                }
            }
        }
        None
    }
}

/// One node asks all others for all that it may not have.
pub fn check_answers(asker: Org, census: &Census<'_>) -> Result<Option<Violation>> {
    let Some(site) = census.site_of(asker) else { return Ok(None) };
    let name = asker.name();
    let network = &census.world.network;
    for position in (0..census.ids.len()).filter(|position| !census.is_owed(*position, site)) {
        for source in census
            .sites
            .iter()
            .filter(|source| source.owner != asker && census.has(position, source))
        {
            let record = &census.ids[position].record;
            if !source.node.contents_for(&name, &[*record], &network.chain, network.now)?.is_empty()
            {
                let detail = format!("{asker} gets {}", census.describe(position, source.owner));
                return Ok(leak("a node sends a content to a stranger", detail));
            }
        }
    }
    Ok(None)
}

/// Each member asks its node for each content by its id.
pub fn check_views(census: &Census<'_>) -> Result<Option<Violation>> {
    let network = &census.world.network;
    for (position, id) in census.ids.iter().enumerate() {
        let Some(committed) = network.chain.private_record(&id.record)? else { continue };
        let private = committed.record;
        let is_secret = matches!(census.item(position).kind, ItemKind::Secret { .. });
        for (member, site) in census.members() {
            let is_shown =
                site.node.vault.shows(&id.record, &private, &member.name(), network.now)?;
            if is_shown != (census.is_for(position, member) && !is_secret) {
                let summary = if is_shown {
                    "a member sees a content of others"
                } else {
                    "a member does not see its content"
                };
                return Ok(leak(summary, census.describe(position, member)));
            }
        }
    }
    Ok(None)
}

/// No purge would find the revision of a failed transaction, so nobody may keep it.
pub fn check_failed(census: &Census<'_>) -> Option<Violation> {
    let blocks = census.world.network.chain.blocks.iter();
    let committed = blocks.flat_map(|block| block.transactions.iter().zip(&block.results));
    let failed = committed
        .filter(|(_, result)| !result.is_ok())
        .flat_map(|(transaction, _)| transaction.private_ids());
    for (record, private) in failed.filter(|(_, private)| private.keyed.is_some()) {
        for (member, site) in
            census.members().filter(|(member, _)| private.holders.contains(&member.name()))
        {
            if site.node.vault.content(&ContentId { record, root: private.root }).is_some() {
                return leak("a node keeps a failed revision", format!("at {member}"));
            }
        }
    }
    None
}

/// Each note has a text of its own.
pub fn check_chain(commit: &Commit) -> Option<Violation> {
    let mut notes = commit.private.iter().filter_map(|private| private["content"].get("note"));
    let note = notes.find(|note| {
        note.is_string() && commit.operation.to_string().contains(&note.to_string())
    })?;
    leak("private text is on the chain", note.to_string())
}

/// A refusal quotes no key or note that its reader neither gave nor ever received.
pub fn check_refusal(transaction: &Transaction, refusal: &str, model: &Model) -> Option<Violation> {
    let author = transaction.author.organisation;
    let mut hidden = BTreeSet::new();
    let mut known = vec![];
    for revision in model.records.iter().flat_map(|record| &record.revisions) {
        let item = revision
            .private
            .as_ref()
            .and_then(|custody| model.inventory.positions.get(&custody.id));
        if item.is_none_or(|position| model.inventory.items[*position].recipients.contains(&author))
        {
            known.push(&revision.content);
        } else {
            hidden.extend(
                ["/id", "/note"].into_iter().filter_map(|field| revision.content.text(field)),
            );
        }
    }
    let quoted = hidden
        .into_iter()
        .find(|text| quotes(refusal, text) && !quotes(&format!("{transaction} {known:?}"), text))?;
    leak("a refusal quotes a record of others", format!("{quoted} in: {refusal}"))
}

fn quotes(message: &str, text: &str) -> bool {
    message
        .split(text)
        .skip(1)
        .any(|rest| !rest.starts_with(|next: char| next.is_ascii_digit() || next == ':'))
}

fn leak(summary: &'static str, detail: String) -> Option<Violation> {
    Some(Promise::Confidentiality.violation(summary, detail))
}
