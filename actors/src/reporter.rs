//! The Reporter: has the evidence of an equivocation stored on the ledger.
//!
//! ```text
//! Consensus ── Report ──▶ wait for the turn ──▶ not recorded yet? ──▶ Signer ──▶ Mempool, gossip
//! ```
//!
//! All nodes that saw the equivocation could report it at once. All reports but the first would
//! then be committed without effect. So the validators take turns, and the height determines who is
//! first. A validator whose turn comes reports nothing if the ledger already has the evidence.
//!
//! A node has one report under way for each accused validator. It ignores further evidence
//! meanwhile, because one proof is enough.

use std::{collections::BTreeMap, time::Duration};

use actix::{Actor, ActorFutureExt, AsyncContext, Context, Handler, Recipient, WrapFuture};
use log::{debug, info, warn};
use minidlt_protocol::{
    evidence::{Evidence, UnverifiedEvidence},
    limits::MAX_LIFETIME_MILLIS,
    transaction::{Refusal, SignedTransaction, TransactionBytes},
    types::{Hash, Height, Identity, Timestamp},
};
use minidlt_services::{
    clock,
    members::Members,
    messages::{
        evidence::Report,
        mempool::{Admission, Submit},
        signer::SignEvidence,
    },
};
use minidlt_storage::{fatal, ledger::reader::Reader};

use crate::mailbox::answer_of;

/// Limit: the time until the next validator reports an equivocation, too. It is about as long as a
/// round that a Byzantine validator spoils.
const TURN: Duration = Duration::from_secs(2);

/// The other actors that the Reporter uses, and the ledger.
pub struct Links {
    pub signer: Recipient<SignEvidence>,
    pub mempool: Recipient<Submit>,
    pub reader: Reader,
}

pub struct Reporter {
    me: Identity,
    links: Links,
    /// By the accused validator, so there are never more entries than validators.
    under_way: BTreeMap<Identity, UnderWay>,
}

enum UnderWay {
    Waiting,
    Submitted { id: Hash, expires: Timestamp },
}

/// Evidence that is not reported yet.
struct Case {
    evidence: Evidence,
    accusation: UnverifiedEvidence,
}

impl Case {
    fn accused(&self) -> &Identity {
        &self.accusation.subject.voter
    }
}

impl Reporter {
    pub fn new(me: Identity, links: Links) -> Self {
        Self { me, links, under_way: BTreeMap::new() }
    }

    fn is_under_way(&self, accused: &Identity) -> bool {
        match self.under_way.get(accused) {
            None => false,
            Some(UnderWay::Waiting) => true,
            Some(UnderWay::Submitted { id, expires }) => {
                let committed =
                    self.links.reader.contains(id).unwrap_or_else(|error| fatal::stop(error));
                !committed && *expires >= clock::now()
            }
        }
    }

    /// Returns the time until this node's turn.
    fn turn(&self, height: Height) -> Duration {
        let validators = Members::of(&self.links.reader).validators();
        let place =
            validators.as_slice().iter().zip(0u64..).find(|(voter, _)| voter.identity == self.me);
        let count = validators.as_slice().len().max(1) as u64;
        let turns = place.map_or(0, |(_, place)| (place + height.get() % count) % count);
        TURN.saturating_mul(u32::try_from(turns).unwrap_or(u32::MAX))
    }

    fn consider_after(&mut self, wait: Duration, case: Case, ctx: &mut Context<Self>) {
        self.under_way.insert(case.accused().clone(), UnderWay::Waiting);
        ctx.run_later(wait, move |actor, ctx| actor.consider(case, ctx));
    }

    fn consider(&mut self, case: Case, ctx: &mut Context<Self>) {
        if self.would_be_recorded(&case.accusation) {
            self.report(case, ctx);
        } else {
            self.under_way.remove(case.accused());
        }
    }

    fn would_be_recorded(&self, accusation: &UnverifiedEvidence) -> bool {
        let subject = &accusation.subject;
        let known =
            self.links.reader.evidence(&subject.voter).unwrap_or_else(|error| fatal::stop(error));
        let would = accusation.may_be_recorded(&known, self.links.reader.head().height.next());
        would
            .inspect_err(|reason| {
                debug!(
                    peer:% = subject.voter, error:% = reason; "{subject} is not reported: {reason}"
                )
            })
            .is_ok()
    }

    fn report(&mut self, case: Case, ctx: &mut Context<Self>) {
        let created = clock::now();
        let expires = created.plus_millis(MAX_LIFETIME_MILLIS);
        let sign = SignEvidence { evidence: case.evidence.clone(), created, expires };
        let signed = self.links.signer.send(sign);
        let mempool = self.links.mempool.clone();
        let caller = self.me.clone();
        let reported = async move {
            let signed: SignedTransaction = match answer_of(signed.await, "signer") {
                Ok(signed) => signed,
                Err(error) => return Some(Err(error.into())),
            };
            answer_of(
                mempool
                    .send(Submit { caller, transactions: vec![TransactionBytes::from(&signed)] })
                    .await,
                "mempool",
            )
            .pop()
        };
        ctx.spawn(reported.into_actor(self).map(move |answer, actor, ctx| match answer {
            Some(answer) => {
                actor.on_answer(case, answer.and_then(Admission::admitted), expires, ctx)
            }
            None => fatal::stop("the mempool answers for fewer transactions than it was given"),
        }));
    }

    fn on_answer(
        &mut self,
        case: Case,
        answer: Result<Hash, Refusal>,
        expires: Timestamp,
        ctx: &mut Context<Self>,
    ) {
        let subject = &case.accusation.subject;
        match answer {
            Ok(id) => {
                info!(
                    peer:% = subject.voter, transaction:% = id;
                    "transaction {id} reports that {subject} was signed twice"
                );
                self.under_way.insert(case.accused().clone(), UnderWay::Submitted { id, expires });
            }
            Err(refusal) if refusal.is_transient() => {
                warn!(
                    peer:% = subject.voter, error:% = refusal;
                    "{subject} was signed twice, which cannot be reported yet: {refusal}"
                );
                self.consider_after(TURN, case, ctx);
            }
            Err(refusal) => {
                warn!(
                    peer:% = subject.voter, error:% = refusal;
                    "{subject} was signed twice, which cannot be reported: {refusal}"
                );
                self.under_way.remove(case.accused());
            }
        }
    }
}

impl Actor for Reporter {
    type Context = Context<Self>;
}

impl Handler<Report> for Reporter {
    type Result = ();

    fn handle(&mut self, Report(evidence): Report, ctx: &mut Self::Context) {
        match evidence.accuse(&self.links.reader.network()) {
            Ok(accusation) if self.is_under_way(&accusation.subject.voter) => {
                debug!(
                    peer:% = accusation.subject.voter;
                    "{} is not reported: another report of its voter is under way",
                    accusation.subject
                );
            }
            Ok(accusation) if self.would_be_recorded(&accusation) => {
                let turn = self.turn(accusation.subject.height);
                self.consider_after(turn, Case { evidence, accusation }, ctx);
            }
            Ok(_) => {}
            Err(reason) => {
                warn!(error:% = reason; "the detected equivocation is not valid evidence: {reason}")
            }
        }
    }
}
