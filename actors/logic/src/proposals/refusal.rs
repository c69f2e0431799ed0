//! What users are told about refusals.

use minidlt_config::authority::check_ca;
use minidlt_protocol::{
    arrival,
    contract::SharedReader,
    proposals::NotKept,
    registry::Registry,
    state::StateError,
    transaction::{Refusal, Transaction},
    types::Timestamp,
};
use minidlt_wire::ProblemKind;

use crate::reads::Error;

/// Why a transaction would be refused if it were submitted now.
pub fn refusal(
    transaction: &Transaction,
    state: &SharedReader,
    registry: &Registry,
    now: Timestamp,
) -> Result<Option<Refusal>, StateError> {
    let conflict = transaction.conflict(&**state, registry, now)?;
    let withdrawn = transaction.withdrawn(&**state, registry)?;

    // What endorsements cannot cure comes first, so that nobody is asked for them in vain.
    let possible = arrival::precheck(transaction, registry, None, now)
        .and_then(|()| withdrawn.map_or(Ok(()), Err))
        .and_then(|()| transaction.check_has_gateway(registry))
        .and_then(|()| transaction.check_keys(registry))
        .and_then(|()| arrival::check_effect(transaction, registry, now, check_ca))
        .and_then(|()| conflict.map_or(Ok(()), Err))
        .and_then(|()| transaction.dry_run(registry, now));
    Ok(possible.err())
}

impl From<NotKept> for Error {
    fn from(reason: NotKept) -> Self {
        let kind = match &reason {
            NotKept::Refused(refusal) => return Self::refused(refusal),
            NotKept::Note(_) => ProblemKind::BadNote,
            NotKept::Unknown(_) => ProblemKind::NotFound,
            NotKept::NoContent => ProblemKind::BadRequest,
            NotKept::Complete => ProblemKind::Busy,
            NotKept::Full(_) => ProblemKind::TooManyRequests,
            NotKept::Unwritten(_) => ProblemKind::NotReady,
            NotKept::Ended(_)
            | NotKept::Disclosure(_)
            | NotKept::NoReader(_)
            | NotKept::NotNeeded => ProblemKind::Forbidden,
        };
        Self::new(kind, reason.to_string())
    }
}
