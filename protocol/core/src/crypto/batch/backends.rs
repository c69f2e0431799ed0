//! The library for Ed25519 chooses its arithmetic by the processor: AVX-512, AVX2, or neither. All
//! nodes must judge the same bytes alike, so each of these gets the same vectors.

use ed25519_zebra::batch::Verifier;
use openssl::{
    pkey::{Id, PKey},
    sign::Signer,
};

use super::{Claim, Coefficients, item};
use crate::{
    crypto::{Domain, KeyKind, SecretKey, Signature, Statement, digest},
    types::Hash,
};

/// The library multiplies few points by one algorithm, and many by another, with three widths.
const BATCH_SIZES: [usize; 4] = [9, 100, 260, 410];

fn statement(number: usize) -> Statement<'static> {
    Statement::new(Domain::Vote, &Hash::ZERO, [number.to_be_bytes().to_vec()])
}

/// Signs with OpenSSL, which shares no code with the library, and with a key for each statement.
fn signed_by_openssl<'a>(statement: &'a Statement<'a>) -> Claim<'a> {
    let seed = digest(Domain::Vote, &statement.digest(), &[]);
    let theirs = PKey::private_key_from_raw_bytes(seed.as_bytes(), Id::ED25519).unwrap();
    let mut signer = Signer::new_without_digest(&theirs).unwrap();
    let signature = Signature::read(&signer.sign_oneshot_to_vec(&statement.message()).unwrap());
    let signature = signature.unwrap();

    let ours = SecretKey::of_kind(KeyKind::Ed25519, seed.as_bytes()).unwrap();
    assert_eq!(ours.sign(statement), signature);
    Claim { key: ours.public_key(), statement, signature }
}

/// The verdict of the batch itself. `verify_each` would hide a false refusal, by checking again.
fn is_accepted(claims: &[Claim<'_>]) -> bool {
    let mut batch = Verifier::new();
    claims.iter().for_each(|claim| batch.queue(item(claim)));
    batch.verify(Coefficients::of(claims)).is_ok()
}

#[test]
fn ed25519_agrees_with_openssl_alone_and_in_batches() {
    let statements: Vec<_> = (0..BATCH_SIZES[3]).map(statement).collect();
    let mut claims: Vec<_> = statements.iter().map(signed_by_openssl).collect();
    for claim in &claims {
        assert_eq!(claim.verify(), Ok(()));
    }
    for size in BATCH_SIZES {
        assert!(is_accepted(&claims[..size]), "{size}");
    }

    claims[5].statement = &statements[6];
    assert!(claims[5].verify().is_err());
    for size in BATCH_SIZES {
        assert!(!is_accepted(&claims[..size]), "{size}");
    }
}

/// The other tests run the best backend of this machine. QEMU cannot emulate AVX-512.
#[test]
#[cfg(target_arch = "x86_64")]
#[ignore = "ci"]
#[expect(clippy::disallowed_methods, reason = "the harness would capture eprintln")]
fn processors_with_avx2_and_without_give_the_same_verdicts() {
    use std::{io::Write as _, process::Command};

    for processor in ["Haswell", "Nehalem"] {
        let output = Command::new("qemu-x86_64")
            .args(["-cpu", processor])
            .arg(std::env::current_exe().unwrap())
            .arg("::ed25519_")
            .output()
            .expect("qemu-x86_64, of the package qemu-user");
        let printed = String::from_utf8_lossy(&output.stdout);
        assert!(output.status.success(), "{processor}: {printed}");
        assert!(printed.contains("in_batches ... ok"), "{processor}: {printed}");
    }

    if !(is_x86_feature_detected!("avx512ifma") && is_x86_feature_detected!("avx512vl")) {
        let missing = "\n*** NOT RUN: Ed25519 with AVX-512: this processor lacks it\n";
        writeln!(std::io::stderr(), "{missing}").unwrap();
    }
}
