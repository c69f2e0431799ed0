//! Statements: proof that no record is left out.

use minidlt_protocol::{
    books::Control,
    day::Day,
    statement::{BalanceQuestion, BalanceSpan, BalanceSummary},
    types::{Name, Timestamp},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    Endpoint, OCTETS,
    ProblemKind::{AmbiguousKey, BadRequest, NotFound, NothingCertified},
    records::{NAME, TYPE},
    tagged,
};

const STATEMENT: &str = "The statement, to be kept byte for byte. It is sent while it is made, so \
                         verify it: it may break off.";

pub(crate) fn endpoints() -> Vec<Endpoint> {
    let of_type = "All its records that concern an organisation in a period, with the proof that \
                   none is missing";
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
    let of_balance =
        Endpoint::new("getBalanceProof", "GET /v1/books/{book}/proof", "The proof of a balance")
            .variable::<Name>("A book.")
            .query::<BalanceProofQuery>();
    let file = |one: Endpoint| {
        one.answers_bytes(OCTETS, STATEMENT).problems([BadRequest, NotFound, NothingCertified])
    };
    tagged("records", endpoints.map(file))
        .into_iter()
        .chain(tagged("books", [file(of_balance)]))
        .collect()
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BalanceProofQuery {
    /// Exactly this account. If left out, the amount outstanding.
    pub account: Option<String>,
    /// A text, or the whole name of a record. Required, except with `control=freeze`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub asset: String,
    /// Also prove the opening balance, and all movements from this time on.
    pub since: Option<Timestamp>,
    /// Up to and including this time, which must be before that of the last block. By default the
    /// latest state.
    pub at: Option<Timestamp>,
    /// In a dated book: prove the balance by this value date, and whether it is final. `since` is
    /// then the start of a value date. Not with `at`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_date: Option<Day>,
    /// Instead of the balance: the account's credit limit, or the number of its freezes. Not with
    /// `value_date`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub control: Option<Control>,
    /// In a private book: the fields to show of the record behind each line, such as its key.
    /// Separated by commas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disclose: Option<String>,
}

impl BalanceProofQuery {
    /// For a control, it has the memo asset.
    pub fn span(self, book: &Name) -> BalanceSpan {
        let memo = self.control.map(|control| control.memo_asset(&self.asset));
        let Self { account, asset, since, at, .. } = self;
        BalanceSpan {
            book: book.clone(),
            account: account.unwrap_or_default(),
            asset: memo.unwrap_or(asset),
            since,
            at,
        }
    }

    /// Whether a proof is about what this asks of its book.
    pub fn is_answered_by(&self, proven: &BalanceSummary) -> bool {
        self.question().is_answered_by(proven)
    }

    /// Returns the question that a proof must answer.
    pub fn question(&self) -> BalanceQuestion {
        BalanceQuestion {
            account: self.account.clone().unwrap_or_default(),
            asset: self.asset.clone(),
            since: self.since,
            at: self.at,
            value_date: self.value_date,
            control: self.control,
            disclose: self.disclosed().into_iter().collect(),
        }
    }

    /// The names in `disclose`.
    pub fn disclosed(&self) -> Vec<String> {
        minidlt_parse::names::of_parameter(self.disclose.as_deref())
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StatementQuery {
    /// The caller's if left out.
    pub organisation: Option<Name>,
    /// The period begins at this time, or with the tally if that is later.
    pub since: Option<Timestamp>,
    /// It ends just before this time, which must not be after that of the last block. That is the
    /// default.
    pub until: Option<Timestamp>,
    /// The fields and attachments of private records to show, with commas between them; `\,` is a
    /// comma in a name.
    pub disclose: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RecordStatementQuery {
    /// Only private records with these current or first holders, with commas between them. The
    /// caller's organisation may be left out.
    pub holders: Option<String>,
    /// For a private record: what to show besides its key, as for the statement of a period.
    pub disclose: Option<String>,
    /// Whether private records count, too. By default only in a type that has always been private.
    pub private: Option<bool>,
}
