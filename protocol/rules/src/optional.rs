//! Members that may be left out.

use serde::{Deserialize, Deserializer, de::Error as _};

/// For `deserialize_with`: a null is not taken for a member that is left out. It is refused, unless
/// `T` can be null.
pub fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(deserializer).map(Some)
}

/// For `deserialize_with`: a list that is left out if it is empty. Programs that do not know the
/// member refuse it in any form, so a null and an empty list are refused here, too.
pub fn filled<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Vec<T>, D::Error> {
    let list = Vec::deserialize(deserializer)?;
    if list.is_empty() { Err(D::Error::custom("an empty list must be left out")) } else { Ok(list) }
}

/// For `deserialize_with`: a list that signed data must leave out if it is empty. JSON and YAML may
/// have an empty list.
pub fn filled_if_signed<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    deserializer: D,
) -> Result<Vec<T>, D::Error> {
    if deserializer.is_human_readable() {
        Vec::deserialize(deserializer)
    } else {
        filled(deserializer)
    }
}

/// For `deserialize_with`: a flag that signed data must leave out if it is false.
pub fn true_if_signed<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    let is_signed = !deserializer.is_human_readable();
    let flag = bool::deserialize(deserializer)?;
    if is_signed && !flag {
        Err(D::Error::custom("a false flag must be left out"))
    } else {
        Ok(flag)
    }
}
