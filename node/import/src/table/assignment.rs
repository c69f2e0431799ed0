//! Reads `FIELD=VALUE` as the cell of an export is read.

use minidlt_parse::schema::Fields as Scope;
use serde_json::{Map, Value};

use super::{
    Cell, Column, Decimal, Kind,
    conversion::{ExportedPoint, TOO_LONG, items},
    date::Dates,
    matching::Target,
};
use crate::schema::{Field, Fields, Moment, Type};

impl Fields {
    /// Gives a field of a record the value that a text means for it. The empty text removes the
    /// field, or makes a required one `null` if it can be. A field within an object is named with
    /// dots.
    pub fn assign(&self, record: &mut Value, name: &str, text: &str) -> Result<(), String> {
        let is_there = record.get(name).is_some();
        if !is_there {
            self.check_path(name)?;
        }

        let is_whole = is_there || self.names().iter().any(|known| known == name);
        let (within, last) = name.rsplit_once('.').filter(|_| !is_whole).unwrap_or(("", name));
        let within: Vec<String> = within.split_terminator('.').map(Into::into).collect();
        let field =
            self.within(&within).into_iter().find(|field| field.name == last).unwrap_or_default();
        let empty = (field.is_required && field.shape.is_nullable()).then_some(Value::Null);
        let value = if text.is_empty() { empty } else { read(name, field, text)? };

        let no_object =
            || format!("{name:?} is not within an object; give the whole value as JSON");
        let mut object = record.as_object_mut().ok_or_else(no_object)?;
        for step in within {
            if text.is_empty() && !object.contains_key(&step) {
                return Ok(());
            }
            let inner = object.entry(step).or_insert_with(|| Value::Object(Default::default()));
            object = inner.as_object_mut().ok_or_else(no_object)?;
        }

        match value {
            Some(value) => object.insert(last.into(), value),
            None => object.remove(last),
        };
        Ok(())
    }

    /// Sets a field of a record from `cells`: a text, or lists and objects that have a text in the
    /// place of each value. Each text is converted to the type of its field.
    pub fn assign_cells(
        &self,
        record: &mut Value,
        name: &str,
        cells: &Value,
    ) -> Result<(), String> {
        if let Value::String(text) = cells {
            return self.assign(record, name, text);
        }

        let path: Vec<_> = name.split('.').map(String::from).collect();
        let value = self.read_member(self, &path, name, cells)?;
        self.assign(record, name, &value.unwrap_or_default().to_string())
    }

    /// Converts the cells for one member of an object. `path` is relative to `scope`, which is the
    /// record or an item of one of its lists. `name` is relative to the record.
    fn read_member(
        &self,
        scope: &Scope,
        path: &[String],
        name: &str,
        cells: &Value,
    ) -> Result<Option<Value>, String> {
        self.check_path(name)?;
        let Some((last, within)) = path.split_last() else { return Ok(None) };
        let field = scope.within(within).into_iter().find(|field| field.name == *last);
        self.read_cells(scope, path, name, field.unwrap_or_default(), cells)
    }

    fn read_cells(
        &self,
        scope: &Scope,
        path: &[String],
        name: &str,
        field: Field,
        cells: &Value,
    ) -> Result<Option<Value>, String> {
        match cells {
            Value::String(text) => read(name, field, text),
            Value::Array(items) => {
                let line = self.items(name);
                let item = Field { shape: field.item, ..Field::default() };
                let values = items
                    .iter()
                    .map(|cells| self.read_cells(&line, &[], name, item.clone(), cells));
                values.collect::<Result<Value, _>>().map(Some)
            }
            Value::Object(members) => {
                let mut object = Map::new();
                for (member, cells) in members {
                    let path: Vec<_> = path.iter().chain([member]).cloned().collect();
                    let value =
                        self.read_member(scope, &path, &format!("{name}.{member}"), cells)?;
                    object.extend(value.map(|value| (member.clone(), value)));
                }
                Ok(Some(object.into()))
            }
            other => Ok(Some(other.clone())),
        }
    }
}

/// Reads a text as the only cell of its column.
fn read(name: &str, field: Field, text: &str) -> Result<Option<Value>, String> {
    let is_list = field.shape.types == [Type::List];
    let shape = if is_list { &field.item } else { &field.shape };
    let mut dates = Dates::default();
    if is_list {
        items(text, shape).for_each(|item| dates.see(item, 0));
    } else {
        dates.see(text.trim(), 0);
    }

    // A table's errors for these types suggest flags. An assignment has no such flags, so it needs
    // its own messages.
    let expected = match shape.moment {
        Some(Moment::Date) => Some("an unambiguous date, such as 2024-01-31"),
        Some(Moment::DateTime) => {
            Some("a date and a time with its zone, such as 2024-01-31T09:30:00+01:00")
        }
        Some(Moment::Time) => Some("a time with its zone, such as 09:30:00+01:00"),
        None if shape.is_decimal => Some("a decimal number such as 1250.00"),
        None => (shape.types == [Type::Number])
            .then_some("a number that can be stored exactly, such as 1234.5"),
    };

    let column = Column {
        heading: name.into(),
        has_decimals: shape.is_decimal,
        kind: Kind::of(&field.shape, true).unwrap_or(Kind::Json),
        target: Target { path: vec![name.into()], field: Some(field), is_line: false },
        // Nobody could tell what `1,234` means.
        is_said: false,
        is_exported: true,
        decimal: Some(Decimal::Point),
        exported_point: ExportedPoint::Fraction,
        calendar: dates.decide(None, None).unwrap_or_default(),
    };

    column.value(&Cell::Spelled(text.into())).map_err(|why| match expected {
        _ if why.ends_with(TOO_LONG) => format!("{name}: {text:?} is not {TOO_LONG}"),
        Some(expected) if is_list => {
            format!("{name}: {text:?} is not a list with ; between items, each {expected}")
        }
        Some(expected) => format!("{name}: {text:?} is not {expected}"),
        None => why,
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn assigned_value_has_the_type_of_its_field() {
        let text = json!({"type": "string"});
        let number = json!({"type": "number"});
        let fields = Fields::of(&json!({"properties": {
            "code": text, "kg": number, "note": text, "lots": {"type": "array", "items": text},
            "place": {"properties": {"zip": text}}, "day": {"type": "string", "format": "date"},
        }}));
        let mut record = json!({"note": "wet", "place": {"city": "Ulm"}});
        for (name, text) in [
            ("code", "007"),
            ("kg", "5.5"),
            ("note", ""),
            ("lots", "1,2"),
            ("place.zip", "89073"),
            ("day", "31.01.2024"),
        ] {
            fields.assign(&mut record, name, text).unwrap();
        }
        let place = json!({"city": "Ulm", "zip": "89073"});
        assert_eq!(
            record,
            json!({
                "code": "007",
                "kg": 5.5,
                "lots": ["1", "2"],
                "place": place,
                "day": "2024-01-31",
            })
        );
        for (name, text, expected) in [
            ("day", "1/2/2024", "unambiguous date"),
            ("kg", "1,234", "is not a number"),
            ("kg", "0.1234567890123456789", "format: decimal"),
            ("kilo", "1", "no field \"kilo\""),
            ("lots.a", "1", "not within"),
        ] {
            let said = fields.assign(&mut record, name, text).unwrap_err();
            assert!(said.contains(expected) && !said.contains("--"), "{said}");
        }
    }
}
