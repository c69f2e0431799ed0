//! Checks the CA in a change before anybody submits or endorses it. If an organisation had a bad
//! CA, no certificate of its members would be accepted.
//!
//! This is not a rule of blocks, because OpenSSL's result may differ between versions, and all
//! nodes must judge a block alike. So whoever drafts, endorses, sends or accepts a change must call
//! [`check_change`].

use minidlt_protocol::{
    governance::{
        AddOrganisation, Change, ChangeOrganisation, ChangeRefused,
        ca::{self, CaRefused},
    },
    registry::{Organisation, Registry},
    transaction::{Effect, Refusal, Transaction},
    types::{Name, RulesVersion},
};
use thiserror::Error;

use super::{CaFault, CaOwners, Which, ca::Ca, sole_certificate};

/// A change that would give an organisation a bad CA.
#[derive(Debug, Error)]
#[error("the CA that it gives {organisation} {fault}{}", self.effect())]
pub struct BadChange {
    pub organisation: Name,
    pub fault: CaFault,
}

impl BadChange {
    fn effect(&self) -> String {
        match self.fault {
            // The CA is already the current one, so it locks nobody out.
            CaFault::Present => String::new(),
            _ => format!("; no member of {} could authenticate with it", self.organisation),
        }
    }
}

impl From<BadChange> for ChangeRefused {
    fn from(bad: BadChange) -> Self {
        Self::Ca(bad.to_string())
    }
}

/// Checks that a transaction gives no organisation a CA with which none of its members would be
/// trusted. Nodes and the sandbox make this check on arrival.
pub fn check_ca(transaction: &Transaction, registry: &Registry) -> Result<(), Refusal> {
    let Effect::Change(change) = &transaction.effect else { return Ok(()) };

    check_root(change, registry.rules)?;
    check_change(change, registry.organisations.values()).map_err(ChangeRefused::from)?;
    Ok(())
}

/// Checks the CA that an organisation would have after the change, by itself and against the CAs of
/// `organisations`. The list comes from the ledger, and is empty if no node was asked.
pub fn check_change<'a>(
    change: &Change,
    organisations: impl IntoIterator<Item = &'a Organisation>,
) -> Result<(), BadChange> {
    let Some((name, new_ca)) = given_ca(change) else { return Ok(()) };
    let (own, others): (Vec<_>, Vec<_>) = organisations
        .into_iter()
        .filter(|one| one.host().is_none())
        .partition(|one| one.name == *name);
    let current_ca = own.first().map(|own| &own.ca);

    // Without a new CA, the change removes the former one, so the current one must be good.
    let Some(resulting_ca) = new_ca.or(current_ca) else { return Ok(()) };
    let bad_change = |fault| BadChange { organisation: name.clone(), fault };
    usable(resulting_ca).map_err(bad_change)?;
    if new_ca.is_some_and(|new_ca| new_ca.contains("PRIVATE KEY-----")) {
        return Err(bad_change(CaFault::PrivateKey));
    }

    // Refuse to set the current CA again. A change that is already on the ledger is exempt: it has
    // an older revision, and may be sent again.
    let is_next_revision = |own: &&Organisation| {
        matches!(
            change,
            Change::ChangeOrganisation(next) if next.revision == own.revision
        )
    };
    if new_ca.is_some() && new_ca == current_ca && own.first().is_some_and(is_next_revision) {
        return Err(bad_change(CaFault::Present));
    }

    if own.first().is_some_and(|own| would_forget(own, resulting_ca)) {
        return Err(bad_change(CaFault::NotFormer));
    }

    // `CaOwners::read` registers a CA's key and subject, and fails if they conflict with an earlier
    // CA. So register the CAs that stay in use first, and the resulting CA last.
    let mut owners = CaOwners::default();
    let others = others.into_iter().filter(|other| other.standing.is_active());
    let other_cas = others.flat_map(|other| {
        let former = other.former_ca.as_ref().map(|former| (&other.name, Which::Former, former));
        [(&other.name, Which::Current, &other.ca)].into_iter().chain(former)
    });
    let outgoing_ca = current_ca
        .filter(|current_ca| *current_ca != resulting_ca)
        .map(|current_ca| (name, Which::Current, current_ca));
    for (organisation, which, pem) in other_cas.chain(outgoing_ca) {
        // Ignore errors: a bad CA is not in use, so it cannot conflict.
        let _ignored = owners.read(organisation, which, pem);
    }

    owners
        .read(name, Which::Current, resulting_ca)
        .map(drop)
        .map_err(|wrong| bad_change(wrong.fault))
}

