//! Answers the questions of peers: where this node stands, blocks, and membership proofs. Other
//! threads read the answers from disk. Each peer gets one answer of each kind at a time, and one
//! more question of that kind can wait. So a peer cannot ask faster than this node answers.

use std::collections::BTreeMap;

use actix::{ActorFutureExt, AsyncContext, Context, Recipient, WrapFuture};
use actix_rt::task::spawn_blocking;
use log::warn;
use minidlt_protocol::{
    message::{Content, Recipient as To, SyncContent, UnsignedMessage},
    receipt::CertifiedHeader,
    sync::{ANSWER_BLOCKS, MOST_BYTES},
    types::{Height, Identity},
};
use minidlt_services::{
    clock,
    messages::{network::Class, signer::SignPrepared},
    metrics::{ASKED_TOO_SOON, count},
};
use minidlt_storage::ledger::reader::{ReadError, Reader};

use super::Sync;

/// A question of a peer.
#[derive(Debug, Clone, Copy)]
pub enum PeerRequest {
    HeadProof { at: Option<Height> },
    Blocks { from: Height, bytes: u64 },
    MembershipProof { from: Height },
}

/// The kind of a question.
type Kind = std::mem::Discriminant<PeerRequest>;

pub struct Server {
    reader: Reader,
    me: Identity,
    signer: Recipient<SignPrepared>,
    /// The questions that are being answered, by peer. Each has a kind, and the next question of
    /// this kind if one waits.
    under_way: BTreeMap<Identity, Vec<(Kind, Option<PeerRequest>)>>,
    /// The certified header of this node's head, because most questions are about it.
    head: Option<CertifiedHeader>,
}

impl Server {
    pub fn new(me: Identity, reader: Reader, signer: Recipient<SignPrepared>) -> Self {
        Self { reader, me, signer, under_way: BTreeMap::new(), head: None }
    }

    /// Decides whether a question is answered now. Otherwise it waits, and replaces one that waited
    /// before.
    fn begin(&mut self, peer: &Identity, question: PeerRequest) -> Admission {
        let kind = std::mem::discriminant(&question);
        let theirs = self.under_way.entry(peer.clone()).or_default();
        match theirs.iter_mut().find(|(of, _)| *of == kind) {
            None => {
                theirs.push((kind, None));
                Admission::Now
            }
            Some((_, waiting)) => match waiting.replace(question) {
                None => Admission::Waits,
                Some(_) => Admission::InPlaceOfAnother,
            },
        }
    }

    /// Ends an answer. Returns the next question of this kind, if one waits.
    fn end(&mut self, peer: &Identity, question: PeerRequest) -> Option<PeerRequest> {
        let kind = std::mem::discriminant(&question);
        let theirs = self.under_way.get_mut(peer)?;
        let at = theirs.iter().position(|(of, _)| *of == kind)?;
        let (_, waiting) = theirs.swap_remove(at);
        if theirs.is_empty() {
            self.under_way.remove(peer);
        }
        waiting
    }

    /// Reads the answer and prepares it for signing. This waits for the disk.
    fn prepare(
        reader: &Reader,
        me: Identity,
        to: Identity,
        question: PeerRequest,
    ) -> Result<Option<Answer>, ReadError> {
        let content = Self::read(reader, &me, question)?;
        Ok(content.map(|content| Answer::new(reader, me, to, content)))
    }

