//! Why a question has no answer.

use minidlt_proofs::{
    disclosure::DisclosureError, receipt::ReceiptError, record_proof::RecordProofError,
    state_proof::StateProofError, statement::StatementError,
};
use minidlt_rules::detail::ErrorDetail;
use serde::Serialize;

#[derive(Serialize)]
pub struct Refusal {
    error: String,
    /// Only for a proof that needs another genesis file.
    errors: Vec<ErrorDetail>,
}

impl From<String> for Refusal {
    fn from(error: String) -> Self {
        Self { error, errors: Vec::new() }
    }
}

/// Gives each error of a proof the code of the `HeaderError` that its pattern finds.
macro_rules! with_code {
    ($header:ident: $($error:ty => $pattern:pat,)*) => {$(
        impl From<$error> for Refusal {
            fn from(error: $error) -> Self {
                let code = if let $pattern = &error { $header.code() } else { None };
                Self { errors: code.map(|code| ErrorDetail::new(code, &error)).into_iter().collect::<Vec<_>>(), error: error.to_string() }
            }
        }
    )*};
}

with_code! { header:
    ReceiptError => ReceiptError::Header(header),
    DisclosureError => DisclosureError::Receipt(ReceiptError::Header(header)),
    StateProofError => StateProofError::Frame(header),
    RecordProofError => RecordProofError::State(StateProofError::Frame(header)),
    StatementError => StatementError::State(StateProofError::Frame(header)),
}
