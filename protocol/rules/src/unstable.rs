//! Programs may name every field of the structs in release 0.4.0, and match every variant of its
//! enums. So fields and variants that were added later exist only with the feature
//! `unstable-types`, which all our own programs enable.
//!
//! Without it, a definition that uses one of them cannot be decoded, as in that release. Each added
//! field has a getter, so the code that reads it is the same in both cases.

/// An expression that needs the feature. Without that, it is the default value of its type.
macro_rules! if_unstable {
    ($value:expr) => {{
        #[cfg(feature = "unstable-types")]
        let value = $value;
        #[cfg(not(feature = "unstable-types"))]
        let value = Default::default();
        value
    }};
}

pub(crate) use if_unstable;
