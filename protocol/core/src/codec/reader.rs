//! Deserialises values from bytes that [`super::scan`] has accepted.
//!
//! The result must be the same as that of `serde_cbor::from_slice`, also the text of an error. That
//! function decided what is on existing ledgers, and its error texts are in the results of failed
//! transactions.
//!
//! `serde_cbor` compiles its whole parser again for each type, with cases that cannot occur after
//! the scan. This was a third of this crate's code. Here, [`Reader::item`] parses in one place, and
//! only a thin layer is compiled for each type.

use std::fmt;

use serde::{
    Deserialize,
    de::{
        self, DeserializeSeed, Deserializer, EnumAccess, Error as _, MapAccess, SeqAccess,
        VariantAccess, Visitor,
    },
};

use super::major;

/// Why a value could not be deserialised.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ReadError(Box<Cause>);

#[derive(Debug, PartialEq, Eq)]
enum Cause {
    /// Put into words only when it is shown: each policy is decoded by trying its variants in turn.
    UnknownField {
        field: String,
        expected: &'static [&'static str],
    },
    Other(String),
}

impl fmt::Display for ReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &*self.0 {
            Cause::UnknownField { field, expected } => {
                de::value::Error::unknown_field(field, expected).fmt(f)
            }
            Cause::Other(text) => f.write_str(text),
        }
    }
}

impl std::error::Error for ReadError {}

impl de::Error for ReadError {
    fn custom<T: fmt::Display>(reason: T) -> Self {
        Self(Cause::Other(reason.to_string()).into())
    }

    fn unknown_field(field: &str, expected: &'static [&'static str]) -> Self {
        Self(Cause::UnknownField { field: field.into(), expected }.into())
    }

    fn invalid_type(found: de::Unexpected<'_>, expected: &dyn de::Expected) -> Self {
        match found {
            de::Unexpected::Unit => {
                Self::custom(format!("invalid type: null, expected {expected}"))
            }
            found => Self::custom(format!("invalid type: {found}, expected {expected}")),
        }
    }
}

/// Deserialises a value from scanned bytes.
pub(super) fn read<'de, T: Deserialize<'de>>(scanned: &'de [u8]) -> Result<T, ReadError> {
    super::decodings::add_bytes(scanned.len());
    let mut reader = Reader::new(scanned);
    let value = T::deserialize(&mut reader)?;
    reader.left_nothing(reader.bytes.len() - reader.at)?;
    Ok(value)
}

/// One CBOR item. Of an array or a map, this is only its length.
pub enum Item<'de> {
    Unsigned(u64),
    Negative(i64),
    Bytes(&'de [u8]),
    Text(&'de str),
    Array(usize),
    Map(usize),
    Bool(bool),
    Null,
    Single(f32),
    Double(f64),
}

const ARRAYS: std::ops::RangeInclusive<u8> = 0x80..=0x9b;
const MAP_OF_ONE: u8 = 0xa1;
const NULL: u8 = 0xf6;

#[derive(Clone)]
pub(super) struct Reader<'de> {
    pub(super) bytes: &'de [u8],
    pub(super) at: usize,
}

impl<'de> Reader<'de> {
    pub(super) fn new(scanned: &'de [u8]) -> Self {
        Self { bytes: scanned, at: 0 }
    }

