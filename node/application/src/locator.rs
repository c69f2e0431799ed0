//! Finds the line of a part in a YAML text.

use std::fmt;

use serde::de::{
    DeserializeSeed, Deserializer, Error as _, IgnoredAny, MapAccess, SeqAccess, Visitor,
};

pub fn line_of(text: &str, place: &str) -> Option<usize> {
    let steps: Vec<_> = place.split('.').collect();
    (1..=steps.len()).rev().find_map(|depth| {
        let found =
            Locator(&steps[..depth]).deserialize(yaml_serde::Deserializer::from_str(text)).err()?;
        Some(found.location()?.line())
    })
}

/// Walks to a part and fails there, because only errors have a location.
struct Locator<'a>(&'a [&'a str]);

impl<'de> DeserializeSeed<'de> for Locator<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, source: D) -> Result<(), D::Error> {
        source.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Locator<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list or a mapping")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let (step, rest) = self.0.split_first().ok_or_else(|| A::Error::custom("here"))?;
        for position in 0_usize.. {
            let item = if step.parse() == Ok(position) {
                items.next_element_seed(Locator(rest))?
            } else {
                items.next_element::<IgnoredAny>()?.map(drop)
            };
            if item.is_none() {
                break;
            }
        }
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<(), A::Error> {
        let (step, rest) = self.0.split_first().ok_or_else(|| A::Error::custom("here"))?;
        while let Some(is_wanted) =
            members.next_key_seed(Key { wanted: step, is_last: rest.is_empty() })?
        {
            if is_wanted {
                members.next_value_seed(Locator(rest))?;
            } else {
                members.next_value::<IgnoredAny>()?;
            }
        }
        Ok(())
    }
}

/// Tells whether a key is on the way, and fails at the last one.
struct Key<'a> {
    wanted: &'a str,
    is_last: bool,
}

impl<'de> DeserializeSeed<'de> for Key<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, source: D) -> Result<bool, D::Error> {
        source.deserialize_str(self)
    }
}

impl Visitor<'_> for Key<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a key")
    }

    fn visit_str<E: serde::de::Error>(self, key: &str) -> Result<bool, E> {
        if key == self.wanted && self.is_last {
            Err(E::custom("here"))
        } else {
            Ok(key == self.wanted)
        }
    }
}
