//! Sort keys for JSON numbers, which release 0.3.0 exported. Conditions compare exact decimals
//! instead.

use serde_json::Number;

/// A number as bytes that sort like numbers.
pub type NumberKey = [u8; 10];

/// The key of a number. Nodes store each JSON number as a 64-bit integer or as a float. In the
/// range of 64-bit integers, neighbouring floats differ by at most 2,048, so the difference fits
/// into its 2 bytes.
pub fn number_key(number: &Number) -> NumberKey {
    let (float, rest) = match (number.as_u64(), number.as_i64()) {
        (Some(integer), _) => split(i128::from(integer)),
        (None, Some(integer)) => split(i128::from(integer)),
        // Converts -0.0 to 0.0, so that both have the same key.
        (None, None) => (number.as_f64().unwrap_or_default() + 0.0, 0),
    };
    let bits = float.to_bits();
    let ordered = if float.is_sign_negative() { !bits } else { bits | 1 << 63 };
    let mut key = [0; 10];
    key[..8].copy_from_slice(&ordered.to_be_bytes());
    key[8..].copy_from_slice(&rest.to_be_bytes());
    key
}

/// The greatest float that is not above an integer, and the difference.
fn split(integer: i128) -> (f64, u16) {
    let nearest = integer as f64;
    let float = if nearest as i128 > integer { nearest.next_down() } else { nearest };
    let rest = integer - float as i128;
    (float, u16::try_from(rest).unwrap_or(u16::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sort_keys_tell_apart_integers_that_share_a_float() {
        let numbers = [
            "-9007199254740993",
            "-9007199254740992",
            "-0.5",
            "0",
            "9007199254740992",
            "9007199254740993",
        ];
        let keys = numbers.map(|text| number_key(&text.parse().unwrap()));
        assert!(keys.is_sorted_by(|lower, higher| lower < higher));
    }
}
