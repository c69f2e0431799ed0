//! Where a list of records, balances or movements continues, and of which moment it is. It works on
//! any node.

use actix_web::HttpRequest;
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use minidlt_protocol::{
    codec,
    keyed::{Moment, RecordId},
    types::{Height, Timestamp},
};
use minidlt_storage::index::records::AsOf;
use minidlt_wire::RecordQuery;
use openssl::sha::sha256;
use serde::{Serialize, de::DeserializeOwned};

use super::moment;
use crate::{
    State,
    routes::query::{DIGEST_BYTES, digest},
    server::{
        parameters::{query, wrong},
        problem::Problem,
    },
};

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
    pub fn of(
        state: &State,
        request: &HttpRequest,
        asked: RecordQuery,
        after: Option<&str>,
    ) -> Result<Self, Problem> {
        let mut named: Vec<(String, String)> = query(request.query_string())?;
        named.extend(
            request.match_info().iter().map(|(name, text)| (format!("/{name}"), text.into())),
        );
        let question =
            [&state.lineage.network_at(Height::GENESIS).as_bytes()[..], &digest(&named)].concat();
        let Some(text) = after else {
            let (moment, height) = moment(state, asked)?;
            return Ok(Self { as_of: AsOf { moment, height }, begin: None, question });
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
        let own = state.api.ledger.head().height;
        if height > own {
            let detail = format!(
                "the page before came from a node that has block {height}; this one ends with \
                 block {own}"
            );
            return Err(Problem::not_ready(detail));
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
    let digest = sha256(&[question, body].concat());
    std::array::from_fn(|at| digest[at])
}
