//! The gateway's signature on a share of a private record.
//!
//! Who may share is a setting of the nodes of the author's organisation (`private.readers`), which
//! validators do not know: the new holder could sign a barred user's share, and have it committed
//! through its own node. Therefore the gateway, which is of the author's organisation and has
//! checked the author, adds its signature. Holders give the content only for a share that has one
//! (`custody`), and from version 5 of the rules on no block has any other. No other node can ask
//! for it: a peer endorses only what a policy needs of it.

use actix::{ActorFutureExt, AsyncContext, Context, WrapFuture};
use minidlt_logic::admission::countersign;
use minidlt_protocol::{block::SharedTransaction, crypto::NotSigned, transaction::Refusal};
use minidlt_services::messages::signer::SignEndorsements;

use super::Endorsement;
use crate::mailbox::answer_of;

impl Endorsement {
    /// Signs a share that has all endorsements which its policies ask for, and hands it on.
    pub(super) fn countersign(&self, share: SharedTransaction, ctx: &mut Context<Self>) {
        let signing = self.signing.clone();
        let signer = self.links.sign.clone();
        let signed = vec![share.clone()];
        let signatures = async move {
            let _turn = signing.acquire().await;
            answer_of(signer.send(SignEndorsements(signed)).await, "signer")
        };
        ctx.spawn(signatures.into_actor(self).map(move |signatures, actor, ctx| {
            let signed = match signatures.first() {
                Some(own) => countersign(&share, &actor.me, *own, &actor.links.members.registry()),
                None => Err(Refusal::from(NotSigned("this node's token fails".into()))),
            };
            match signed {
                Ok(signed) => actor.hand_on(vec![signed], ctx),
                Err(refusal) => actor.end(&share.id, Err(refusal.into())),
            }
        }));
    }
}
