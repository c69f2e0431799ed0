//! The time that a signature check takes on one thread of this machine.

use std::time::{Duration, Instant};

use minidlt_protocol::{
    crypto::{Claim, Domain, KeyKind, SecretKey, Statement, verify_each},
    types::Hash,
};

use super::statistics::percentile;

/// Signatures that are checked together, as nodes do under load. Only for Ed25519 this is faster
/// than one by one.
const BATCH: usize = 128;
/// Odd, so that the median is a measured time. All checks together take about a quarter of a
/// second.
const BATCHES: u8 = 17;

/// The median time of many signature checks, so that other work on the machine hardly matters.
pub fn median_time(kind: KeyKind) -> Duration {
    let keys = [7, 8, 9, 10]
        .map(|seed| SecretKey::of_kind(kind, &[seed; 32]).expect("a small number is a key"));
    let time = |batch: u8| {
        let statement = |number: usize| {
            Statement::new(
                Domain::Transaction,
                &Hash::ZERO,
                [vec![batch], number.to_be_bytes().to_vec()],
            )
        };
        let statements: Vec<Statement<'_>> = (0..BATCH).map(statement).collect();
        let claim = |(statement, key): (_, &SecretKey)| Claim {
            key: key.public_key(),
            statement,
            signature: key.sign(statement),
        };
        let claims: Vec<Claim<'_>> =
            statements.iter().zip(keys.iter().cycle()).map(claim).collect();
        let began = Instant::now();
        let verified = verify_each(&claims);
        let time = began.elapsed();
        assert!(verified.iter().all(Result::is_ok), "what was just signed verifies");
        time / BATCH as u32
    };
    let mut times: Vec<Duration> = (0..BATCHES).map(time).collect();
    times.sort_unstable();
    percentile(&times, 50.0).unwrap_or_default()
}
