//! Which peer to fetch blocks from, and how many.
//!
//! One peer at a time is the responder. While this node commits one answer, it already requests the
//! next one, but no more. So at most two answers are in memory. A responder that is too late, sends
//! nothing or sends an invalid block is not asked for some time, longer each time. Another peer
//! continues where it stopped.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use super::{ASK_AGAIN, Fault, Output, Peer, Synchroniser};
use minidlt_core::types::{Height, Identity};

/// Limit: how long a node may take for one answer with blocks. Then another is asked. An answer
/// that comes later is taken all the same, if it is the first: a large block takes long on a slow
/// way, whoever sends it.
pub const ANSWER_WITHIN: Duration = Duration::from_secs(5);
/// After an answer within this time, the next request is for twice as many bytes, otherwise for
/// half.
const QUICK: Duration = Duration::from_secs(1);
/// Limit: least bytes of blocks that are asked for at once. They double after an answer within
/// [`QUICK`], and are halved otherwise.
///
/// A responder is too slow if its answer takes longer than `QUICK`. It is also too slow if it sends
/// less than half of the requested bytes although it has more blocks. Then the next peer that is
/// ahead is asked first.
pub const LEAST_BYTES: usize = 256 << 10;
/// Limit: most bytes of blocks in one answer. A single block may be larger. The rest is asked for
/// next.
pub const MOST_BYTES: usize = 4 << 20;
/// Limit: most blocks in one answer, whatever their size.
pub const ANSWER_BLOCKS: u64 = 500;
/// Limit: how many accepted answers may wait to be committed while another one is requested.
const ACCEPTED_ANSWERS: usize = 1;
/// Limit: how long a peer that did not deliver is asked only after all others.
pub(super) const PASS_OVER: Duration = Duration::from_secs(10);
/// Limit: how long a peer is not asked after its first invalid block. The time doubles with each
/// further one, up to [`LEAVE_ALONE_MOST`].
const LEAVE_ALONE: Duration = Duration::from_secs(10);
const LEAVE_ALONE_MOST: Duration = Duration::from_secs(320);

pub(super) fn leave_alone(invalid_blocks: u32) -> Duration {
    LEAVE_ALONE.saturating_mul(1 << invalid_blocks.min(16)).min(LEAVE_ALONE_MOST)
}

/// A pending request.
struct PendingRequest {
    from: Height,
    bytes: usize,
    at: Duration,
}

/// An answer that is being committed.
struct AcceptedAnswer {
    peer: Identity,
    last: Height,
}

#[derive(Default)]
pub(super) struct Fetcher {
    responder: Option<Identity>,
    asked: Option<PendingRequest>,
    accepted: VecDeque<AcceptedAnswer>,
    /// The last request that was dropped although its responder did nothing wrong. Its answer may
    /// still arrive, and is ignored.
    taken_back: Option<(Identity, Height)>,
    /// How many bytes to request at once.
    bytes: usize,
    /// The last responder. The next one is the peer after it, in order, that is ahead. So no peer
    /// can become the only responder, whatever it proves.
    last: Option<Identity>,
    /// The last overdue request to each peer. Its answer may still come.
    stalled: BTreeMap<Identity, Height>,
}

impl Fetcher {
    /// Stops using this peer as responder. Its accepted blocks stay, because every block is checked
    /// anyway.
    pub fn forget(&mut self, peer: &Identity) {
        if self.responder.as_ref() == Some(peer) {
            self.responder = None;
            self.asked = None;
        }
    }

    /// The responder, if its answer is overdue.
    pub fn overdue(&mut self, now: Duration) -> Option<Identity> {
        let asked = self.asked.as_ref().filter(|asked| now >= asked.at + ANSWER_WITHIN)?;
        let responder = self.responder.clone()?;
        self.stalled.insert(responder.clone(), asked.from);
        Some(responder)
    }

    /// Removes the answers that are completely committed, and returns their senders.
    pub fn committed(&mut self, height: Height) -> Vec<Identity> {
        let mut whole = Vec::new();
        while self.accepted.front().is_some_and(|first| first.last <= height) {
            whole.extend(self.accepted.pop_front().map(|first| first.peer));
        }
        whole
    }

    /// The height of this node once all accepted answers are committed.
    fn reach(&self, head: Height) -> Height {
        self.accepted.back().map_or(head, |last| last.last.max(head))
    }
}