    /// Returns `None` if a membership proof is asked for before the first block: no header
    /// certifies the members yet.
    fn read(
        reader: &Reader,
        me: &Identity,
        question: PeerRequest,
    ) -> Result<Option<SyncContent>, ReadError> {
        match question {
            PeerRequest::HeadProof { at } => {
                let height = at.unwrap_or(reader.head().height);
                reader.certified_header(height).map(SyncContent::HeadProof).map(Some)
            }
            PeerRequest::Blocks { from, bytes } => {
                let bytes = usize::try_from(bytes).unwrap_or(MOST_BYTES).min(MOST_BYTES);
                // Until this node has reached a recovery, its blocks may be of the branch that was
                // abandoned.
                let is_sure = reader.head().height >= reader.lineage().recovered_at();
                let blocks = if is_sure {
                    reader.blocks(from, bytes, ANSWER_BLOCKS as usize)?
                } else {
                    vec![]
                };
                Ok(Some(SyncContent::Blocks { from, blocks }))
            }
            PeerRequest::MembershipProof { from } => {
                let membership_proof = reader.membership_proof_since(me, from)?;
                Ok(membership_proof.map(|membership_proof| {
                    SyncContent::MembershipProof(Box::new(membership_proof))
                }))
            }
        }
    }

    /// Returns the answer if it is in memory.
    fn at_hand(&self, question: PeerRequest) -> Option<SyncContent> {
        let head =
            self.head.as_ref().filter(|head| head.header.height == self.reader.head().height)?;
        match question {
            PeerRequest::HeadProof { at } if at.is_none_or(|at| at == head.header.height) => {
                Some(SyncContent::HeadProof(Some(head.clone())))
            }
            _ => None,
        }
    }
}

/// An answer that is ready to be signed, and the certified header in it, if any.
struct Answer {
    draft: UnsignedMessage,
    standing: Option<CertifiedHeader>,
}

impl Answer {
    fn new(reader: &Reader, me: Identity, to: Identity, content: SyncContent) -> Self {
        let standing =
            if let SyncContent::HeadProof(standing) = &content { standing.clone() } else { None };
        let draft = UnsignedMessage::new(
            &reader.network(),
            me,
            To::One(to),
            clock::now(),
            &Content::Sync(content),
        );
        Self { draft, standing }
    }
}

enum Admission {
    Now,
    Waits,
    InPlaceOfAnother,
}

/// Answers a question of a peer, now or after the one before.
pub fn answer(sync: &mut Sync, peer: Identity, question: PeerRequest, ctx: &mut Context<Sync>) {
    match sync.serving.begin(&peer, question) {
        Admission::Now => read_and_send(sync, peer, question, ctx),
        Admission::Waits => {}
        Admission::InPlaceOfAnother => count(&sync.metrics.messages_refused, ASKED_TOO_SOON),
    }
}

fn read_and_send(sync: &Sync, peer: Identity, question: PeerRequest, ctx: &mut Context<Sync>) {
    let Server { reader, me, signer, .. } = &sync.serving;
    let reader = reader.clone();
    let me = me.clone();
    let signer = signer.clone();
    let asking = peer.clone();
    let at_hand = sync.serving.at_hand(question);
    let answered = async move {
        let to = asking.clone();
        let prepared = match at_hand {
            Some(content) => Ok(Ok(Some(Answer::new(&reader, me, to, content)))),
            None => spawn_blocking(move || Server::prepare(&reader, me, to, question)).await,
        };
        match prepared {
            Ok(Ok(None)) => {}
            Ok(Ok(Some(Answer { draft, standing }))) => {
                let _ended_at_shutdown =
                    signer.send(SignPrepared { class: Class::Sync, draft }).await;
                return standing;
            }
            Ok(Err(error)) => warn!(peer:% = asking, error:%; "no answer for {asking}: {error}"),
            Err(error) => {
                warn!(
                    peer:% = asking, error:%;
                    "no answer for {asking}: reading was broken off: {error}"
                )
            }
        }
        None
    };
    ctx.spawn(answered.into_actor(sync).map(move |standing, actor, ctx| {
        let head = actor.serving.reader.head().height;
        if standing.as_ref().is_some_and(|standing| standing.header.height == head) {
            actor.serving.head = standing;
        }
        if let Some(next) = actor.serving.end(&peer, question) {
            answer(actor, peer, next, ctx);
        }
    }));
}
