//! Challenges that are good once. Each carries its own proof, so the node remembers only those that
//! were answered, and a stranger who asks for millions takes no memory.

use std::{
    collections::BTreeMap,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use hmac::{Hmac, KeyInit as _, Mac as _};
use minidlt_protocol::types::{Hash, Timestamp};
use minidlt_services::clock;
use sha2::Sha256;

use super::{after, decode, digest, encode, random};

/// Limit: the time to answer a challenge, or to come back from the provider. Then it must be begun
/// again.
const CHALLENGE_TIME: Duration = Duration::from_secs(600);
/// Limit: sign-ins and confirmations within the time of a challenge. One person may have a 64th.
/// Further ones are refused.
const ANSWERED_CHALLENGES: usize = 65_536;

const NONCE_BYTES: usize = 16;

/// A challenge by its end, so that the oldest come first.
type Challenge = (Timestamp, [u8; NONCE_BYTES]);

pub struct Challenges {
    secret: [u8; 32],
    /// Each with the digest of who answered it.
    spent: Mutex<BTreeMap<Challenge, Hash>>,
}

impl Challenges {
    pub fn new(secret: [u8; 32]) -> Self {
        Self { secret, spent: Mutex::default() }
    }

    pub fn issue(&self) -> String {
        self.ending(after(CHALLENGE_TIME))
    }

    fn ending(&self, end: Timestamp) -> String {
        let body = [&end.millis().to_be_bytes()[..], &random()[..NONCE_BYTES]].concat();
        encode(&[&body[..], &self.mac("challenge", &body).finalize().into_bytes()].concat())
    }

    /// A secret that belongs to a challenge, and that only this node can compute.
    pub fn derive(&self, purpose: &str, challenge: &str) -> String {
        encode(&self.mac(purpose, challenge.as_bytes()).finalize().into_bytes())
    }

    /// Whether [`Self::spend`] would take it.
    pub fn is_open(&self, text: &str) -> bool {
        self.read(text).is_some_and(|one| {
            !self.spent.lock().unwrap_or_else(PoisonError::into_inner).contains_key(&one)
        })
    }

    /// Call it only when the answer to the challenge is verified.
    pub fn spend(&self, text: &str, who: &str) -> Result<(), &'static str> {
        let mut spent = self.spent.lock().unwrap_or_else(PoisonError::into_inner);
        // Before it is read: what is forgotten here has ended by then.
        *spent = spent.split_off(&(clock::now(), [0; NONCE_BYTES]));
        let who = digest(who);
        let own = spent.values().filter(|one| **one == who).count();
        if spent.len() >= ANSWERED_CHALLENGES || own >= ANSWERED_CHALLENGES / 64 {
            return Err("there were too many sign-ins just now; try again in some minutes");
        }
        let is_new = self.read(text).is_some_and(|challenge| {
            !spent.contains_key(&challenge) && spent.insert(challenge, who).is_none()
        });
        is_new.then_some(()).ok_or("this was used before, or took too long; begin again")
    }

    fn read(&self, text: &str) -> Option<Challenge> {
        let bytes = decode(text)?;
        let (body, tag) = bytes.split_at_checked(8 + NONCE_BYTES)?;
        self.mac("challenge", body).verify_slice(tag).ok()?;
        let (end, nonce) = body.split_first_chunk()?;
        let end = Timestamp::from_millis(u64::from_be_bytes(*end));
        let nonce = nonce.try_into().ok()?;
        (clock::now() < end).then_some((end, nonce))
    }

    fn mac(&self, purpose: &str, bytes: &[u8]) -> Hmac<Sha256> {
        let mac = Hmac::<Sha256>::new_from_slice(&self.secret).expect("a key may have any length");
        mac.chain_update(purpose).chain_update([0]).chain_update(bytes)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn challenge_is_good_once_in_time_at_its_own_node() {
        let own = Challenges::new([1; 32]);
        let other = Challenges::new([2; 32]);
        let challenge = own.issue();
        assert!(other.spend(&challenge, "a").is_err());
        assert!(own.is_open(&challenge) && own.spend(&challenge, "a").is_ok());
        assert!(!own.is_open(&challenge) && own.spend(&challenge, "b").is_err());
        assert!(own.spend(&own.ending(clock::now()), "a").is_err());
        assert!(own.spend(&own.issue()[..40], "a").is_err());
    }

    #[test]
    fn answered_challenges_take_a_share_until_they_end() {
        let challenges = Challenges::new([1; 32]);
        let taken = |count: usize, end| {
            let spent = (0..count as u128).map(|nonce| ((end, nonce.to_be_bytes()), digest("a")));
            *challenges.spent.lock().unwrap() = spent.collect();
            ["a", "b"].map(|who| challenges.spend(&challenges.issue(), who).is_ok())
        };
        assert_eq!(taken(ANSWERED_CHALLENGES / 64, after(CHALLENGE_TIME)), [false, true]);
        assert_eq!(taken(ANSWERED_CHALLENGES, after(CHALLENGE_TIME)), [false, false]);
        assert_eq!(taken(ANSWERED_CHALLENGES, clock::now().minus_millis(1)), [true, true]);
    }
}
