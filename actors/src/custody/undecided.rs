//! Exchanges the contents of [undecided] transactions.

use actix::{ActorFutureExt, AsyncContext, Context, Handler, WrapFuture};
use minidlt_logic::custody::undecided::{self, Contents, Waiting};
use minidlt_protocol::{
    message::PrivateMessage,
    types::{Hash, Identity},
};
use minidlt_services::messages::{custody::FetchUndecided, mempool::ListUndecided};

use super::{Custody, MessageKind};

impl Handler<FetchUndecided> for Custody {
    type Result = ();

    fn handle(&mut self, FetchUndecided(transactions): FetchUndecided, ctx: &mut Self::Context) {
        self.undecided_rounds += 1;
        let registry = self.worker.members.registry();
        let requests = undecided::requests(
            &transactions,
            &self.connected.borrow(),
            &registry,
            self.undecided_rounds,
        );
        for (peer, ids) in requests {
            self.send(peer, PrivateMessage::GetUndecided(ids), ctx);
        }
    }
}

impl Custody {
    fn undecided(&self) -> impl Future<Output = Waiting> + use<> {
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
                Ok(undecided::find_for(&worker.node(), &waiting, &asker, &ids)?)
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
        got: Contents,
        ctx: &mut Context<Self>,
    ) {
        if !self.begin(&peer, MessageKind::GotUndecided) {
            return;
        }
        let kept = self.undecided().into_actor(self).then(move |waiting, actor, _| {
            let kept = actor
                .worker
                .blocking(move |worker| Ok(undecided::keep(&worker.node(), &waiting, got)?));
            kept.into_actor(actor)
        });
        ctx.spawn(kept.map(move |(), actor, _| {
            _ = actor.under_way.remove(&(peer, MessageKind::GotUndecided))
        }));
    }
}
