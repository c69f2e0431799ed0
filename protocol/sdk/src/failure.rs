//! The reason why a call fails. The ledger keeps the reason, and discards everything else that the
//! call did.

use alloc::{borrow::ToOwned, string::String};
use core::fmt;

/// The reason of a failed call. The ledger keeps its first 200 characters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure(String);

/// The result of a contract's function.
pub type Result<T> = core::result::Result<T, Failure>;

impl Failure {
    /// The reason.
    pub fn reason(&self) -> &str {
        &self.0
    }
}

impl From<String> for Failure {
    fn from(reason: String) -> Self {
        Self(reason)
    }
}

impl From<&str> for Failure {
    fn from(reason: &str) -> Self {
        Self(reason.to_owned())
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns from the function with a reason. Takes the same arguments as `format!`.
#[macro_export]
macro_rules! fail {
    ($($reason:tt)+) => {
        return Err($crate::failure::Failure::from($crate::alloc::format!($($reason)+)))
    };
}

/// Returns from the function with a reason, unless the condition is true.
#[macro_export]
macro_rules! ensure {
    ($condition:expr, $($reason:tt)+) => {
        if !$condition {
            $crate::fail!($($reason)+);
        }
    };
}
