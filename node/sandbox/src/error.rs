//! Why something has no effect.

use minidlt_logic::{
    admission::CheckError,
    books::BookError,
    proposals::InboxError,
    reads,
    stores::{ReadError, StoreError, VaultError},
};
use minidlt_protocol::{
    private_keyed::HoldingsError, proposals::NotKept, rows::Objection, state::StateError,
    transaction::Refusal,
};
use minidlt_wire::ProblemKind;

pub type Result<T> = std::result::Result<T, Error>;

#[derive(Debug, Clone, thiserror::Error)]
pub enum Error {
    /// An ordinary answer to a user.
    #[error("{}", .0.detail)]
    Refusal(Objection),
    /// A real node would stop.
    #[error("a node fails: {0}")]
    Fault(String),
}

impl Error {
    pub fn refusal(kind: &str, detail: impl ToString) -> Self {
        Self::Refusal(Objection { kind: kind.into(), detail: detail.to_string(), errors: vec![] })
    }

    pub fn fault(cause: impl ToString) -> Self {
        Self::Fault(cause.to_string())
    }
}

impl From<Refusal> for Error {
    fn from(refusal: Refusal) -> Self {
        Self::Refusal((&refusal).into())
    }
}

impl From<CheckError> for Error {
    fn from(error: CheckError) -> Self {
        match error {
            CheckError::Refused(refusal) => refusal.into(),
            CheckError::Ledger(error) => error.into(),
        }
    }
}

impl From<reads::Error> for Error {
    fn from(error: reads::Error) -> Self {
        match error {
            reads::Error::Problem(problem) if !problem.is(ProblemKind::Internal) => {
                let kind = problem.kind().into();
                Self::Refusal(Objection { kind, detail: problem.detail, errors: problem.errors })
            }
            failure => Self::fault(failure),
        }
    }
}

impl From<InboxError> for Error {
    fn from(error: InboxError) -> Self {
        match error {
            InboxError::NotKept(NotKept::Refused(refusal)) => refusal.into(),
            InboxError::NotKept(reason) => reads::Error::from(reason).into(),
            InboxError::Store(error) => error.into(),
        }
    }
}

impl From<StateError> for Error {
    fn from(error: StateError) -> Self {
        Self::fault(error)
    }
}

impl From<StoreError> for Error {
    fn from(error: StoreError) -> Self {
        Self::fault(error)
    }
}

impl From<BookError> for Error {
    fn from(error: BookError) -> Self {
        Self::fault(error)
    }
}

impl From<ReadError> for Error {
    fn from(error: ReadError) -> Self {
        Self::fault(error)
    }
}

impl From<VaultError> for Error {
    fn from(error: VaultError) -> Self {
        Self::fault(error)
    }
}

impl From<HoldingsError> for Error {
    fn from(error: HoldingsError) -> Self {
        match error {
            HoldingsError::State(error) => error.into(),
            HoldingsError::Refused(refused) => Refusal::from(refused).into(),
        }
    }
}
