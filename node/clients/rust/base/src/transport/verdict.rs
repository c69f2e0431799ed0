//! What the handshakes with a node have shown: whose it is, or why its certificate was refused.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use minidlt_config::authority::{self, Authority, Chain};
use minidlt_protocol::types::{Identity, Name};
use openssl::x509::X509StoreContextRef;

use super::claims::Claim;
use crate::error::Remedy;

/// A refused certificate: whom it names, why it was refused, and what to do.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RejectedCertificate {
    pub subject: String,
    pub reason: String,
    pub remedy: Remedy,
}

/// What the last handshake with a node said about its certificate. TLS itself reports only that a
/// handshake failed.
#[derive(Clone, Default)]
pub struct Verdict(Arc<Mutex<Handshakes>>);

#[derive(Default)]
struct Handshakes {
    distrust: Option<RejectedCertificate>,
    /// The name in the accepted certificate, and the organisation whose CA issued it.
    node: Option<Identity>,
    /// The claims of all servers that have answered, because connections to them may still be open.
    /// `None` stands for a server whose certificate is not from the CA of the organisation that it
    /// names.
    met: BTreeSet<Option<Claim>>,
    /// The claims that are known to be true.
    proven: BTreeSet<Claim>,
    /// The organisations whose nodes may answer. `None`: all.
    only: Option<Vec<Name>>,
}

impl Handshakes {
    fn is_among(&self, claim: Option<&Claim>, organisations: &[Name]) -> bool {
        claim.is_some_and(|claim| {
            self.proven.contains(claim) && organisations.contains(&claim.organisation)
        })
    }
}

impl Verdict {
    fn lock(&self) -> MutexGuard<'_, Handshakes> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn refuse(&self, distrust: RejectedCertificate) {
        self.lock().distrust = Some(distrust);
    }

    /// Why a certificate was refused. Returns each reason once.
    pub fn take(&self) -> Option<RejectedCertificate> {
        self.lock().distrust.take()
    }

    /// From now on, refuses nodes of other organisations. Returns whether all that have answered
    /// are of these, or `None` if none has.
    pub fn accept_only(&self, organisations: &[Name]) -> Option<bool> {
        self.lock().only = Some(organisations.to_vec());
        self.is_of(organisations)
    }

    /// Whether a node has answered that [`Self::accept_only`] refuses.
    pub fn is_excluded(&self) -> bool {
        let only = self.lock().only.clone();
        only.is_some_and(|only| self.is_of(&only) == Some(false))
    }

    /// Whether all nodes that have answered are of these organisations, or `None` if none has.
    pub fn is_of(&self, organisations: &[Name]) -> Option<bool> {
        let judged = self.lock();
        (!judged.met.is_empty())
            .then(|| judged.met.iter().all(|met| judged.is_among(met.as_ref(), organisations)))
    }

    /// Whether a node has answered for which only a file says that its CA is that of this
    /// organisation.
    pub fn doubts(&self, organisation: &Name) -> bool {
        let judged = self.lock();
        judged
            .met
            .iter()
            .flatten()
            .any(|met| met.organisation == *organisation && !judged.proven.contains(met))
    }

    pub fn believe(&self, claims: impl IntoIterator<Item = Claim>) {
        self.lock().proven.extend(claims);
    }

    /// Notes whose an accepted certificate is. Returns the reason if this node may not answer.
    pub fn meet(
        &self,
        context: &X509StoreContextRef,
        known: &Authority,
    ) -> Option<(String, Remedy)> {
        let leaf = context.current_cert().filter(|_| context.error_depth() == 0)?;
        let named = authority::subject(leaf).ok();
        let issuer = issuer_of(context, known);
        let claim = named.as_ref().and_then(|named| claim_of(&named.organisation, context, known));
        let mut judged = self.lock();
        if judged.only.as_ref().is_some_and(|only| !judged.is_among(claim.as_ref(), only)) {
            return Some((
                "it is not from a proven CA of a holder of the private records".into(),
                Remedy::OtherNode,
            ));
        }
        let proven = claim.clone().filter(|claim| judged.proven.contains(claim));
        let issuer = proven.map(|claim| claim.organisation).or(issuer);
        judged.met.insert(claim);
        judged.node = named.zip(issuer).map(|(named, issuer)| Identity::new(named.name, issuer));
        None
    }

    /// The node that answers, as its certificate says.
    pub fn node(&self) -> Option<Identity> {
        self.lock().node.clone()
    }
}

/// What a trusted certificate claims by naming an organisation, if a trusted CA issued it.
fn claim_of(named: &Name, context: &X509StoreContextRef, known: &Authority) -> Option<Claim> {
    // Of two CAs with one subject, the chain may have the wrong one.
    let chain = Chain::new(context.chain()?)?;
    let top = context.chain()?.iter().skip(1).last();
    let mut cas = known.of(named).map(|(_, ca)| ca).chain(top);
    Claim::new(named, cas.find(|ca| chain.descends_from(ca))?)
}

/// The organisation whose CA issued a trusted certificate. A CA that only `--ca` names is that of
/// the organisation in its subject.
fn issuer_of(context: &X509StoreContextRef, known: &Authority) -> Option<Name> {
    let given = || authority::organisation_of(context.chain()?.iter().skip(1).last()?);
    let chain = Chain::new(context.chain()?)?;
    let issuer = known.issuer(&chain).cloned().or_else(given);
    let is_guess =
        known.is_from_unassigned(&chain) && issuer != authority::organisation_of(&chain.leaf);
    issuer.filter(|_| !is_guess)
}
