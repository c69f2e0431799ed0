//! Members that may be left out.

use serde::{Deserialize, Deserializer};

/// For `deserialize_with`: a null is not taken for a member that is left out. It is refused, unless `T` can be null.
pub fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(deserializer: D) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}
