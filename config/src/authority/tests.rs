//! Tests of which certificates are accepted.

use super::*;
use crate::fixture::{self, Kind, certificate, tls_key};

fn organisation(name: &str, ca: &fixture::Authority) -> Organisation {
    let ca = String::from_utf8(ca.certificate.to_pem().unwrap()).unwrap();
    Organisation::new(name.parse().unwrap(), ca)
}

#[test]
fn certificate_is_accepted_only_from_the_organisations_own_ca() {
    let [one, two] = ["Org01", "Org02"].map(fixture::Authority::new);
    let authority =
        Authority::new(&[organisation("Org01", &one), organisation("Org02", &two)]).unwrap();
    let node = Kind::default();
    let key = tls_key();
    let between = Kind { name: "between", authority: true, ..node };
    let between = fixture::Authority { certificate: certificate(between, &key, Some(&one)), key };
    let stranger = fixture::Authority::new("Org01");
    let cases = [
        ("its own CA", node, &one, Ok("node0@Org01")),
        ("another organisation's CA", node, &two, Err("other-authority")),
        ("a stranger of the CA's name", node, &stranger, Err("other-authority")),
        ("an intermediate that is not sent", node, &between, Err("other-authority")),
        ("expired", Kind { from: -9, to: -1, ..node }, &one, Err("other-authority")),
        ("not valid yet", Kind { from: 2, ..node }, &one, Err("other-authority")),
        ("two names", Kind { second_name: Some("node1"), ..node }, &one, Err("bad-subject")),
        ("one name twice", Kind { second_name: Some("node0"), ..node }, &one, Err("bad-subject")),
        ("a name that is none", Kind { name: "no name", ..node }, &one, Err("bad-subject")),
        (
            "an unknown organisation",
            Kind { organisation: "Org09", ..node },
            &one,
            Err("unknown-organisation"),
        ),
    ];
    for (what, kind, issuer, expected) in cases {
        let certificate = certificate(kind, &tls_key(), Some(issuer));
        for purpose in [Purpose::Server, Purpose::Client] {
            let found = authority.check(&certificate, purpose).map(|identity| identity.to_string());
            let found = found.as_deref().map_err(Refusal::kind);
            assert_eq!(found, expected, "{what}, as a {purpose}");
        }
    }
}

#[test]
fn ca_subject_of_another_organisation_is_refused() {
    let [one, twin] = ["Org01", "Org01"].map(fixture::Authority::new);
    let both = Authority::new(&[organisation("Org01", &one), organisation("Org02", &twin)]);
    let bad = both.err().map(|bad| bad.to_string()).unwrap_or_default();
    assert!(
        bad.starts_with("organisations: Org02: ca has the same subject as Org01's ca"),
        "{bad}"
    );
}

#[test]
fn certificate_is_accepted_only_for_its_purpose() {
    let ca = fixture::Authority::new("Org01");
    let authority = Authority::new(&[organisation("Org01", &ca)]).unwrap();
    for issued_for in [Purpose::Server, Purpose::Client] {
        let kind = Kind { only_for: Some(issued_for), ..Kind::default() };
        let certificate = certificate(kind, &tls_key(), Some(&ca));
        for used_as in [Purpose::Server, Purpose::Client] {
            let found = authority.check(&certificate, used_as);
            assert_eq!(
                found.is_ok(),
                issued_for == used_as,
                "a {issued_for}'s used as a {used_as}: {found:?}"
            );
        }
    }
}

#[test]
fn certificate_refusal_leaves_the_openssl_error_queue_empty() {
    let [own, stranger] = ["Org01", "Org01"].map(fixture::Authority::new);
    let authority = Authority::new(&[organisation("Org01", &own)]).unwrap();
    let certificate = certificate(Kind::default(), &tls_key(), Some(&stranger));
    assert!(authority.check(&certificate, Purpose::Client).is_err());
    assert!(ErrorStack::get().errors().is_empty());
}

#[test]
fn ca_names_are_sent_to_clients_up_to_a_limit() {
    let of = |count: usize| {
        let names = (0..count).map(|n| format!("{n:064}"));
        let cas: Vec<_> =
            names.map(|name| organisation(&name, &fixture::Authority::new(&name))).collect();
        Authority::new(&cas).unwrap().names().unwrap()
    };
    assert_eq!(of(2).map(|names| names.len()), Some(2));
    assert!(of(1 + MAX_NAMES_BYTES / 64).is_none());
}

/// An organisation that has replaced its CA.
fn replacing(name: &str, ca: &fixture::Authority, former: &fixture::Authority) -> Organisation {
    Organisation { former_ca: Some(organisation(name, former).ca), ..organisation(name, ca) }
}

