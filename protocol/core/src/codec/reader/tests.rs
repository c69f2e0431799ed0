//! Compares this reader with `serde_cbor`: both must give the same values and the same errors.

use std::{collections::BTreeMap, fmt::Debug};

use proptest::prelude::*;
use serde::{Deserialize, Serialize};
use serde_bytes::ByteBuf;

use super::{super::scan, from_half, read};
use crate::codec::{Profile, encode};

/// One variant for each way in which serde deserialises an enum.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Sort {
    Unit,
    Newtype(Option<u8>),
    Tuple(u64, String),
    Struct { a: i64, b: Option<Box<Sort>> },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Fields {
    a: Newtype,
    #[serde(default)]
    b: Vec<Sort>,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Strict {
    a: ByteBuf,
    b: (bool, f64),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Newtype(u16);

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
enum Either {
    Number(f32),
    Fields(Fields),
    Unit,
}

fn same<'a, T: Deserialize<'a> + Debug>(bytes: &'a [u8]) -> Result<(), TestCaseError> {
    let ours = read::<T>(bytes).map_err(|refused| refused.to_string());
    let theirs = serde_cbor::from_slice::<T>(bytes).map_err(|refused| refused.to_string());
    // Compared as text, because NaN is not equal to itself.
    prop_assert_eq!(format!("{ours:?}"), format!("{theirs:?}"), "{:02x?}", bytes);
    Ok(())
}

fn same_as_any_type(bytes: &[u8]) -> Result<(), TestCaseError> {
    same::<Sort>(bytes)?;
    same::<Fields>(bytes)?;
    same::<Strict>(bytes)?;
    same::<Either>(bytes)?;
    same::<Vec<Sort>>(bytes)?;
    same::<BTreeMap<String, Sort>>(bytes)?;
    same::<BTreeMap<i8, Option<Newtype>>>(bytes)?;
    same::<(u32, Option<&str>)>(bytes)?;
    same::<[u8; 2]>(bytes)?;
    same::<&serde_bytes::Bytes>(bytes)?;
    same::<Option<()>>(bytes)?;
    same::<char>(bytes)?;
    same::<f64>(bytes)?;
    same::<i16>(bytes)?;
    same::<serde_json::Value>(bytes)
}

/// The first bytes of an item: its major type and its argument, in shortest form.
fn head(kind: u8, argument: u64) -> Vec<u8> {
    let kind = kind << 5;
    match argument {
        0..24 => vec![kind | argument as u8],
        24..0x100 => vec![kind | 24, argument as u8],
        0x100..0x1_0000 => [&[kind | 25][..], &(argument as u16).to_be_bytes()].concat(),
        0x1_0000..0x1_0000_0000 => [&[kind | 26][..], &(argument as u32).to_be_bytes()].concat(),
        _ => [&[kind | 27][..], &argument.to_be_bytes()].concat(),
    }
}

fn argument() -> impl Strategy<Value = u64> {
    prop_oneof![
        0..30u64,
        any::<u16>().prop_map(u64::from),
        any::<u32>().prop_map(u64::from),
        any::<u64>()
    ]
}

fn text() -> impl Strategy<Value = Vec<u8>> {
    let names = prop::sample::select(vec!["Unit", "Newtype", "Tuple", "Struct", "a", "b", "", "é"]);
    names.prop_map(|name| [head(3, name.len() as u64), name.as_bytes().to_vec()].concat())
}

/// Any CBOR item. Its strings are often names of the types above.
fn item() -> impl Strategy<Value = Vec<u8>> {
    let leaf = prop_oneof![
        4 => text(),
        3 => argument().prop_map(|value| head(0, value)),
        1 => argument().prop_map(|value| head(1, value)),
        1 => prop::collection::vec(any::<u8>(), 0..4).prop_map(|bytes| [head(2, bytes.len() as u64), bytes].concat()),
        2 => (0xf4..=0xf6u8).prop_map(|simple| vec![simple]),
        1 => any::<u16>().prop_map(|bits| [&[0xf9][..], &bits.to_be_bytes()].concat()),
        1 => any::<f32>().prop_map(|value| [&[0xfa][..], &value.to_be_bytes()].concat()),
        1 => any::<f64>().prop_map(|value| [&[0xfb][..], &value.to_be_bytes()].concat()),
    ];
    leaf.prop_recursive(4, 24, 4, |inner| {
        let array = prop::collection::vec(inner.clone(), 0..4);
        let map =
            prop::collection::vec((prop_oneof![4 => text(), 1 => inner.clone()], inner), 0..3);
        prop_oneof![
            array.prop_map(|items| [head(4, items.len() as u64), items.concat()].concat()),
            map.prop_map(|entries| {
                let items: Vec<Vec<u8>> =
                    entries.iter().map(|(key, value)| [&key[..], value].concat()).collect();
                [head(5, items.len() as u64), items.concat()].concat()
            }),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4096))]

    #[test]
    fn reader_equals_serde_cbor_on_scanned_items(bytes in item()) {
        if scan(&bytes, Profile::Protocol).is_ok() {
            same_as_any_type(&bytes)?;
        }
    }
}

#[test]
fn reader_returns_what_was_encoded() {
    let deep =
        Sort::Struct { a: i64::MIN, b: Some(Box::new(Sort::Tuple(u64::MAX, "text".into()))) };
    let value = Fields {
        a: Newtype(300),
        b: vec![Sort::Unit, Sort::Newtype(None), Sort::Newtype(Some(7)), deep],
    };
    assert_eq!(read(&encode(&value)), Ok(value));
}

/// Correct and wrong content in all three forms of a variant.
#[test]
fn reader_equals_serde_cbor_on_enum_variants() {
    let names = ["Unit", "Newtype", "Tuple", "Struct"];
    let contents: [&[u8]; 5] =
        [&[0xf6], &[0x07], &[0x82, 0x07, 0x61, 0x61], &[0xa1, 0x61, 0x61, 0x07], &[0x80]];
    for name in names {
        let name = encode(&name);
        same_as_any_type(&name).unwrap();
        same_as_any_type(&[&[0x81][..], &name].concat()).unwrap();
        for content in contents {
            same_as_any_type(&[&[0xa1][..], &name, content].concat()).unwrap();
            same_as_any_type(&[&[0x82][..], &name, content].concat()).unwrap();
            same_as_any_type(&[&[0x83][..], &name, content, content].concat()).unwrap();
        }
    }
}

#[test]
fn half_precision_numbers_equal_those_of_serde_cbor() {
    for bits in 0..=u16::MAX {
        let bytes = [&[0xf9][..], &bits.to_be_bytes()].concat();
        if scan(&bytes, Profile::Protocol).is_ok() {
            let theirs: f32 = serde_cbor::from_slice(&bytes).unwrap();
            assert_eq!(from_half(bits).to_bits(), theirs.to_bits(), "{bits:#06x}");
        }
    }
}

/// Such bytes never get here, but they must not cause a panic.
#[test]
fn reader_refuses_bytes_that_were_not_scanned() {
    let unscanned: [&[u8]; 7] = [
        &[],
        &[0x19, 0x01],
        &[0x62, 0x61],
        &[0x9f, 0xff],
        &[0xc0, 0x00],
        &[0xf8, 0x20],
        &[0x61, 0xff],
    ];
    for bytes in unscanned {
        assert!(read::<serde_json::Value>(bytes).is_err(), "{bytes:02x?}");
    }
    assert!(read::<Vec<u8>>(&[0x9b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]).is_err());
}