    pub(super) fn item(&mut self) -> Result<Item<'de>, ReadError> {
        let [first] = self.take_array()?;
        let kind = first >> 5;
        let info = first & 0x1f;
        if kind == major::SIMPLE {
            return self.simple(info);
        }
        let argument = match info {
            0..=23 => u64::from(info),
            24 => u64::from(u8::from_be_bytes(self.take_array()?)),
            25 => u64::from(u16::from_be_bytes(self.take_array()?)),
            26 => u64::from(u32::from_be_bytes(self.take_array()?)),
            27 => u64::from_be_bytes(self.take_array()?),
            _ => return Err(self.unscanned()),
        };
        Ok(match kind {
            major::UNSIGNED => Item::Unsigned(argument),
            // A negative number is -1 - argument, which is `!argument` in two's complement.
            major::NEGATIVE => {
                Item::Negative(!i64::try_from(argument).map_err(|_| self.unscanned())?)
            }
            major::BYTES => Item::Bytes(self.take(argument)?),
            major::TEXT => {
                Item::Text(std::str::from_utf8(self.take(argument)?).map_err(|_| self.unscanned())?)
            }
            major::ARRAY => Item::Array(self.length(argument)?),
            major::MAP => Item::Map(self.length(argument)?),
            _ => return Err(self.unscanned()),
        })
    }

    fn simple(&mut self, info: u8) -> Result<Item<'de>, ReadError> {
        Ok(match info {
            20 => Item::Bool(false),
            21 => Item::Bool(true),
            22 => Item::Null,
            25 => Item::Single(from_half(u16::from_be_bytes(self.take_array()?))),
            26 => Item::Single(f32::from_be_bytes(self.take_array()?)),
            27 => Item::Double(f64::from_be_bytes(self.take_array()?)),
            _ => return Err(self.unscanned()),
        })
    }

    fn length(&self, argument: u64) -> Result<usize, ReadError> {
        usize::try_from(argument).map_err(|_| self.unscanned())
    }

    fn take(&mut self, length: u64) -> Result<&'de [u8], ReadError> {
        let end = self.at.checked_add(self.length(length)?);
        let taken =
            end.and_then(|end| self.bytes.get(self.at..end)).ok_or_else(|| self.unscanned())?;
        self.at += taken.len();
        Ok(taken)
    }

    fn take_array<const N: usize>(&mut self) -> Result<[u8; N], ReadError> {
        let taken = self
            .bytes
            .get(self.at..)
            .and_then(<[u8]>::first_chunk)
            .ok_or_else(|| self.unscanned())?;
        self.at += N;
        Ok(*taken)
    }

    fn next_byte(&self) -> Option<u8> {
        self.bytes.get(self.at).copied()
    }

    /// The error for bytes that the scan refuses with a better message.
    pub(super) fn unscanned(&self) -> ReadError {
        self.refused("unexpected code")
    }

    #[cold]
    fn refused(&self, what: &str) -> ReadError {
        ReadError::custom(format!("{what} at offset {}", self.at))
    }

    /// Checks that a type has consumed its whole array, map or input.
    fn left_nothing(&self, left: usize) -> Result<(), ReadError> {
        if left == 0 { Ok(()) } else { Err(self.refused("trailing data")) }
    }

    fn array<V: Visitor<'de>>(
        &mut self,
        mut left: usize,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        let value = visitor.visit_seq(Parts { reader: self, left: &mut left })?;
        self.left_nothing(left)?;
        Ok(value)
    }

    fn map<V: Visitor<'de>>(&mut self, mut left: usize, visitor: V) -> Result<V::Value, ReadError> {
        let value = visitor.visit_map(Parts { reader: self, left: &mut left })?;
        self.left_nothing(left)?;
        Ok(value)
    }

    fn variant<V: Visitor<'de>>(
        &mut self,
        form: Form,
        mut left: usize,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        let value =
            visitor.visit_enum(Variant { parts: Parts { reader: self, left: &mut left }, form })?;
        self.left_nothing(left)?;
        Ok(value)
    }
}

/// Converts a finite half-precision number (RFC 8949, section 3.3): 1 bit of sign, 5 of exponent,
/// 10 of fraction.
fn from_half(bits: u16) -> f32 {
    /// 2^-24: the value of the lowest bit of the fraction if the exponent is 0.
    const LEAST: f32 = f32::from_bits((127 - 24) << 23);
    let exponent = u32::from(bits >> 10 & 0x1f);
    let fraction = bits & 0x3ff;
    let size = match exponent {
        0 => f32::from(fraction) * LEAST,
        _ => f32::from_bits((exponent + 127 - 15) << 23 | u32::from(fraction) << 13),
    };
    if bits >> 15 == 0 { size } else { -size }
}

impl<'de> Deserializer<'de> for &mut Reader<'de> {
    type Error = ReadError;

    /// CBOR describes itself. So the visitor gets the item that is there, whatever type it asked
    /// for.
    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        match self.item()? {
            // The smallest integer type that holds the value, as in `serde_cbor`. Types of serde
            // that buffer a value, such as untagged enums, depend on it.
            Item::Unsigned(value @ 0..=0xff) => visitor.visit_u8(value as u8),
            Item::Unsigned(value @ 0x100..=0xffff) => visitor.visit_u16(value as u16),
            Item::Unsigned(value @ 0x1_0000..=0xffff_ffff) => visitor.visit_u32(value as u32),
            Item::Unsigned(value) => visitor.visit_u64(value),
            Item::Negative(value @ -24..) => visitor.visit_i8(value as i8),
            Item::Negative(value @ -0x100..) => visitor.visit_i16(value as i16),
            Item::Negative(value @ -0x1_0000..) => visitor.visit_i32(value as i32),
            Item::Negative(value) => visitor.visit_i64(value),
            Item::Bytes(bytes) => visitor.visit_borrowed_bytes(bytes),
            Item::Text(text) => visitor.visit_borrowed_str(text),
            Item::Array(length) => self.array(length, visitor),
            Item::Map(length) => self.map(length, visitor),
            Item::Bool(value) => visitor.visit_bool(value),
            Item::Null => visitor.visit_unit(),
            Item::Single(value) => visitor.visit_f32(value),
            Item::Double(value) => visitor.visit_f64(value),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, ReadError> {
        if self.next_byte() == Some(NULL) {
            self.at += 1;
            return visitor.visit_none();
        }
        visitor.visit_some(self)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &str,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &str,
        _variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        match self.next_byte() {
            Some(first) if ARRAYS.contains(&first) || first == MAP_OF_ONE => match self.item()? {
                Item::Array(length) => self.variant(Form::Array, length, visitor),
                _ => self.variant(Form::Map, 1, visitor),
            },
            _ => self.variant(Form::Alone, 0, visitor),
        }
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string unit unit_struct seq tuple tuple_struct map
        struct identifier ignored_any bytes byte_buf
    }
}

