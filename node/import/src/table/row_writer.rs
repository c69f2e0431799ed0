//! Writes records as rows that can be loaded again.

use serde_json::Value;

use super::conversion::CellWriter;
use crate::Fields;

#[derive(Default)]
pub struct RowWriter {
    pub columns: Vec<CellWriter>,
    /// The list that has a row for each item.
    list: Option<String>,
}

impl RowWriter {
    /// A column for each name. The list of [`Fields::with_lines`] gets one for each property of its
    /// items.
    pub fn new(fields: &Fields, names: &[String]) -> Self {
        let columns = names.iter().flat_map(|name| {
            let list = fields.lines().filter(|list| *list == name.as_str());
            let members =
                list.map_or_else(|| vec![fields.get(name)], |list| fields.items(list).within(&[]));
            members.into_iter().map(move |field| CellWriter::new(field, list))
        });
        Self { columns: columns.collect(), list: fields.lines().map(Into::into) }
    }

    /// The item of each row. A record without lines has one row, too.
    pub fn items<'a>(&self, record: &'a Value) -> &'a [Value] {
        static NONE: [Value; 1] = [Value::Null];
        let items = self.list.as_ref().and_then(|list| record[list].as_array());
        items.filter(|items| !items.is_empty()).map_or(&NONE[..], Vec::as_slice)
    }

    /// With `pads`, amounts are texts with their decimals. See [`CellWriter::cell`] for `is_safe`.
    pub fn rows(
        &self,
        record: &Value,
        pads: bool,
        is_safe: impl Fn(&str) -> bool,
    ) -> Vec<Vec<Value>> {
        let cell = |column: &CellWriter, item: &Value| {
            let object = if column.is_line() { item } else { record };
            let padded = pads.then(|| column.padded(object, record)).flatten();
            padded
                .map_or_else(|| column.cell(object.get(&column.field.name), &is_safe), Value::from)
        };
        self.items(record)
            .iter()
            .map(|item| self.columns.iter().map(|column| cell(column, item)).collect())
            .collect()
    }
}
