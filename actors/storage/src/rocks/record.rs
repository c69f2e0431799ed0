//! The records in RocksDB's logs and manifests.
//!
//! ```text
//! file   := block*                                    32 KiB each, the last may be shorter
//! block  := record* zero-padding                      padding if no head of a record fits
//! record := checksum(4) length(2) kind(1) bytes       numbers are little-endian
//! checksum: of kind and bytes, CRC-32C (RFC 3720, B.4), rotated right by 15 bits, plus 0xa282ead8
//! ```
//!
//! The format is defined in `db/log_format.h` of RocksDB's source.

use std::ops::RangeInclusive;

pub const BLOCK_BYTES: usize = 32 << 10;
pub const HEAD_BYTES: usize = 7;
/// The kinds of records: a whole write, or its first, a middle or its last part.
pub const KINDS: RangeInclusive<u8> = 1..=4;

/// The length and the kind in the head of the record at `at`.
pub fn head_at(log: &[u8], at: usize) -> Option<(usize, u8)> {
    match log.get(at..at + HEAD_BYTES)? {
        [_, _, _, _, low, high, kind] => {
            Some((usize::from(u16::from_le_bytes([*low, *high])), *kind))
        }
        _ => None,
    }
}

/// The kind and the end of the record at `at`. `None` if it is not valid.
pub fn record_at(log: &[u8], at: usize) -> Option<(u8, usize)> {
    let (length, kind) = head_at(log, at)?;
    let end = at + HEAD_BYTES + length;
    if !KINDS.contains(&kind) || HEAD_BYTES + length > BLOCK_BYTES - at % BLOCK_BYTES {
        return None;
    }
    let (sum, rest) = log.get(at..end)?.split_first_chunk::<4>()?;
    let covered = &rest[2..];
    (masked(crc32c(covered)) == u32::from_le_bytes(*sum)).then_some((kind, end))
}

pub fn masked(crc: u32) -> u32 {
    crc.rotate_right(15).wrapping_add(0xa282_ead8)
}

/// The Castagnoli polynomial with reversed bits.
const POLYNOMIAL: u32 = 0x82f6_3b78;
const TABLE: [u32; 256] = table();

const fn table() -> [u32; 256] {
    let mut table = [0; 256];
    let mut byte = 0;
    while byte < 256 {
        let mut crc = byte as u32;
        let mut bit = 0;
        while bit < 8 {
            crc = if crc & 1 == 1 { (crc >> 1) ^ POLYNOMIAL } else { crc >> 1 };
            bit += 1;
        }
        table[byte] = crc;
        byte += 1;
    }
    table
}

pub fn crc32c(bytes: &[u8]) -> u32 {
    !bytes.iter().fold(!0, |crc, byte| add_byte(crc, *byte))
}

fn add_byte(crc: u32, byte: u8) -> u32 {
    (crc >> 8) ^ TABLE[((crc ^ u32::from(byte)) & 0xff) as usize]
}

/// Whether the record at `at` would be valid with some length. The checksum does not cover that.
pub fn has_checksum_at_any_length(block: &[u8], at: usize) -> bool {
    let Some((sum, [_, _, covered @ ..])) = block[at..].split_first_chunk::<4>() else {
        return false;
    };

    let mut crc = !0;
    covered.iter().any(|byte| {
        crc = add_byte(crc, *byte);
        masked(!crc) == u32::from_le_bytes(*sum)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn crc32c_has_the_values_of_the_rfc() {
        // RFC 3720, B.4.
        assert_eq!(crc32c(&[0; 32]), 0x8a91_36aa);
        assert_eq!(crc32c(&[0xff; 32]), 0x62a8_ab43);
        assert_eq!(crc32c(&(0..32).collect::<Vec<u8>>()), 0x46dd_794e);
    }
}