/// Refuses a CA that does not suit the rules in force: an intermediate CA before version 4, and from
/// version 5 on one that could never approve a new admin.
pub fn check_root(change: &Change, rules: RulesVersion) -> Result<(), ChangeRefused> {
    let Some((organisation, Some(ca))) = given_ca(change) else { return Ok(()) };
    let what = match ca::check_by(ca, rules) {
        Err(CaRefused::NotSelfSigned) => {
            "is not self-signed; an intermediate CA needs version 4 of the rules"
        }
        Ok(()) if rules.has_more_ca_keys() && !ca::can_approve(ca, rules) => {
            "could not approve a new admin; use a CA whose key is P-256, P-384, P-521, Ed25519 or \
             RSA up to 8,192 bits"
        }
        _ => return Ok(()),
    };
    Err(ChangeRefused::Ca(format!("the CA that it gives {organisation} {what}")))
}

/// The organisation whose CAs a change concerns, and its new CA, if there is one.
fn given_ca(change: &Change) -> Option<(&Name, Option<&String>)> {
    match change {
        Change::AddOrganisation(AddOrganisation { organisation, ca, .. }) => {
            Some((organisation, Some(ca)))
        }
        Change::ChangeOrganisation(ChangeOrganisation { organisation, ca, .. }) => {
            Some((organisation, ca.as_ref()))
        }
        Change::Join(join) => {
            Some((&join.request.organisation, Some(&join.request.first_node.as_ref()?.ca)))
        }
        _ => None,
    }
}

fn usable(ca: &str) -> Result<(), CaFault> {
    Ca::read(ca)?.check_use()
}

/// Whether the change would remove the only CA that works: the former one, while the current one is
/// bad.
fn would_forget(own: &Organisation, ca: &str) -> bool {
    let alone =
        own.former_ca.as_ref().filter(|former| usable(former).is_ok() && usable(&own.ca).is_err());
    let same = |former: &String| {
        sole_certificate(former.as_bytes()).ok() == sole_certificate(ca.as_bytes()).ok()
    };
    alone.is_some_and(|former| !same(former))
}

#[cfg(test)]
mod tests {
    use openssl::x509::{X509, extension::KeyUsage};

    use super::*;
    use crate::fixture::{Authority, Kind, certificate, tls_key};

    fn pem(certificate: &X509) -> String {
        String::from_utf8(certificate.to_pem().unwrap()).unwrap()
    }

    fn organisation(name: &str, ca: &Authority) -> Organisation {
        Organisation::new(name.parse().unwrap(), pem(&ca.certificate))
    }

    fn change(ca: Option<String>) -> Change {
        Change::ChangeOrganisation(ChangeOrganisation {
            organisation: "Org01".parse().unwrap(),
            revision: 0,
            ca,
        })
    }

    fn fault(change: &Change, organisations: &[Organisation]) -> String {
        let whole = check_change(change, organisations)
            .err()
            .map(|bad| bad.to_string())
            .unwrap_or_default();
        let fault = whole.strip_prefix("the CA that it gives Org01 ").unwrap_or(&whole);
        fault
            .strip_suffix("; no member of Org01 could authenticate with it")
            .unwrap_or(fault)
            .to_owned()
    }

