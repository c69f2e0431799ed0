//! `minidlt private missing` and `check-copies`: what a node lacks, and what only that node has.

use std::{
    collections::{BTreeSet, VecDeque},
    io::Write as _,
    path::PathBuf,
};

use minidlt_client::{ClientError, NodeClient, Progress as _, block_on, counted};
use minidlt_config::RecipientKey;
use minidlt_protocol::{
    inventory::ContentKind,
    private::ContentId,
    types::{Hash, Height, Identity, Name},
};
use minidlt_wire::{InventoryItem, Peer, PeerState, Status};
use thiserror::Error;

use crate::{
    failure::Failure, flags::connect::ConnectNode, from_archive::private::copies, progress::Meter,
    say,
};

/// How many single copies are listed. The rest are counted.
const LISTED: usize = 20;

#[derive(Debug, Error)]
enum Finding {
    #[error("{node} is still {stage}, so the list is not final; run this again when it is ready")]
    Recovering { node: Identity, stage: String },
    #[error(
        "{node} lacks {}; start the nodes that are named above, or restore an archive with \
         --private-key",
        counted(*count, "item")
    )]
    Missing { node: Identity, count: usize },
    #[error(
        "do not wipe {node}: it has the only safe copy of {}; run minidlt archive, and \
         name that archive with --archive, or another of your nodes with --other-node",
        counted(*count, "item")
    )]
    SingleCopies { node: Identity, count: usize },
    #[error(
        "do not wipe {node}: it may have the only copy of {} of members that have moved away; once \
         minidlt private missing succeeds for them at their new nodes, add --ignore-former-members",
        counted(*count, "item")
    )]
    FormerMembers { node: Identity, count: usize },
    #[error(
        "do not wipe {node}: it has the only copy of {}, and no archive saves those; have each \
         signed or withdrawn, or name another of your nodes with --other-node",
        counted(*count, "private proposal")
    )]
    SingleProposals { node: Identity, count: usize },
}

/// List the private records and files that a node lacks, and who should have them; exits with 1 if
/// any is not written off
#[derive(Debug, clap::Args)]
pub struct Missing {
    #[command(flatten)]
    connect: ConnectNode,
    /// Print each as one line of JSON
    #[arg(long)]
    json: bool,
}

impl Missing {
    pub async fn run(self) -> Result<(), Failure> {
        let client = one_node(&self.connect).await?;
        let node = client.status().await?.node;
        let mut page = client.missing_contents(None).await?;
        let height = page.height;
        let recovering = page.recovering.take();
        let mut count = 0;
        let mut has_write_offs = false;
        loop {
            for item in &page.items {
                if self.json {
                    writeln!(say::out(), "{}", serde_json::json!(item))?;
                } else {
                    writeln!(say::out(), "{}", line(item))?;
                }
            }
            count += page.items.iter().filter(|item| !item.written_off).count();
            has_write_offs |= page.items.iter().any(|item| item.written_off);
            let Some(next) = page.next else { break };
            page = client.missing_contents(Some(next)).await?;
        }
        match recovering {
            Some(stage) => Err(Failure::failed(Finding::Recovering { node, stage })),
            None if count > 0 => Err(Failure::failed(Finding::Missing { node, count })),
            None => {
                let nothing = if has_write_offs { "nothing else" } else { "nothing" };
                say::note(format_args!("{node} lacks {nothing} up to block {height}"));
                Ok(())
            }
        }
    }
}

/// Check that a node can be wiped without losing a private record; exits with 1 if not
///
/// Each record and attachment on it must also be on another node of your organisation, or in a
/// verified archive. Other members' copies do not count, because you cannot check them. A waiting
/// private proposal must be on another of your nodes, or have a holder with other nodes. Blocks,
/// logins and public proposals are not checked. Needs an admin of the node's organisation.
#[derive(Debug, clap::Args)]
pub struct CheckCopies {
    #[command(flatten)]
    connect: ConnectNode,
    /// Look for copies at this node; can be repeated [default: your organisation's nodes in
    /// user.yaml]
    #[arg(long, value_name = "URL")]
    other_node: Vec<String>,
    /// Look for copies in this archive, which is verified first
    #[arg(long, value_name = "DIR", requires = "private_key")]
    archive: Option<PathBuf>,
    /// The key that decrypts the archive's private records
    #[arg(long, value_name = "FILE", requires = "archive")]
    private_key: Option<PathBuf>,
    /// Do not require copies of the records of hosted members that have moved away
    #[arg(long)]
    ignore_former_members: bool,
}

impl CheckCopies {
    pub fn run(self) -> Result<(), Failure> {
        let mut archived = BTreeSet::new();
        if let (Some(archive), Some(key)) = (&self.archive, &self.private_key) {
            let user = block_on(async { self.connect.session().map(|session| session.user) })?;
            archived = copies(
                archive,
                &user.genesis,
                &RecipientKey::load(key)?,
                &user.identity.organisation,
            )?;
        }
        block_on(self.compare(&archived))
    }