impl Synchroniser {
    pub(super) fn on_answer(
        &mut self,
        now: Duration,
        peer: &Identity,
        from: Height,
        (count, bytes): (u64, usize),
    ) {
        let responds = self.fetching.responder.as_ref() == Some(peer);
        let stalled = self.fetching.stalled.get(peer) == Some(&from);
        if stalled {
            self.fetching.stalled.remove(peer);
        }
        let has_room = self.fetching.accepted.len() <= ACCEPTED_ANSWERS;
        let is_late = stalled
            && has_room
            && count > 0
            && from == self.fetching.reach(self.head.height).next();
        let asked =
            self.fetching.asked.take_if(|asked| (responds || is_late) && asked.from == from);
        if asked.is_none() && !is_late {
            let late = self
                .fetching
                .taken_back
                .take_if(|(whom, height)| (&*whom, *height) == (peer, from));
            if late.is_none() && !stalled {
                self.outputs.push(Output::Unsolicited);
            }
            return;
        }
        if is_late && asked.is_some() {
            // Whoever was asked instead may still answer.
            self.fetching.taken_back = self.fetching.responder.clone().map(|other| (other, from));
        }
        let Some(last) =
            count.checked_sub(1).and_then(|more| from.get().checked_add(more)).map(Height::new)
        else {
            // Its claim counts no more, but the block that it proved does. So it is also left alone
            // for a moment. Otherwise, it could be asked in vain without a pause.
            self.peers.entry(peer.clone()).and_modify(|known| {
                known.claim = None;
                known.alone_until = known.alone_until.max(now + ASK_AGAIN);
            });
            return self.blame(now, peer, Fault::Empty);
        };
        let quick = !is_late && asked.as_ref().is_some_and(|asked| now < asked.at + QUICK);
        let least = asked.map_or(0, |asked| asked.bytes / 2);
        let wanted = if quick { self.fetching.bytes * 2 } else { self.fetching.bytes / 2 };
        self.fetching.bytes = wanted.clamp(LEAST_BYTES, MOST_BYTES);
        self.fetching.accepted.push_back(AcceptedAnswer { peer: peer.clone(), last });
        self.outputs.push(Output::Accept);
        // This node may have got the same blocks in another way.
        self.fetching.committed(self.head.height);
        let all = self.peers.get(peer).and_then(Peer::reach).is_none_or(|reach| last >= reach);
        if quick && (all || count >= ANSWER_BLOCKS || bytes >= least) {
            self.look(now);
        } else {
            self.blame(now, peer, Fault::Slow);
        }
    }

    pub(super) fn on_refused(&mut self, now: Duration, peer: &Identity, forked: bool) {
        // The other accepted blocks and the pending request follow the refused block.
        self.outputs.push(Output::DropAccepted);
        self.fetching.accepted.clear();
        let asked = self.fetching.asked.take().map(|asked| asked.from);
        let honest = self.fetching.responder.take().filter(|responder| responder != peer);
        self.fetching.taken_back = honest.zip(asked);
        if forked {
            self.ask(now, peer, Some(self.head.height));
        }
        self.blame(now, peer, Fault::InvalidBlock);
    }

    /// Requests the next blocks if a peer has them and there is room.
    pub(super) fn look(&mut self, now: Duration) {
        let reach = self.fetching.reach(self.head.height);
        if self.fetching.asked.is_some() || self.fetching.accepted.len() > ACCEPTED_ANSWERS {
            return;
        }
        let ahead = |peer: &Peer| {
            peer.connected
                && peer.alone_until <= now
                && peer.reach().is_some_and(|last| last > reach)
        };
        let goes_on = |name: &Identity| self.peers.get(name).is_some_and(ahead);
        let responder = self.fetching.responder.take().filter(goes_on).or_else(|| {
            self.fetching.bytes = LEAST_BYTES;
            let order = |(name, peer): &(&Identity, &Peer)| {
                (
                    peer.passed_over_until > now,
                    Some(*name) <= self.fetching.last.as_ref(),
                    (*name).clone(),
                )
            };
            let ahead = self.peers.iter().filter(|(_, peer)| ahead(peer));
            ahead.min_by_key(order).map(|(name, _)| name.clone())
        });
        let Some(peer) = responder else { return self.ask_those_far_ahead(now) };
        let from = reach.next();
        let bytes = self.fetching.bytes;
        self.fetching.asked = Some(PendingRequest { from, bytes, at: now });
        self.fetching.responder = Some(peer.clone());
        self.fetching.last = Some(peer.clone());
        self.outputs.push(Output::GetBlocks { peer, from, bytes });
    }

    /// A validator that has committed all that it fetched asks at once what was decided meanwhile.
    /// Others wait for it as soon as it is near, and claims come only twice a second. Each such
    /// question follows a new block.
    pub(super) fn ask_for_the_rest(&mut self, now: Duration, responder: &Identity) {
        let is_idle = self.fetching.asked.is_none() && self.fetching.accepted.is_empty();
        let is_free = self.peers.get(responder).is_some_and(|peer| peer.connected && peer.answered);
        if is_idle && is_free && self.settings.validators.get(&self.settings.me).is_some() {
            self.ask(now, responder, None);
        }
    }

    /// Asks peers that claim to be at least two blocks ahead for a proof. Only then are blocks
    /// fetched from them. Also asks those that could not prove their last block before.
    fn ask_those_far_ahead(&mut self, now: Duration) {
        self.ask_those_above(now, self.head.height.next());
    }

    /// Asks peers that claim to be ahead, even by one block. Called when this node has been behind
    /// for a while.
    pub(super) fn ask_those_just_ahead(&mut self, now: Duration) {
        self.ask_those_above(now, self.head.height);
    }

    fn ask_those_above(&mut self, now: Duration, height: Height) {
        if self.fetching.asked.is_some() || !self.fetching.accepted.is_empty() {
            return;
        }
        let claims = |peer: &Peer| {
            let above = peer.has_more || peer.claim.is_some_and(|claim| claim.height > height);
            above && peer.alone_until <= now && peer.may_be_asked(now)
        };
        let ahead: Vec<_> = self
            .peers
            .iter()
            .filter(|(_, peer)| claims(peer))
            .map(|(name, _)| name.clone())
            .collect();
        ahead.iter().for_each(|peer| self.ask(now, peer, None));
    }
}
