//! The timer and the sending for [`minidlt_logic::gossip`].

use std::time::Duration;

use actix::{Actor, ActorFutureExt, AsyncContext, Context, Recipient, ResponseActFuture, fut};
use minidlt_protocol::{
    message::{Content, Recipient as To},
    types::Identity,
};
use minidlt_services::messages::{network::Class, signer::SignMessage};

/// Limit: least time between two rounds about display names, or about logins. In each, another node
/// gets at most one answer.
const ROUND_PAUSE: Duration = Duration::from_millis(200);

pub type Messages = Vec<(Identity, Content)>;
/// Stores what was received, and returns what is to be sent. `None` if no round is due.
pub type Round<A> = Option<ResponseActFuture<A, Messages>>;

pub fn run_rounds<A: Actor<Context = Context<A>>>(
    signer: Recipient<SignMessage>,
    begin: fn(&mut A) -> Round<A>,
    ctx: &mut Context<A>,
) {
    ctx.run_later(ROUND_PAUSE, move |actor, ctx| {
        let Some(round) = begin(actor) else { return run_rounds(signer, begin, ctx) };
        let sender = signer.clone();
        let sent = round.then(|messages, _, _| fut::wrap_future(send(sender, messages)));
        ctx.spawn(sent.map(move |(), _, ctx| run_rounds(signer, begin, ctx)));
    });
}

pub async fn send(signer: Recipient<SignMessage>, messages: Messages) {
    for (peer, content) in messages {
        let message = SignMessage { recipient: To::One(peer), class: Class::Sync, content };
        // The Signer ends only when the node does.
        let _ended = signer.send(message).await;
    }
}