    async fn compare(&self, archived: &BTreeSet<ContentId>) -> Result<(), Failure> {
        let client = one_node(&self.connect).await?;
        let status = client.status().await?;
        let mut others = self.other_nodes(&status).await?;
        let node = status.node;
        let mut stored = StoredContents::open(client).await?;
        // A ledger that is behind does not name all that is on the disk.
        if let Some(stage) = stored.recovering.take() {
            return Err(Failure::failed(Finding::Recovering { node, stage }));
        }
        let mut safe = 0_usize;
        let mut single = 0;
        let mut of_former_members = 0_usize;
        let mut meter = Meter::new("parts");
        while let Some(item) = stored.next().await? {
            // Ids are hashes, so the first byte tells how far the list has come.
            meter.update(item.id.as_bytes()[0].into(), u8::MAX.into(), "compared");
            if archived.contains(&content_id(&item)) || is_at_any(&mut others, &item).await? {
                safe += 1;
            } else if item.organisations.is_empty() {
                of_former_members += 1;
            } else {
                single += 1;
                if single <= LISTED {
                    writeln!(say::out(), "{}", line(&item))?;
                }
            }
        }
        meter.finish();
        if single > 0 {
            return Err(Failure::failed(Finding::SingleCopies { node, count: single }));
        }
        if of_former_members > 0 && !self.ignore_former_members {
            return Err(Failure::failed(Finding::FormerMembers { node, count: of_former_members }));
        }

        let mut proposals = stored.proposals;
        proposals.retain(|id| !others.iter().any(|other| other.proposals.contains(id)));
        for id in proposals.iter().take(LISTED) {
            writeln!(say::out(), "{id}  proposal; no other organisation's node should have it")?;
        }
        if !proposals.is_empty() {
            return Err(Failure::failed(Finding::SingleProposals { node, count: proposals.len() }));
        }

        let safe = counted(safe, "private item");
        let height = stored.height;
        Ok(writeln!(
            say::out(),
            "ok: {node} can be wiped without losing a private record, as of block {height}: \
             {safe}, each with another safe copy"
        )?)
    }

    async fn other_nodes(&self, checked: &Status) -> Result<Vec<StoredContents>, ClientError> {
        let mut all = Vec::new();
        for client in self.connect.connect.session(&self.other_node)?.nodes {
            match copies_at(&client, checked).await {
                Ok(other) => all.extend(other),
                Err(error) => {
                    say::warn(format_args!("copies at {} do not count: {error}", client.url()))
                }
            }
        }
        Ok(all)
    }
}

/// `None` for another organisation's node, and for the checked one under another address.
async fn copies_at(
    client: &NodeClient,
    checked: &Status,
) -> Result<Option<StoredContents>, ClientError> {
    if !client.is_own().await? {
        return Ok(None);
    }
    let node = client.status().await?.node;
    if node == checked.node {
        return Ok(None);
    }

    // A revoked node still answers users, but could never hand its copies back.
    let is_connected = |peer: &Peer| peer.identity == node && peer.state == PeerState::Connected;
    if !checked.peers.iter().any(is_connected) {
        return Err(ClientError::Usage(format!("{node} is not connected to {}", checked.node)));
    }
    StoredContents::open(client.clone()).await.map(Some)
}

/// A client that never switches to another node, because the answer is about this one.
async fn one_node(connect: &ConnectNode) -> Result<NodeClient, ClientError> {
    let url = connect.session()?.own_node().await?.url().to_string();
    connect.connect.session(&[url])?.own_node().await
}

async fn is_at_any(
    nodes: &mut [StoredContents],
    item: &InventoryItem,
) -> Result<bool, ClientError> {
    for node in nodes {
        if node.skip_to(content_id(item)).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// A node's contents in order, a page at a time.
struct StoredContents {
    client: NodeClient,
    height: Height,
    recovering: Option<String>,
    proposals: Vec<Hash>,
    items: VecDeque<InventoryItem>,
    next_page: Option<String>,
}

impl StoredContents {
    async fn open(client: NodeClient) -> Result<Self, ClientError> {
        let page = client.stored_contents(None).await?;
        Ok(Self {
            client,
            height: page.height,
            recovering: page.recovering,
            proposals: page.proposals,
            items: page.items.into(),
            next_page: page.next,
        })
    }

    async fn next(&mut self) -> Result<Option<InventoryItem>, ClientError> {
        while self.items.is_empty() && self.next_page.is_some() {
            let page = self.client.stored_contents(self.next_page.take()).await?;
            self.items = page.items.into();
            self.next_page = page.next;
        }
        Ok(self.items.pop_front())
    }

    /// Drops all before this content, and returns whether the node has it.
    async fn skip_to(&mut self, id: ContentId) -> Result<bool, ClientError> {
        while let Some(item) = self.next().await? {
            let found = content_id(&item);
            if found >= id {
                self.items.push_front(item);
                return Ok(found == id);
            }
        }
        Ok(false)
    }
}

fn content_id(item: &InventoryItem) -> ContentId {
    ContentId { record: item.id, root: item.leaf }
}

fn line(item: &InventoryItem) -> String {
    let InventoryItem { id, height, .. } = item;
    let names = |names: &[Name]| names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ");
    let what = match item.kind {
        None => return format!("{id}  block {height}  public document; every node should have it"),
        Some(_) if item.attachment => "attachment",
        Some(ContentKind::Secret) => "secret",
        Some(ContentKind::Extract) => "extract",
        Some(_) => "record",
    };
    let of_type =
        item.record_type.as_ref().map(|name| format!(" of type {name}")).unwrap_or_default();
    let sources = match item.sources.as_slice() {
        _ if item.written_off => "written off".into(),
        [] => "no other organisation's node should have it".into(),
        sources => format!("nodes of {} should have it", names(sources)),
    };
    format!("{id}  block {height}  {what}{of_type}, for {}; {sources}", names(&item.organisations))
}
