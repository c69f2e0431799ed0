//! `minidlt rules`: agrees on a newer version of the rules by which blocks are judged.

use std::collections::BTreeSet;

use minidlt_client::{ClientError, NodeClient, api::record_types::earlier_versions};
use minidlt_client_core::type_review::keeper_targets::link_warnings;
use minidlt_protocol::{
    governance::{Change, SetPolicy},
    registry::{Agreement, EntryKey, Policy},
    types::{Height, Identity, Name, RulesVersion},
    vote::ConsensusMode,
};
use minidlt_wire::{RulesStatus, Status};

use crate::{change::author::Author, failure::Failure, say};

/// Upgrade the network to a newer rules version
#[derive(Debug, clap::Args)]
pub struct RulesCommand {
    #[command(subcommand)]
    action: Action,
}

#[derive(Debug, clap::Subcommand)]
enum Action {
    Adopt(Adopt),
    Withdraw(Withdraw),
}

/// Adopt a rules version
///
/// The version takes effect once all validators support it. This cannot be undone, and earlier
/// releases can no longer follow the ledger. `minidlt status` lists the nodes that need an upgrade.
/// Adopting a version that is already in effect is not an error.
#[derive(Debug, clap::Args)]
struct Adopt {
    #[command(flatten)]
    author: Author,
    /// The version to adopt, 6 or later
    #[arg(value_name = "VERSION")]
    version: u32,
    /// Take effect at this height instead of at the next block
    #[arg(long, value_name = "HEIGHT", default_value_t = 0, hide_default_value = true)]
    from: u64,
}

/// Cancel the adoption of a rules version that is not yet in effect
#[derive(Debug, clap::Args)]
struct Withdraw {
    #[command(flatten)]
    author: Author,
    /// The version to withdraw
    #[arg(value_name = "VERSION")]
    version: u32,
}

impl RulesCommand {
    pub fn run(self) -> Result<(), Failure> {
        match self.action {
            Action::Adopt(adopt) => adopt.run(),
            Action::Withdraw(withdraw) => withdraw.run(),
        }
    }
}

impl Adopt {
    fn run(self) -> Result<(), Failure> {
        let agreed =
            Agreement { version: RulesVersion::new(self.version), from: Height::new(self.from) };
        let asks_others = self.author.asks_others();
        self.author.make_if_needed(async |node| {
            let Status { height, rules, .. } = node.status().await?;
            let RulesStatus { version, known, agreed: before, waits_for, left_behind, .. } = rules;
            if agreed.version.is_retired() && version.is_retired() {
                return Err(ClientError::Usage(format!(
                    "version {} cannot be adopted, because a ledger before version 6 of the rules \
                     takes no records; run: minidlt rules adopt {known} --propose",
                    agreed.version
                )));
            }
            if agreed.version.is_known() && agreed.version <= version {
                let rest = if asks_others { ", and nobody needs to sign it" } else { "" };
                say::note(format_args!(
                    "version {version} of the rules is in force already: this changes nothing{rest}"
                ));
                // A script goes on to have the file or the proposal signed, so there must be one.
                return if asks_others {
                    confirm(node, agreed, height).await.map(Some)
                } else {
                    Ok(None)
                };
            }
            if agreed.version > known {
                return Err(ClientError::Usage(format!(
                    "version {version} of the rules is in force, and this node supports up to \
                     version {known}"
                )));
            }
            if before.iter().any(|one| one.version == agreed.version && one.from <= agreed.from) {
                let known = format!(
                    "version {} is already adopted; minidlt status shows which validators it is \
                     waiting for",
                    agreed.version
                );
                return Err(ClientError::Usage(known));
            }
            note("it waits until these validators are connected and support it", &waits_for);
            note("these nodes must be upgraded to keep following the ledger", &left_behind);
            if !version.pins_later_links() {
                note_pinned_types(node).await?;
            }
            set(node, agreed, agreed.policy().1).await.map(Some)
        })
    }
}

/// Lists the types that version 6 of the rules pins, because an agreed step can link their records.
async fn note_pinned_types(node: &NodeClient) -> Result<(), ClientError> {
    let before = node.registry(ConsensusMode::Bft).await?;
    let mut after = before.clone();
    after.adopt(RulesVersion::LATEST);

    // The registry lacks the earlier versions.
    let catalog = node.type_catalog().await?;
    let mut links = BTreeSet::new();
    for name in before.record_types.keys() {
        for earlier in catalog.versions(name).iter().flat_map(|versions| &versions.earlier) {
            let targets = earlier.keyed.agreed_links(RulesVersion::LATEST);
            links.extend(targets.map(|(_, target)| (target, name)));
        }
        links.extend(after.awaiting_type(name).map(|reader| (name, reader)));
    }

    for (target, reader) in links {
        if before.awaiting_type(target).is_none() {
            say::note(format_args!(
                "type {target} can then no longer be suspended or made private, and its present \
                 and later versions keep taking new records, because a step of {reader} links them"
            ));
        }
    }

    let keepers =
        before.books.iter().filter_map(|(name, book)| Some((name.clone(), book.keeper.clone()?)));
    let keepers = keepers.collect();
    for name in before.record_types.keys() {
        let mut types = before.record_types.clone();
        let mut warnings = BTreeSet::from_iter(link_warnings(name, &types, &keepers));
        for earlier in earlier_versions(node, name).await? {
            types.insert(name.clone(), earlier);
            warnings.extend(link_warnings(name, &types, &keepers));
        }

        for warning in warnings {
            say::warn(format_args!("record type {name}: {warning}"));
        }
    }
    Ok(())
}

impl Withdraw {
    fn run(self) -> Result<(), Failure> {
        let wanted = RulesVersion::new(self.version);
        self.author.make(async |node| {
            let RulesStatus { version, agreed, .. } = node.status().await?.rules;
            let mut agreed = agreed.into_iter().filter(|agreed| agreed.version == wanted);
            let Some(first) = agreed.next() else {
                let why = if wanted <= version {
                    "it is permanently in force"
                } else {
                    "it was not adopted"
                };
                return Err(ClientError::Usage(format!(
                    "there is no consent to version {wanted} to withdraw: {why}"
                )));
            };
            if let Some(other) = agreed.next() {
                say::note(format_args!(
                    "it is also adopted from height {}: withdraw that afterwards",
                    other.from
                ));
            }
            set(node, first, Agreement::withdrawn()).await
        })
    }
}

/// The change that sets the policy of an agreement.
async fn set(node: &NodeClient, agreed: Agreement, policy: Policy) -> Result<Change, ClientError> {
    let name: Name =
        agreed.policy().0.parse().map_err(|error| ClientError::Usage(format!("{error}")))?;
    let revision = node.revision(&EntryKey::Policy(name.clone())).await?;
    Ok(Change::SetPolicy(SetPolicy { name, revision, policy }))
}

/// The consent to a version that is in force. The ledger refuses to set a policy to what it is, so
/// a consent that was given before is given anew, from this height on.
async fn confirm(
    node: &NodeClient,
    agreed: Agreement,
    height: Height,
) -> Result<Change, ClientError> {
    match set(node, agreed, agreed.policy().1).await? {
        first @ Change::SetPolicy(SetPolicy { revision: None, .. }) => Ok(first),
        _ => set(node, Agreement { from: height, ..agreed }, agreed.policy().1).await,
    }
}

fn note(what: &str, who: &[Identity]) {
    if !who.is_empty() {
        let who: Vec<String> = who.iter().map(ToString::to_string).collect();
        say::note(format_args!("{what}: {}", who.join(", ")));
    }
}
