//! Where a list of records, balances or movements continues, and of which moment it is. It works on
//! any node.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use minidlt_protocol::{
    codec,
    keyed::{Moment, RecordId},
    types::{Height, Timestamp},
};
use minidlt_wire::{
    ProblemKind::{BadRequest, NotReady},
    RecordQuery,
};
use serde::{Serialize, de::DeserializeOwned};
use sha2::{Digest as _, Sha256};

use super::{
    error::{Error, Result},
    index::AsOf,
    parameters::{check_time, query, wrong},
};
use crate::stores::LedgerStore;

pub const DIGEST_BYTES: usize = 8;
/// Limit: most bytes of a cursor of records.
const MAX_CURSOR_BYTES: usize = 1 << 10;

/// The record with which a page begins, and whether it is reached by links that lead in.
pub type Place = (RecordId, bool);

/// The pages of one query.
pub struct Pages<P = Place> {
    pub as_of: AsOf,
    /// `None` for the first page.
    pub begin: Option<P>,
    /// The chain, the path and the parameters.
    question: Vec<u8>,
}

impl<P: Serialize + DeserializeOwned> Pages<P> {
    /// `path` has the names and the values of the path's variables.
    pub fn of(
        ledger: &dyn LedgerStore,
        path: &[(&str, &str)],
        query_string: &str,
        asked: RecordQuery,
        after: Option<&str>,
    ) -> Result<Self> {
        let mut named: Vec<(String, String)> = query(query_string)?;
        named.extend(path.iter().map(|&(name, text)| (format!("/{name}"), text.into())));
        let question =
            [&ledger.network_at(Height::GENESIS).as_bytes()[..], &digest(&named)].concat();
        let Some(text) = after else {
            return Ok(Self { as_of: as_of(ledger, asked)?, begin: None, question });
        };

        let bytes = URL_SAFE_NO_PAD.decode(text).unwrap_or_default();
        let body =
            bytes.split_last_chunk().filter(|(body, found)| **found == seal(&question, body));
        let read = body.and_then(|(body, _)| {
            codec::decode::<(Timestamp, Height, Height, P)>(body, MAX_CURSOR_BYTES).ok()
        });
        let (created, at, height, place) = read.ok_or_else(|| {
            wrong("after", text, "give the 'next' of the page before, with the same question")
        })?;

        let own = ledger.head().height;
        if height > own {
            let detail = format!(
                "the page before came from a node that has block {height}; this one ends with \
                 block {own}"
            );
            return Err(Error::new(NotReady, detail));
        }
        Ok(Self {
            as_of: AsOf { moment: Moment { created, height: at }, height },
            begin: Some(place),
            question,
        })
    }

    /// The `after` of the page that begins at this place.
    pub fn cursor(&self, place: P) -> String {
        let AsOf { moment, height } = self.as_of;
        let body = codec::encode(&(moment.created, moment.height, height, place));
        URL_SAFE_NO_PAD.encode([&body[..], &seal(&self.question, &body)].concat())
    }
}

/// It covers the place, too: a garbled one would end a list early without a sign.
fn seal(question: &[u8], body: &[u8]) -> [u8; DIGEST_BYTES] {
    short_hash(&[question, body].concat())
}

/// A digest of all parameters except those of the page.
pub fn digest(parameters: &[(String, String)]) -> [u8; DIGEST_BYTES] {
    let mut all: Vec<_> =
        parameters.iter().filter(|(name, _)| name != "after" && name != "limit").collect();
    all.sort_unstable();
    let mut bytes = Vec::new();
    for part in all.into_iter().flat_map(|(name, text)| [name, text]) {
        bytes.extend_from_slice(&(part.len() as u64).to_be_bytes());
        bytes.extend_from_slice(part.as_bytes());
    }
    short_hash(&bytes)
}

fn short_hash(bytes: &[u8]) -> [u8; DIGEST_BYTES] {
    let hash = Sha256::digest(bytes);
    std::array::from_fn(|at| hash[at])
}

/// Returns the requested moment, by default the head's.
pub fn as_of(ledger: &dyn LedgerStore, RecordQuery { height, time }: RecordQuery) -> Result<AsOf> {
    let head = ledger.head();
    let latest = Moment { created: head.created, height: head.height };
    check_time("time", time)?;

    match (height, time) {
        (Some(_), Some(_)) => Err(Error::new(BadRequest, "height with time: give one of them")),
        (Some(height), None) if height > head.height => {
            Err(Error::no_such_block(height, head.height))
        }
        (Some(height), None) => Ok(AsOf { moment: ledger.moment(height)?, height }),
        (None, time) => {
            let moment = time.map_or(latest, |time| latest.min(Moment::after(time)));
            Ok(AsOf { moment, height: head.height })
        }
    }
}
