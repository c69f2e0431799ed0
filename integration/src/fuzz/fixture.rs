//! The network of all fuzz targets. It is the network of the pinned vectors, so all its keys are
//! known.

use std::sync::LazyLock;

use minidlt_protocol::{
    consensus::{ConsensusMessage, RoundCertificate},
    crypto::{SecretKey, Statement},
    types::{Hash, Identity, RulesVersion},
    vote::Certificate,
};

use super::network::{ADMINS, AUDITOR, BROKER, Network, TRADER, key, node, node_key};

pub static NETWORK: LazyLock<Network> = LazyLock::new(|| Network::under(RulesVersion::FIRST));

/// Returns the key of a node, if the network has such a node.
pub fn key_of_node(identity: &Identity) -> Option<SecretKey> {
    (0..4).find(|at| node(*at) == *identity).map(node_key)
}

/// Returns the key of a user, if the network has such a user.
pub fn key_of_user(identity: &Identity) -> Option<SecretKey> {
    let mut users = [TRADER, BROKER, AUDITOR].into_iter().chain(ADMINS);
    users.find(|(name, _)| identity.to_string() == *name).map(|(_, seed)| key(seed))
}

/// Replaces every signature with a valid one of the claimed signer.
pub fn sign_wire(wire: &mut ConsensusMessage) {
    let id = &NETWORK.id;
    match wire {
        ConsensusMessage::Proposal(signed) => {
            if let Some(key) = key_of_node(&signed.proposer) {
                signed.signature = key.sign(&signed.proposal.statement(id));
            }
        }
        ConsensusMessage::Vote(signed) => {
            if let Some(key) = key_of_node(&signed.voter) {
                signed.signature = key.sign(&signed.vote.statement(id));
            }
        }
        ConsensusMessage::Polka(certificate) => {
            let statement = certificate.vote().statement(id);
            for one in &mut certificate.signatures {
                if let Some(key) = key_of_node(&one.voter) {
                    one.signature = key.sign(&statement);
                }
            }
        }
        ConsensusMessage::Round(certificate) => sign_round(certificate),
    }
}

fn sign_round(certificate: &mut RoundCertificate) {
    let statements: Vec<Statement> =
        certificate.signed_votes().map(|vote| vote.vote.statement(&NETWORK.id)).collect();
    for (one, statement) in certificate.votes.iter_mut().zip(statements) {
        if let Some(key) = key_of_node(&one.voter) {
            one.signature = key.sign(&statement);
        }
    }
}

/// Turns a certificate into one for `block`, with valid signatures of the claimed signers.
pub fn certify(certificate: &mut Certificate, block: Hash) {
    certificate.block = block;
    let statement = certificate.vote().statement(&NETWORK.id);
    for one in &mut certificate.signatures {
        if let Some(key) = key_of_node(&one.voter) {
            one.signature = key.sign(&statement);
        }
    }
}