    /// A CA certificate with this `keyUsage`.
    fn for_use(usage: &KeyUsage) -> String {
        let key = tls_key();
        let other = Authority::new("Org01");
        let mut builder = X509::builder().unwrap();
        builder.set_subject_name(other.certificate.subject_name()).unwrap();
        builder.set_issuer_name(other.certificate.subject_name()).unwrap();
        builder.set_not_before(other.certificate.not_before()).unwrap();
        builder.set_not_after(other.certificate.not_after()).unwrap();
        builder.set_pubkey(&key).unwrap();
        builder
            .append_extension(
                openssl::x509::extension::BasicConstraints::new().ca().build().unwrap(),
            )
            .unwrap();
        builder.append_extension(usage.build().unwrap()).unwrap();
        builder.sign(&key, openssl::hash::MessageDigest::sha256()).unwrap();
        pem(&builder.build())
    }

    #[test]
    fn ca_change_to_an_unusable_ca_is_refused() {
        let [own, next, other] = ["Org01", "Org01", "Org02"].map(Authority::new);
        let ledger = [organisation("Org01", &own), organisation("Org02", &other)];
        let authority = Kind { name: "issuing", authority: true, ..Kind::default() };
        let issuing = pem(&certificate(authority, &tls_key(), Some(&own)));
        let renewed = pem(&certificate(Kind { name: "ca", ..authority }, &own.key, None));
        let expired = pem(&certificate(Kind { from: -9, to: -1, ..authority }, &tls_key(), None));
        let private = String::from_utf8(next.key.private_key_to_pem_pkcs8().unwrap()).unwrap();
        let next = pem(&next.certificate);
        let cases = [
            (next.clone(), ""),
            (for_use(KeyUsage::new().critical().key_cert_sign().crl_sign()), ""),
            (for_use(KeyUsage::new().critical().digital_signature()), "may not issue certificates"),
            (issuing, ""),
            (private.clone(), "holds no certificate in PEM"),
            (format!("{private}{next}"), "holds a private key"),
            (format!("{next}{next}"), "holds 2 certificates"),
            (pem(&certificate(Kind::default(), &tls_key(), None)), "is not marked"),
            (expired, "expired on "),
            (renewed, "has the key of Org01's ca"),
            (pem(&other.certificate), "has the key of Org02's ca"),
            (pem(&Authority::new("Org02").certificate), "has the same subject as Org02's ca"),
        ];
        for (ca, expected) in cases {
            let found = fault(&change(Some(ca)), &ledger);
            assert!(
                found.starts_with(expected) && found.is_empty() == expected.is_empty(),
                "{expected}: {found}"
            );
        }
    }

    #[test]
    fn ca_change_cannot_remove_the_only_usable_ca() {
        let [own, other] = ["Org01", "Org02"].map(Authority::new);
        let ca = pem(&own.certificate);
        let broken = Organisation {
            ca: "junk".into(),
            former_ca: Some(ca.clone()),
            ..organisation("Org01", &own)
        };
        let ledger = [broken, organisation("Org02", &other)];
        assert_eq!(fault(&change(None), &ledger), "holds no certificate in PEM");
        assert_eq!(fault(&change(Some(ca)), &ledger), "");
        let another = fault(&change(Some(pem(&Authority::new("Org01").certificate))), &ledger);
        assert!(another.starts_with("is not the previous CA, the only one"), "{another}");
        assert_eq!(fault(&change(None), &[organisation("Org01", &own)]), "");
    }

    #[test]
    fn ca_file_with_a_private_key_gives_only_the_certificate() {
        let ca = Authority::new("Org01");
        let private = ca.key.private_key_to_pem_pkcs8().unwrap();
        let both = [&private[..], &ca.certificate.to_pem().unwrap()].concat();
        assert_eq!(super::super::sole_certificate(&both).unwrap(), pem(&ca.certificate));
        assert_eq!(
            super::super::sole_certificate(&private).unwrap_err().to_string(),
            "holds no certificate in PEM"
        );
    }
}
