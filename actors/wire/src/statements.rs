//! Statements: proof that no record is left out.

use minidlt_protocol::types::{Name, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Endpoint, OCTETS,
    ProblemKind::{AmbiguousKey, BadRequest, NotFound, NothingCertified},
    records::{NAME, TYPE},
    tagged,
};

const STATEMENT: &str =
    "The statement, to be kept byte for byte. It is sent while it is made, so verify it: it may break off.";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let of_type = "All its records that concern an organisation in a period, with the proof that none is missing";
    let of_record = "All its revisions, with the proof that none is missing";
    let endpoints = [
        Endpoint::new("getStatement", "GET /v1/record-types/{name}/statement", of_type)
            .variable::<Name>("A record type with a tally.")
            .query::<StatementQuery>(),
        Endpoint::new("getRecordStatement", "GET /v1/records/{type}/{name}/statement", of_record)
            .variable::<Name>(TYPE)
            .variable::<String>(NAME)
            .query::<RecordStatementQuery>()
            .problems([AmbiguousKey]),
    ];
    let problems = [BadRequest, NotFound, NothingCertified];
    tagged("records", endpoints.map(|one| one.answers_bytes(OCTETS, STATEMENT).problems(problems)))
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StatementQuery {
    /// The caller's if left out.
    pub organisation: Option<Name>,
    /// The period begins at this time, or with the tally if that is later.
    pub since: Option<Timestamp>,
    /// It ends just before this time, which must not be after that of the last block. That is the default.
    pub until: Option<Timestamp>,
    /// The fields and attachments of private records to show, with commas between them; `\,` is a comma in a name.
    pub disclose: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordStatementQuery {
    /// Only private records with these current or first holders, with commas between them. The caller's organisation
    /// may be left out.
    pub holders: Option<String>,
    /// For a private record: what to show besides its key, as for the statement of a period.
    pub disclose: Option<String>,
    /// Whether private records count, too. By default only in a type that has always been private.
    pub private: Option<bool>,
}
