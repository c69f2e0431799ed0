//! Tells the nodes of a removed organisation of its removal, so that they answer reads as of their
//! last block.
//!
//! Only validators are sure to have that block, because the others lose their connections before
//! they can fetch it. So each validator sends the blocks up to the removal unasked, as its last
//! message. A closed connection would prove nothing: any proxy can close one.

use std::time::Duration;

use actix::Recipient;
use actix_rt::task::spawn_blocking;
use bytes::Bytes;
use log::warn;
use minidlt_protocol::{
    block::CertifiedBlock,
    governance::Change,
    message::{Content, Recipient as To, SyncContent},
    sync::{ANSWER_BLOCKS, MOST_BYTES},
    transaction::{Effect, Transaction, TransactionBytes},
    types::{Hash, Height, Identity, Name},
};
use minidlt_services::messages::{network::Class, signer::SignFrame};
use minidlt_storage::ledger::reader::Reader;
use tokio::time::{sleep, timeout};

use crate::session::{Session, disconnect::DisconnectReason};

/// Limit: how long the node of a removed organisation may take to receive its last blocks. Then its
/// connection is closed.
const FAREWELL_TIME: Duration = Duration::from_secs(5);

/// Sends a peer the blocks up to its organisation's removal, and ends the session.
pub async fn send(session: Session, peer: Identity, ledger: Reader, signer: Recipient<SignFrame>) {
    // The Store publishes the members before the block that has changed them.
    sleep(Duration::from_millis(100)).await;

    let frame = frame(session.height().next(), peer, ledger, signer);
    if let Ok(Some(frame)) = timeout(FAREWELL_TIME, frame).await
        && session.push(Class::Sync, frame, None)
    {
        sleep(FAREWELL_TIME).await;
    }
    session.close(DisconnectReason::NotEnrolled);
}

/// `None` if the peer has its removal, or is too far behind for one message.
async fn frame(
    from: Height,
    peer: Identity,
    ledger: Reader,
    signer: Recipient<SignFrame>,
) -> Option<Bytes> {
    let organisation = peer.organisation.clone();
    let read = move || {
        let blocks = ledger.blocks(from, MOST_BYTES, ANSWER_BLOCKS as usize);
        let mut blocks = blocks.inspect_err(|error| warn!(error:%; "{error}")).ok()?;
        let last =
            blocks.iter().rposition(|block| removes(block, &organisation, &ledger.network()))?;
        blocks.truncate(last + 1);
        Some(blocks)
    };
    let blocks = spawn_blocking(read).await.ok()??;

    let content = Content::Sync(SyncContent::Blocks { from, blocks });
    signer.send(SignFrame { recipient: To::One(peer), content }).await.ok()?.ok()
}

/// Whether a block has a transaction that removes this organisation. Nothing is verified.
pub fn removes(block: &CertifiedBlock, organisation: &Name, network: &Hash) -> bool {
    let is_removal = |bytes: &TransactionBytes| {
        let Ok(transaction) = Transaction::parse(bytes.clone(), network) else { return false };
        let Effect::Change(change) = &transaction.effect else { return false };
        matches!(&**change, Change::RemoveOrganisation(remove) if remove.organisation == *organisation)
    };
    block.block.transactions.iter().any(is_removal)
}
