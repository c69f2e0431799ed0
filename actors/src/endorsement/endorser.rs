//! The peer's part. Transactions that other gateways propose are checked like submissions to this
//! node, by this node's state. Then the rules of this node's operator apply. Only what passes both
//! is signed.

use std::{collections::VecDeque, iter::repeat_with};

use actix::{ActorFutureExt, AsyncContext, Context, ResponseActFuture, WrapFuture, fut};
use minidlt_config::token::SHORT_MESSAGE_BYTES;
use minidlt_logic::{admission::refusal_answer, endorsing, intake::Arrival};
use minidlt_protocol::{
    block::SharedTransaction,
    endorsement::{Answer, Reason, Verdict},
    private::PrivateContents,
    transaction::{Transaction, TransactionBytes},
    types::Identity,
};
use minidlt_services::{messages::signer::SignEndorsements, metrics::count};
use minidlt_storage::fatal;

use super::Endorsement;
use crate::{
    check_queue::{Amount, CheckResults, Owner},
    mailbox::answer_of,
};

/// Limit: most transactions that are signed at a time. A vote may have to wait for them. Others
/// wait, so that votes come between.
const SIGNED_AT_ONCE: usize = 32;

/// Counted in `endorsements_refused`: the transaction is too long for the Ed25519 key in this
/// node's token. Replace the key with one of P-256.
const TOKEN_LIMIT: &str = "token-limit";

impl Endorsement {
    /// Takes transactions that a gateway proposes. If they hold private records, `contents` has the
    /// content of each. If many transactions are being checked already, the session with the
    /// gateway waits until these are answered.
    pub(super) fn proposed(
        &mut self,
        gateway: Identity,
        transactions: Vec<TransactionBytes>,
        contents: Vec<PrivateContents>,
        ctx: &mut Context<Self>,
    ) -> ResponseActFuture<Self, ()> {
        // The gateway must be one through which the author may submit.
        let owner = Owner::Peer(gateway.clone());
        let peer = gateway.clone();
        let mut amount = Amount::of(&transactions);
        let checked = self.checking.check(&owner, &transactions, Some(&gateway)).into_actor(self);

        let with_it = contents.iter().map(|content| content.size()).sum();
        self.checking.carries(&peer, with_it);
        amount.bytes += with_it;

        let from = gateway.clone();
        let answered = checked
            .then(move |checked, actor, _| actor.judge(from, &transactions, checked, contents))
            .map(move |answers, actor: &mut Self, ctx: &mut Context<Self>| {
                actor.checking.ended(&owner, amount);
                if let Some(outbox) = actor.outbox(&gateway) {
                    outbox.answer(answers);
                    actor.flush(&gateway, ctx);
                }
            });

        if self.checking.must_wait(&peer) {
            return Box::pin(answered);
        }
        ctx.spawn(answered);
        Box::pin(fut::ready(()))
    }

    /// Endorses or refuses each transaction.
    fn judge(
        &mut self,
        gateway: Identity,
        transactions: &[TransactionBytes],
        checked: CheckResults,
        contents: Vec<PrivateContents>,
    ) -> ResponseActFuture<Self, Vec<Answer>> {
        let network = self.network;
        let mut answers = Vec::new();
        let mut valid = Vec::new();
        let contents = contents.into_iter().map(Some).chain(repeat_with(|| None));
        for ((bytes, checked), contents) in transactions.iter().zip(checked).zip(contents) {
            match checked {
                Ok(transaction) => valid.push(Arrival { transaction, contents }),
                Err(refusal) => {
                    count(&self.metrics.endorsements_refused, refusal.kind());
                    answers.extend(refusal_answer(&network, bytes, &refusal));
                }
            }
        }

        Box::pin(self.endorse(gateway, valid).map(move |endorsed, _, _| {
            answers.extend(endorsed);
            answers
        }))
    }

    /// Endorses valid transactions, if the rules of this node allow it. Private contents come with
    /// them, unless they are here already. `gateway` has their attachments.
    pub(super) fn endorse(
        &mut self,
        gateway: Identity,
        arrivals: Vec<Arrival>,
    ) -> ResponseActFuture<Self, Vec<Answer>> {
        let node = self.links.contents.node();
        let mut answers = Vec::new();
        let mut willing = Vec::new();
        let mut holding = Vec::new();

        for arrival in arrivals {
            let transaction = &arrival.transaction;
            let checked = endorsing::check(&node, &self.me, &self.endorse, transaction);
            match checked.unwrap_or_else(|error| fatal::stop(error)) {
                Err(reason) => answers.push(self.refusal(transaction, reason)),
                Ok(()) if node.contents_of(transaction).is_empty() => {
                    willing.push(arrival.transaction);
                }
                Ok(()) => holding.push(arrival),
            }
        }

        let held = self.links.contents.clone().hold(holding, gateway).into_actor(self);
        Box::pin(held.then(move |held, actor, _| {
            for (transaction, held) in held {
                match held {
                    Ok(()) => willing.push(transaction),
                    Err(reason) => answers.push(actor.refusal(&transaction, reason)),
                }
            }

            actor.sign(willing).map(move |signed, _, _| {
                answers.extend(signed);
                answers
            })
        }))
    }

    fn refusal(&self, transaction: &Transaction, reason: Reason) -> Answer {
        count(&self.metrics.endorsements_refused, &reason.kind);
        Answer { id: transaction.id, verdict: Verdict::Refused(reason) }
    }

    /// Has the Signer endorse transactions, in batches. A transaction that cannot be signed gets no
    /// answer, unless it is too long for the hardware token that holds the key.
    fn sign(&self, willing: Vec<SharedTransaction>) -> ResponseActFuture<Self, Vec<Answer>> {
        let signing = self.signing.clone();
        let signer = self.links.sign.clone();
        let members = self.links.members.clone();

        let signed = async move {
            let mut answers = Vec::new();
            let mut too_long = Vec::new();
            let mut batches: VecDeque<_> = willing.chunks(SIGNED_AT_ONCE).collect();
            while let Some(some) = batches.pop_front() {
                let _turn = signing.acquire().await;
                let signatures =
                    answer_of(signer.send(SignEndorsements(some.to_vec())).await, "signer");

                // The token works, so it has refused a transaction of this batch. Retry them
                // singly, so that this one does not hold up the others.
                if signatures.is_empty() && members.token_failure().is_none() {
                    match some {
                        [only] => too_long
                            .extend((only.size() > SHORT_MESSAGE_BYTES).then(|| only.clone())),
                        _ => batches.extend(some.chunks(1)),
                    }
                }

                let verdicts = signatures.into_iter().map(Verdict::Endorsed);
                answers.extend(
                    some.iter().zip(verdicts).map(|(one, verdict)| Answer { id: one.id, verdict }),
                );
            }
            (answers, too_long)
        };

        Box::pin(signed.into_actor(self).map(|(mut answers, too_long), actor, _| {
            actor.metrics.endorsements_given.inc_by(answers.len() as u64);
            let why = "it is too long for the Ed25519 key in this node's token; the node needs a \
                       key of the kind p256";
            answers.extend(
                too_long
                    .iter()
                    .map(|transaction| actor.refusal(transaction, Reason::new(TOKEN_LIMIT, why))),
            );
            answers
        }))
    }
}
