//! The rule for the certificate of an organisation's CA.
//!
//! The text holds one block in PEM, a `CERTIFICATE` (RFC 7468), and no private key. Text around the
//! block does not matter. The certificate is marked as a CA, and may issue certificates. Before
//! version 4 of the rules, it names itself as its issuer.
//!
//! All nodes must judge a block alike. So nothing here depends on the machine, its libraries or its
//! clock, and two things are not checked:
//! - The signature. The certificate is trusted because members agreed on it, and its own signature
//!   adds nothing to that (RFC 5280, section 6.1). Also, which algorithms can be checked depends on
//!   the machine.
//! - The dates.
//!
//! Nodes check both with OpenSSL when a change arrives.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_core::types::RulesVersion;
use thiserror::Error;

use super::certificate::Certificate;
use crate::detail::coded;

/// Why an organisation cannot have this CA. In a block, this message is part of the result, which
/// all nodes certify: do not change it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Error)]
pub enum CaRefused {
    PrivateKey,
    None,
    More,
    Unreadable,
    NotSelfSigned,
    NotMarked,
    MayNotIssue,
}

coded! { CaRefused:
    PrivateKey => "private-key", "holds a private key, which is for nobody else to see";
    None => "no-certificate", "holds no certificate in PEM";
    More => "several-certificates", "holds more in PEM than one certificate";
    Unreadable => "unreadable", "cannot be read";
    NotSelfSigned => "not-self-signed", "is not self-signed";
    NotMarked => "not-a-ca", "is not marked as a certificate authority (basicConstraints CA:TRUE)";
    MayNotIssue => "may-not-issue", "may not issue certificates (keyUsage without keyCertSign)";
}

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";

/// Checks the certificate of a CA. Takes time in proportion to the length of the text.
pub fn check(pem: &str) -> Result<(), CaRefused> {
    check_by(pem, RulesVersion::LATEST)
}

pub fn check_by(pem: &str, rules: RulesVersion) -> Result<(), CaRefused> {
    let der = only_block(pem)?;
    let ca = Certificate::read(&der).map_err(|_| CaRefused::Unreadable)?;
    if ca.issuer != ca.subject && !rules.has_intermediate_cas() {
        return Err(CaRefused::NotSelfSigned);
    }
    if !ca.is_authority {
        return Err(CaRefused::NotMarked);
    }
    if ca.may_issue { Ok(()) } else { Err(CaRefused::MayNotIssue) }
}

/// Whether these rules can verify the CA's signatures, as they must when it approves a new admin.
pub fn can_approve(pem: &str, rules: RulesVersion) -> bool {
    only_block(pem).is_ok_and(|der| Certificate::read(&der).is_ok_and(|ca| ca.key(rules).is_some()))
}

pub(super) fn only_block(pem: &str) -> Result<Vec<u8>, CaRefused> {
    if pem.contains("PRIVATE KEY-----") {
        return Err(CaRefused::PrivateKey);
    }
    if pem.matches("-----BEGIN ").count() > 1 {
        return Err(CaRefused::More);
    }
    let mut lines = pem.lines().map(str::trim_ascii_end);
    lines.find(|line| *line == BEGIN).ok_or(CaRefused::None)?;
    let mut content = String::new();
    for line in lines {
        if line == END {
            return STANDARD.decode(content).map_err(|_| CaRefused::Unreadable);
        }
        content.push_str(line);
    }
    Err(CaRefused::Unreadable)
}
