//! A type for values whose signatures were checked.

use std::ops::Deref;

/// A value whose signatures were checked against the member registry. Only few functions make one,
/// each after it has checked the signatures. So a function that takes `Verified<T>` cannot get
/// unchecked input.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verified<T>(T);

impl<T> Verified<T> {
    /// Marks a value as checked. `.clippy.toml` forbids calls; each function that may call it says
    /// why.
    pub fn new_unchecked(value: T) -> Self {
        Self(value)
    }

    pub fn into_inner(self) -> T {
        self.0
    }
}

impl<T> Deref for Verified<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}
