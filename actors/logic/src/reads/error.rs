//! Why a request is not answered.

use minidlt_protocol::{
    private::PrivateRefused, private_keyed::HoldingsError, rows::Objection, state::StateError,
    transaction::Refusal, types::Height,
};
use minidlt_wire::{Problem, ProblemKind as Kind};

use crate::{
    access::AccessRefusal,
    stores::{ReadError, VaultError},
};

pub type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The caller is told this.
    #[error("{}: {}", .0.kind(), .0.detail)]
    Problem(Box<Problem>),
    #[error(transparent)]
    Ledger(#[from] ReadError),
    #[error(transparent)]
    Vault(#[from] VaultError),
}

impl Error {
    pub fn new(kind: Kind, detail: impl Into<String>) -> Self {
        Self::Problem(Problem::new(kind, detail.into()).into())
    }

    /// Says as of which block something is not there.
    pub fn not_found_at(height: Height, detail: String) -> Self {
        let problem = Problem { height: Some(height), ..Problem::new(Kind::NotFound, detail) };
        Self::Problem(problem.into())
    }

    pub fn no_such_block(height: Height, head: Height) -> Self {
        Self::not_found_at(
            head,
            format!("there is no block {height} yet; the head is block {head}"),
        )
    }

    /// A refused transaction.
    pub fn refused(refusal: &Refusal) -> Self {
        let Objection { detail, errors, .. } = refusal.into();
        let mut problem = Problem { errors, ..Problem::new(Kind::of(refusal), detail) };
        if let Refusal::Private(PrivateRefused::Attachments(names)) = refusal {
            problem.missing = names.clone();
        }
        Self::Problem(problem.into())
    }
}

impl From<Box<Problem>> for Error {
    fn from(problem: Box<Problem>) -> Self {
        Self::Problem(problem)
    }
}

impl From<AccessRefusal> for Error {
    fn from(refusal: AccessRefusal) -> Self {
        Self::new(Kind::Forbidden, refusal.to_string())
    }
}

impl From<StateError> for Error {
    fn from(error: StateError) -> Self {
        Self::Ledger(error.into())
    }
}

impl From<HoldingsError> for Error {
    fn from(error: HoldingsError) -> Self {
        let refused = match error {
            HoldingsError::State(error) => return error.into(),
            HoldingsError::Refused(refused) => refused,
        };
        let kind = match refused.cause() {
            PrivateRefused::NotHere => Kind::NotReady,
            PrivateRefused::Ambiguous(_) => Kind::AmbiguousKey,
            _ => Kind::NotFound,
        };
        Self::new(kind, refused.to_string())
    }
}