/// The remaining elements of an array, or entries of a map.
struct Parts<'r, 'de> {
    reader: &'r mut Reader<'de>,
    left: &'r mut usize,
}

impl<'de> SeqAccess<'de> for Parts<'_, 'de> {
    type Error = ReadError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, ReadError> {
        let Some(left) = self.left.checked_sub(1) else { return Ok(None) };
        *self.left = left;
        seed.deserialize(&mut *self.reader).map(Some)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(*self.left)
    }
}

impl<'de> MapAccess<'de> for Parts<'_, 'de> {
    type Error = ReadError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, ReadError> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, ReadError> {
        seed.deserialize(&mut *self.reader)
    }

    fn size_hint(&self) -> Option<usize> {
        Some(*self.left)
    }
}

/// How a variant of an enum is encoded.
#[derive(Clone, Copy)]
enum Form {
    /// Its name alone. It has no content.
    Alone,
    /// A map from its name to its content. `encode` writes this form.
    Map,
    /// An array of its name and its content. Early versions of `serde_cbor` wrote this form, and it
    /// is still accepted.
    Array,
}

struct Variant<'r, 'de> {
    parts: Parts<'r, 'de>,
    form: Form,
}

impl<'de> Variant<'_, 'de> {
    /// Deserialises the one value that is the content of the variant.
    fn content<T: DeserializeSeed<'de>>(mut self, seed: T) -> Result<T::Value, ReadError> {
        match self.form {
            Form::Array => self
                .parts
                .next_element_seed(seed)?
                .ok_or_else(|| self.parts.reader.refused("array too short")),
            Form::Alone | Form::Map => seed.deserialize(self.parts.reader),
        }
    }

    fn without_content<T>(&self, wanted: &str) -> Result<T, ReadError> {
        Err(de::Error::invalid_type(de::Unexpected::UnitVariant, &wanted))
    }
}

impl<'de> EnumAccess<'de> for Variant<'_, 'de> {
    type Error = ReadError;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(
        mut self,
        seed: V,
    ) -> Result<(V::Value, Self), ReadError> {
        let name = match self.form {
            Form::Alone => seed.deserialize(&mut *self.parts.reader)?,
            Form::Map | Form::Array => self
                .parts
                .next_element_seed(seed)?
                .ok_or_else(|| self.parts.reader.refused("array too short"))?,
        };
        Ok((name, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_, 'de> {
    type Error = ReadError;

    fn unit_variant(mut self) -> Result<(), ReadError> {
        match self.form {
            Form::Alone => Ok(()),
            Form::Map => MapAccess::next_value(&mut self.parts),
            Form::Array => self
                .parts
                .next_element()?
                .ok_or_else(|| self.parts.reader.refused("array too long")),
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, ReadError> {
        match self.form {
            Form::Alone => self.without_content("newtype variant"),
            Form::Map | Form::Array => self.content(seed),
        }
    }

    fn tuple_variant<V: Visitor<'de>>(
        self,
        _length: usize,
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        match self.form {
            Form::Alone => self.without_content("tuple variant"),
            Form::Map => self.content(Whatever(visitor)),
            Form::Array => visitor.visit_seq(self.parts),
        }
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        _fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, ReadError> {
        match self.form {
            Form::Alone => self.without_content("struct variant"),
            Form::Map | Form::Array => self.content(Whatever(visitor)),
        }
    }
}

/// Passes the next value to a visitor, whatever its type is.
struct Whatever<V>(V);

impl<'de, V: Visitor<'de>> DeserializeSeed<'de> for Whatever<V> {
    type Value = V::Value;

    fn deserialize<D: Deserializer<'de>>(self, reader: D) -> Result<V::Value, D::Error> {
        reader.deserialize_any(self.0)
    }
}

#[cfg(test)]
mod tests;
