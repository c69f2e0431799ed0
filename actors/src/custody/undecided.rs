//! Brings the contents of a waiting transaction to a keeper's node that did not endorse it.
//! Otherwise nothing would decide it if the endorsing node were lost.

use std::collections::BTreeMap;

use actix::{ActorFutureExt, AsyncContext, Context, Handler, WrapFuture};
use minidlt_protocol::{
    block::SharedTransaction,
    limits::{MAX_PROPOSED, MAX_PROPOSED_BYTES},
    message::PrivateMessage,
    private::{PrivateContents, check_root},
    types::{Hash, Identity},
};
use minidlt_services::messages::{custody::FetchUndecided, mempool::ListUndecided};
use minidlt_storage::vault::New;

use super::{Custody, MessageKind};

impl Handler<FetchUndecided> for Custody {
    type Result = ();

    fn handle(&mut self, FetchUndecided(transactions): FetchUndecided, ctx: &mut Self::Context) {
        self.undecided_rounds += 1;
        let mut asks: BTreeMap<Identity, Vec<Hash>> = BTreeMap::new();
        let registry = self.worker.members.registry();
        for transaction in transactions.iter().take(MAX_PROPOSED) {
            // Each of these promised to keep the contents.
            let connected = self.connected.borrow();
            let mut nodes: Vec<_> =
                transaction.signed_by().filter(|signer| connected.contains(signer)).collect();
            // These were sent them, if they were there.
            let absent = transaction.absent_hosts(&registry);
            nodes.extend(connected.iter().filter(|peer| absent.contains(&peer.organisation)));
            if let Some(at) = self.undecided_rounds.checked_rem(nodes.len()) {
                asks.entry(nodes[at].clone()).or_default().push(transaction.id);
            }
        }
        asks.into_iter()
            .for_each(|(peer, ids)| self.send(peer, PrivateMessage::GetUndecided(ids), ctx));
    }
}

impl Custody {
    /// The waiting transactions that this organisation holds, by their ids.
    fn undecided(&self) -> impl Future<Output = BTreeMap<Hash, SharedTransaction>> + use<> {
        let listed =
            self.links.undecided.send(ListUndecided { holder: self.me.organisation.clone() });
        // The Mempool ends only when the node does.
        async { listed.await.unwrap_or_default().into_iter().map(|one| (one.id, one)).collect() }
    }

    pub(super) fn give_undecided(
        &mut self,
        peer: Identity,
        ids: Vec<Hash>,
        ctx: &mut Context<Self>,
    ) {
        if !self.begin(&peer, MessageKind::GetUndecided) {
            return;
        }
        let asker = peer.organisation.clone();
        let found = self.undecided().into_actor(self).then(move |waiting, actor, _| {
            let found = actor.worker.blocking(move |worker| {
                let registry = worker.members.registry();
                let mut found = Vec::new();
                let mut bytes = 0;
                for transaction in ids.iter().filter_map(|id| waiting.get(id)) {
                    let ids = transaction.contents_for(&asker);
                    let contents = worker
                        .vault
                        .get_all(&ids)?
                        .filter(|_| transaction.keeper(&registry) == Some(&asker));
                    bytes += contents.as_ref().map_or(0, PrivateContents::size);
                    if bytes > MAX_PROPOSED_BYTES {
                        break;
                    }
                    found.extend(contents.map(|contents| (transaction.id, contents)));
                }
                Ok(found)
            });
            found.into_actor(actor)
        });
        ctx.spawn(found.map(move |found, actor, ctx| {
            actor.under_way.remove(&(peer.clone(), MessageKind::GetUndecided));
            if !found.is_empty() {
                actor.send(peer, PrivateMessage::GotUndecided(found), ctx);
            }
        }));
    }

    pub(super) fn take_undecided(
        &mut self,
        peer: Identity,
        got: Vec<(Hash, PrivateContents)>,
        ctx: &mut Context<Self>,
    ) {
        if !self.begin(&peer, MessageKind::GotUndecided) {
            return;
        }
        let kept = self.undecided().into_actor(self).then(move |waiting, actor, _| {
            let kept = actor.worker.blocking(move |worker| {
                let mut new = Vec::new();
                for (transaction, contents) in
                    got.into_iter().filter_map(|(id, it)| Some((waiting.get(&id)?, it)))
                {
                    let all = New::all(
                        transaction,
                        &transaction.contents_for(&worker.organisation),
                        contents,
                    );
                    new.extend(
                        all.into_iter()
                            .filter(|one| check_root(&one.id.root, &one.content).is_ok()),
                    );
                }
                Ok(worker.vault.keep(&new).map(drop)?)
            });
            kept.into_actor(actor)
        });
        ctx.spawn(kept.map(move |(), actor, _| {
            _ = actor.under_way.remove(&(peer, MessageKind::GotUndecided))
        }));
    }
}
