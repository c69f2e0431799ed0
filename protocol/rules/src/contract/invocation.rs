//! An invocation after its checks. Its arguments are JSON text.

use std::sync::Arc;

use super::operation::Invoke;
use crate::registry::Policy;
use minidlt_core::{
    codec::CodecError,
    content::Content,
    limits::contracts::{MAX_ARGUMENTS_BYTES, MAX_FUEL},
    types::Name,
};

/// An invocation that was checked and can be executed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Invocation {
    pub contract: Name,
    pub function: Name,
    /// The arguments, as the contract reads them.
    pub input: Arc<str>,
    pub fuel: u64,
    pub needs: Option<Policy>,
}

impl TryFrom<Invoke> for Invocation {
    /// A text that says what is wrong.
    type Error = String;

    fn try_from(
        Invoke { contract, function, arguments, fuel, needs }: Invoke,
    ) -> Result<Self, String> {
        if !(1..=MAX_FUEL).contains(&fuel) {
            return Err(format!("its fuel is {fuel}; it must be 1 to {MAX_FUEL}"));
        }
        if let Some(needs) = &needs {
            needs.check(false).map_err(|reason| format!("the policy in 'needs': {reason}"))?;
        }
        let no_json = |error: CodecError| format!("its arguments are not JSON in CBOR: {error}");
        let arguments = arguments.as_ref().map(Content::to_json).transpose().map_err(no_json)?;
        let input = arguments.unwrap_or_default().to_string();
        if input.len() > MAX_ARGUMENTS_BYTES {
            let size = input.len();
            return Err(format!(
                "its arguments have {size} bytes as JSON, at most {MAX_ARGUMENTS_BYTES} may be"
            ));
        }
        Ok(Self { contract, function, input: input.into(), fuel, needs })
    }
}