#[test]
fn ca_and_former_ca_are_both_trusted_until_one_is_removed() {
    // With the same subject, as will be usual for CAs of one organisation.
    let [ca, former, stranger] = ["Org01", "Org01", "Org01"].map(fixture::Authority::new);
    let believed = |authority: &Authority, issuer| {
        let certificate = certificate(Kind::default(), &tls_key(), Some(issuer));
        [Purpose::Server, Purpose::Client]
            .map(|purpose| authority.check(&certificate, purpose).is_ok())
    };
    let overlap = Authority::new(&[replacing("Org01", &ca, &former)]).unwrap();
    assert_eq!(
        [&ca, &former, &stranger].map(|issuer| believed(&overlap, issuer)),
        [[true; 2], [true; 2], [false; 2]]
    );
    let after = Authority::new(&[organisation("Org01", &ca)]).unwrap();
    assert_eq!([&ca, &former].map(|issuer| believed(&after, issuer)), [[true; 2], [false; 2]]);
    let which: Vec<_> = overlap.of(&"Org01".parse().unwrap()).map(|(which, _)| which).collect();
    assert_eq!(which, [Which::Current, Which::Former]);
    let expired =
        certificate(Kind { from: -9, to: -1, ..Kind::default() }, &tls_key(), Some(&former));
    let refusal = overlap.check(&expired, Purpose::Client).unwrap_err().to_string();
    assert!(
        refusal.ends_with("certificate has expired"),
        "the one that issued it objects: {refusal}"
    );
    assert!(overlap.check_undated(&expired, Purpose::Client).is_ok());
    assert!(after.check_undated(&expired, Purpose::Client).is_err());
}

#[test]
fn ca_keys_and_subjects_must_be_distinct() {
    let [one, two, other] = ["Org01", "Org02", "Org03"].map(fixture::Authority::new);
    let renamed = fixture::Authority {
        certificate: certificate(
            Kind { name: "new", authority: true, ..Kind::default() },
            &one.key,
            None,
        ),
        key: one.key.clone(),
    };
    let twin = fixture::Authority::new("Org01");
    let two = |former| vec![organisation("Org01", &one), replacing("Org02", &two, former)];
    let cases = [
        (vec![replacing("Org01", &one, &one)], "Org01: former_ca has the key of Org01's ca"),
        (vec![replacing("Org01", &renamed, &one)], "Org01: former_ca has the key of Org01's ca"),
        (two(&one), "Org02: former_ca has the key of Org01's ca"),
        (two(&renamed), "Org02: former_ca has the key of Org01's ca"),
        (two(&twin), "Org02: former_ca has the same subject as Org01's ca, so TLS"),
        (
            vec![replacing("Org01", &other, &one), organisation("Org02", &twin)],
            "Org02: ca has the same subject as Org01's former_ca, so TLS",
        ),
        (
            vec![Organisation { former_ca: Some("junk".into()), ..organisation("Org01", &one) }],
            "Org01: former_ca holds no certificate in PEM",
        ),
    ];
    for (organisations, expected) in cases {
        let bad =
            Authority::new(&organisations).err().map(|bad| bad.to_string()).unwrap_or_default();
        assert!(bad.starts_with(&format!("organisations: {expected}")), "{expected}: {bad}");
    }
    assert!(Authority::new(&[replacing("Org01", &one, &twin)]).is_ok(), "one subject, two keys");
}

#[test]
fn ca_that_is_unusable_does_not_affect_others_on_a_ledger() {
    let [one, two, three, next] = ["Org01", "Org02", "Org03", "Org03"].map(fixture::Authority::new);
    let junk = Organisation { ca: "junk".into(), ..organisation("Org02", &two) };
    let copied = replacing("Org03", &three, &one);
    let (authority, bad) =
        Authority::of_those_that_hold(&[organisation("Org01", &one), junk.clone(), copied.clone()]);
    let bad: Vec<_> = bad.iter().map(|bad| (bad.organisation.as_str(), bad.which)).collect();
    assert_eq!(bad, [("Org02", Which::Current), ("Org03", Which::Former)]);
    let believed = |authority: &Authority, organisation, issuer| {
        let certificate =
            certificate(Kind { organisation, ..Kind::default() }, &tls_key(), Some(issuer));
        authority.check(&certificate, Purpose::Client).is_ok()
    };
    assert!(believed(&authority, "Org01", &one) && believed(&authority, "Org03", &three));
    assert!(!believed(&authority, "Org02", &two) && !believed(&authority, "Org03", &one));
    assert!(
        authority.has(&organisation("Org01", &one))
            && !authority.has(&organisation("Org01", &three))
    );
    assert!(
        !authority.has(&copied) && !authority.has(&junk),
        "what is not believed is looked at again"
    );

    // The former CA stays in use until a good one replaces the bad one.
    let broken = Organisation { ca: "junk".into(), ..replacing("Org03", &next, &three) };
    let (authority, bad) = Authority::of_those_that_hold([&broken]);
    assert!(bad.len() == 1 && believed(&authority, "Org03", &three) && authority.has(&broken));
    assert_eq!(
        authority.of(&broken.name).map(|(which, _)| which).collect::<Vec<_>>(),
        [Which::Former]
    );
    let mended = Organisation { former_ca: Some("junk".into()), ..organisation("Org03", &next) };
    let (authority, _) = Authority::of_those_that_hold([&mended]);
    assert!(believed(&authority, "Org03", &next) && !believed(&authority, "Org03", &three));
}
