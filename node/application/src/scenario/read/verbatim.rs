//! Reads YAML with each value as the text that was written: `12.50` and `007` must not become
//! numbers on the way.

use std::fmt;

use minidlt_config::yaml;
use serde::de::{
    Deserialize as _, DeserializeSeed, Deserializer, Error as _, MapAccess, SeqAccess, Visitor,
};
use serde_json::{Map, Value};
use yaml_serde::Value as Yaml;

const MERGE_KEY: &str = "<<";

/// The parser gives the text only if it is asked for one, so a first pass finds the lists and
/// mappings.
pub fn parse(text: &str) -> Result<Value, yaml_serde::Error> {
    Shape(&yaml::from_str(text)?).deserialize(yaml_serde::Deserializer::from_str(text))
}

struct Shape<'a>(&'a Yaml);

impl<'de> DeserializeSeed<'de> for Shape<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, source: D) -> Result<Value, D::Error> {
        match self.0 {
            Yaml::Sequence(_) | Yaml::Mapping(_) | Yaml::Tagged(_) => source.deserialize_any(self),
            Yaml::Null => <()>::deserialize(source).map(|()| "".into()),
            _ => String::deserialize(source).map(Value::String),
        }
    }
}

impl<'de> Visitor<'de> for Shape<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("quotes around a text that begins with !")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Value, A::Error> {
        let shapes = self.0.as_sequence().into_iter().flatten();
        shapes.map(|shape| items.next_element_seed(Shape(shape))).collect()
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Value, A::Error> {
        let mut own = Map::new();
        for (_, shape) in self.0.as_mapping().into_iter().flatten() {
            let Some(key) = members.next_key()? else { break };
            own.insert(key, members.next_value_seed(Shape(shape))?);
        }
        match own.remove(MERGE_KEY) {
            None => Ok(own.into()),
            Some(Value::Object(merged)) => Ok(merged.into_iter().chain(own).collect()),
            Some(_) => Err(A::Error::custom("<< takes one mapping, such as *order")),
        }
    }
}
