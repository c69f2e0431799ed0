//! How a person says that a file is to be read, as with the flags of `minidlt submit`.

use std::path::Path;

use minidlt_client_core::type_fields::TypeFields;
use minidlt_import::{Audience, Fields, Format, Kind, Options, text};
use minidlt_rules::{
    record_type::{RecordType, Schema},
    registry::{Check, KeyRules, Policy},
};
use serde::Deserialize;

/// What the page says. The rest is found out.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct ReadOptions {
    encoding: Option<String>,
    separator: Option<char>,
    decimal: Option<String>,
    /// The line of the first row and, if given, of the last.
    rows: Option<(u64, Option<u64>)>,
    /// The numbers of lines, or `hidden`.
    skip: Vec<String>,
    /// Doubts, such as `totals`.
    accept: Vec<String>,
    /// The names of the columns, in place of a heading.
    names: Vec<String>,
    sheet: Option<String>,
    /// Columns that are text.
    text: Vec<String>,
    /// Columns that are numbers.
    number: Vec<String>,
    /// Headings, each with its field. A column whose field is empty is left out.
    map: Vec<(String, String)>,
    /// `dmy`, `mdy` or `ymd`.
    dates: Option<String>,
    /// The zone of times that have none, such as `Europe/Berlin` or `+01:00`.
    offset: Option<String>,
    definition: TypeRules,
    /// The other holders, if the person has named them.
    holders: Option<Vec<String>>,
}

/// The parts of the record type that name fields, besides its schema.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct TypeRules {
    keyed: Option<KeyRules>,
    policy: Option<Policy>,
    checks: Vec<Check>,
    indexes: Vec<String>,
}

impl TypeRules {
    fn fields(self, schema: &Schema) -> Fields {
        let Self { keyed, policy, checks, indexes } = self;
        let record_type =
            RecordType { keyed, policy, checks, indexes, ..RecordType::new(schema.clone()) };
        TypeFields::of(&record_type).into()
    }
}

impl ReadOptions {
    /// The options, with the fields of the record type.
    pub fn options(self, schema: Option<&Schema>, is_private: bool) -> Result<Options, String> {
        let audience = match self.holders {
            _ if self.definition.keyed.is_some() => Audience::Keyed,
            Some(names) => Audience::Holders(names),
            None if is_private => Audience::Unchecked,
            None => Audience::Public,
        };

        let of = |names: Vec<String>, kind| names.into_iter().map(move |name| (name, kind));
        let encoding = self
            .encoding
            .map(|name| text::encoding(&name).ok_or(format!("no encoding is named {name:?}")));
        let separator = self
            .separator
            .map(|sign| u8::try_from(sign).map_err(|_| format!("{sign:?} separates no cells")));
        Ok(Options {
            encoding: encoding.transpose()?,
            separator: separator.transpose()?,
            decimal: self.decimal.map(|sign| sign.parse()).transpose()?,
            rows: self.rows,
            skipped: self.skip.iter().map(|word| word.parse()).collect::<Result<_, _>>()?,
            accepted: self.accept.iter().map(|word| word.parse()).collect::<Result<_, _>>()?,
            names: self.names,
            sheet: self.sheet,
            kinds: of(self.text, Kind::Text).chain(of(self.number, Kind::Number)).collect(),
            map: self.map,
            dates: self.dates.map(|order| order.parse()).transpose()?,
            offset: self.offset.map(|offset| offset.parse()).transpose()?,
            schema: schema.map(|schema| self.definition.fields(schema)),
            audience,
        })
    }
}

/// The format for the end of a file's name.
pub fn format_of(file: &str) -> Result<Format, String> {
    let extension = Path::new(file).extension().and_then(|extension| extension.to_str());
    let format = extension.and_then(Format::of_extension);
    format.ok_or_else(|| {
        "its name must end in .csv, .tsv, .xlsx, .xls, .ods, .json, .jsonl or .ndjson".into()
    })
}
