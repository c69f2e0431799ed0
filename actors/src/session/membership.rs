//! Asks a peer for a membership proof (`MembershipProof`). This happens if the peer signs its
//! `Alive` with a key that this node does not know, and says that its chain is longer.
//!
//! ```text
//! this node, behind             its peer
//!   Introduce               →     has begun its session already
//!                           ←   Introduction: signed by validators that this node knows,
//!   checks the `Alive` again      so it does not matter who sends it
//!   with the proven key
//! ```
//!
//! So far, the peer has only shown a certificate. So there are limits on what it can make this node
//! read and check.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, PoisonError},
};

use actix_rt::task::spawn_blocking;
use log::info;
use minidlt_protocol::{
    membership::ProvenMembers,
    message::{Content, Recipient, SyncContent, decode_membership_proof, membership_proof_in},
    types::{Hash, Identity},
};
use minidlt_services::{
    log_limit::LogLimit,
    members::Members,
    messages::{network::Routes, signer::SignFrame},
};
use minidlt_storage::panics;
use tokio::io::{AsyncRead, AsyncWrite};

use super::disconnect::DisconnectReason;
use crate::frame::{FrameReader, FrameWriter};

/// Limit: most peers that are asked at a time, each for one membership proof. Others are refused
/// for their signature, and connect again.
const MOST_ASKED: usize = 4;
/// Limit: most bytes of other messages before the proof. Beyond it, the connection is closed, and
/// tried again.
///
/// The peer sends them because its session has begun. They are ignored, and what is still needed is
/// sent again.
const PASSED_OVER_BYTES: usize = 8 << 20;

/// The peers that this node is asking.
#[derive(Default)]
pub struct ProofRequests {
    asked: Mutex<BTreeSet<Identity>>,
    said: Mutex<LogLimit>,
}

/// The place of a peer among those that are asked.
struct Place(Arc<ProofRequests>, Identity);

impl ProofRequests {
    fn place(self: &Arc<Self>, peer: &Identity) -> Option<Arc<Place>> {
        let mut asked = self.asked.lock().unwrap_or_else(PoisonError::into_inner);
        let is_free = asked.len() < MOST_ASKED && asked.insert(peer.clone());
        is_free.then(|| Arc::new(Place(self.clone(), peer.clone())))
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.0.asked.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.1);
    }
}

/// What is needed to ask a peer.
pub struct ProofRequest<'a> {
    pub network: Hash,
    pub asking: &'a Arc<ProofRequests>,
    pub members: &'a Members,
    pub routes: &'a Routes,
    pub peer: &'a Identity,
}

impl ProofRequest<'_> {
    /// Asks the peer, and uses what it proves. Returns `false` if too many peers are being asked.
    /// The caller limits the time.
    pub async fn ask<R, W>(
        &self,
        reader: &mut FrameReader<R>,
        writer: &mut FrameWriter<W>,
    ) -> Result<bool, DisconnectReason>
    where
        R: AsyncRead + Unpin,
        W: AsyncWrite + Unpin,
    {
        let Some(place) = self.asking.place(self.peer) else { return Ok(false) };
        let from = self.members.newest().1.validator_epochs.last().from;
        let content = Content::Sync(SyncContent::GetMembershipProof { from });
        let recipient = Recipient::One(self.peer.clone());
        writer
            .write(&self.routes.sign_message.send(SignFrame { recipient, content }).await??)
            .await?;
        writer.flush().await?;
        let mut room = PASSED_OVER_BYTES;
        loop {
            let frame = reader.next().await?;
            match membership_proof_in(&frame) {
                Some(content) => {
                    self.take(self.check(content, place).await?)?;
                    return Ok(true);
                }
                None => {
                    room = room
                        .checked_sub(frame.len().max(1))
                        .ok_or(DisconnectReason::NotIntroduced)?
                }
            }
        }
    }

    /// The proof has many signatures. They are verified on another thread, because all sessions
    /// share this one. The peer keeps its place until this is done, even if nobody waits for the
    /// result any more.
    async fn check(
        &self,
        content: Vec<u8>,
        place: Arc<Place>,
    ) -> Result<ProvenMembers, DisconnectReason> {
        let network = self.network;
        let known = self.members.newest().1;
        let checked = spawn_blocking(move || {
            let proven_members =
                panics::contain(|| decode_membership_proof(&content)?.verify(&network, &known));
            drop(place);
            proven_members
        });
        let checked = checked.await.map_err(|_| DisconnectReason::ShuttingDown)?;
        checked.map_err(|_| DisconnectReason::Panic)?.map_err(DisconnectReason::MembershipProof)
    }

    fn take(&self, proven_members: ProvenMembers) -> Result<(), DisconnectReason> {
        if !proven_members.has_node(self.peer) {
            return Err(DisconnectReason::NotIntroduced);
        }
        let mut said = self.asking.said.lock().unwrap_or_else(PoisonError::into_inner);
        if self.members.introduce(&proven_members)
            && let Some(more) = said.allow()
        {
            info!(
                peer:% = self.peer, height = proven_members.height().get(), held_back = more;
                "{} proves who is enrolled as of height {}: this node, at height {}, believes them \
                 by their new keys while it catches up{more}",
                self.peer,
                proven_members.height(),
                self.members.head().height
            );
        }
        Ok(())
    }
}
