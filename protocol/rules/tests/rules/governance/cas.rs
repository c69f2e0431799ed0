//! The rule for the certificate of an organisation's CA.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use minidlt_protocol::{
    governance::{
        Change, ChangeOrganisation, ChangeRefused,
        ca::{CaRefused, check_by},
    },
    types::RulesVersion,
};

use super::{add_organisation, admins, attempt, registry_under};
use crate::common::name;

/// Certificates with a title each, made with `openssl req -x509` and `openssl x509 -req`. They are
/// valid for 100 years.
const CERTIFICATES: &str = include_str!("cas.pem");

pub(super) const GOOD: &str = "A CA with a P-256 key";

/// The certificate with this title, in PEM.
pub fn certificate(title: &str) -> &'static str {
    let mut all = CERTIFICATES.split("\n\n").filter_map(|one| one.split_once('\n'));
    all.find(|(name, _)| *name == title).expect("there is one with this title").1
}

fn check(pem: &str) -> Result<(), CaRefused> {
    check_by(pem, RulesVersion::LATEST)
}

fn der(title: &str) -> Vec<u8> {
    let lines = certificate(title).lines().filter(|line| !line.starts_with("-----"));
    STANDARD.decode(lines.collect::<String>()).unwrap()
}

fn pem(der: &[u8]) -> String {
    format!("-----BEGIN CERTIFICATE-----\n{}\n-----END CERTIFICATE-----\n", STANDARD.encode(der))
}

#[test]
fn ca_is_marked_as_one_and_may_issue_certificates() {
    let cases = [
        (GOOD, Ok(())),
        ("A CA with an RSA key", Ok(())),
        ("A CA with an Ed25519 key and a path length", Ok(())),
        ("A CA without keyUsage", Ok(())),
        ("A CA whose keyUsage is only cRLSign", Err(CaRefused::MayNotIssue)),
        ("A certificate that is no CA", Err(CaRefused::NotMarked)),
        ("A certificate with cA false, which others leave out", Err(CaRefused::NotMarked)),
        ("A certificate of version 1, without extensions", Err(CaRefused::NotMarked)),
        ("A CA issued by another CA", Ok(())),
    ];
    for (title, expected) in cases {
        assert_eq!(check(certificate(title)), expected, "{title}");
    }
}

#[test]
fn ca_must_be_its_own_issuer_before_version_4() {
    let issued = certificate("A CA issued by another CA");
    for rules in [RulesVersion::SECOND, RulesVersion::THIRD] {
        assert_eq!(check_by(issued, rules), Err(CaRefused::NotSelfSigned));
    }
    assert_eq!(check_by(issued, RulesVersion::FOURTH), Ok(()));
}

#[test]
fn text_of_a_ca_holds_one_certificate_and_no_private_key() {
    let good = certificate(GOOD);
    let key = "-----BEGIN PRIVATE KEY-----\nMC4=\n-----END PRIVATE KEY-----\n";
    let cases = [
        ("text around it", format!("subject=CN = CA\n\n{good}\nThe end.\n"), Ok(())),
        ("line ends of Windows", good.replace('\n', "\r\n"), Ok(())),
        ("spaces at the ends of lines", good.replace('\n', " \n"), Ok(())),
        ("one long line", pem(&der(GOOD)), Ok(())),
        ("nothing", String::new(), Err(CaRefused::None)),
        ("junk", "junk".into(), Err(CaRefused::None)),
        ("another label", good.replace("CERTIFICATE", "TRUSTED CERTIFICATE"), Err(CaRefused::None)),
        ("two certificates", format!("{good}\n{good}"), Err(CaRefused::More)),
        ("a private key beside it", format!("{good}\n{key}"), Err(CaRefused::PrivateKey)),
        ("only a private key", key.into(), Err(CaRefused::PrivateKey)),
        ("no end", good.replace("-----END CERTIFICATE-----", ""), Err(CaRefused::Unreadable)),
        ("no base64", good.replace("MII", "M*I"), Err(CaRefused::Unreadable)),
        ("no DER", pem(b"junk"), Err(CaRefused::Unreadable)),
        ("an empty block", pem(b""), Err(CaRefused::Unreadable)),
        (
            "more after the certificate",
            pem(&[&der(GOOD)[..], &[5, 0]].concat()),
            Err(CaRefused::Unreadable),
        ),
    ];
    for (title, text, expected) in cases {
        assert_eq!(check(&text), expected, "{title}");
    }
}

#[test]
fn part_of_a_certificate_is_none() {
    let whole = der(GOOD);
    for length in 0..whole.len() {
        assert_eq!(
            check(&pem(&whole[..length])),
            Err(CaRefused::Unreadable),
            "the first {length} bytes"
        );
    }
}

#[test]
#[ignore = "ci"]
fn damaged_certificates_are_judged_without_a_panic() {
    let whole = der(GOOD);
    for at in 0..whole.len() {
        for byte in 0..=u8::MAX {
            let mut damaged = whole.clone();
            damaged[at] = byte;
            let _any_result = check(&pem(&damaged));
        }
    }
}

#[test]
fn organisations_get_only_good_cas_from_the_second_version_of_the_rules_on() {
    let first = registry_under(RulesVersion::FIRST);
    let by = admins(3);
    let refused = |of: &str, reason| Err(ChangeRefused::BadCa { organisation: name(of), reason });
    let change = |ca: &str| {
        let organisation = name("Org01");
        let ca = Some(ca.to_owned());
        Change::ChangeOrganisation(ChangeOrganisation { organisation, revision: 0, ca })
    };
    let Change::AddOrganisation(mut addition) = add_organisation("Org05", 80) else {
        unreachable!()
    };
    addition.ca = "its certificate\n".into();
    let cases = [
        (Change::AddOrganisation(addition), refused("Org05", CaRefused::None)),
        (change("junk"), refused("Org01", CaRefused::None)),
        (
            change(certificate("A certificate that is no CA")),
            refused("Org01", CaRefused::NotMarked),
        ),
        (change(certificate(GOOD)), Ok(())),
    ];
    for (change, expected) in cases {
        assert_eq!(attempt(&mut first.clone(), &change, &by).map(drop), Ok(()), "{change:?}");
        for rules in [RulesVersion::SECOND, RulesVersion::LATEST] {
            let result = attempt(&mut registry_under(rules), &change, &by);
            assert_eq!(result.map(drop), expected, "{change:?}");
        }
    }
}
