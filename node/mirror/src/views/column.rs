//! The SQL that reads a field from `r.content`. It never fails: a value of another kind is null,
//! and is named in `_flaws`.

use std::str::FromStr;

use minidlt_import::{Field, Moment, Type};
use minidlt_protocol::values::MAX_AMOUNT_BYTES;

use crate::database::{Dialect, literal};

/// All days from 0001 to 9999. PostgreSQL 15 has no cast that tolerates another one.
const DAY: &str = "(?!0000)([0-9]{4}-((0[1-9]|1[0-2])-(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])-(29|3\
                   0)|(0[13578]|1[02])-31)|([0-9]{2}(0[48]|[2468][048]|[13579][26])|([02468][048]|[\
                   13579][26])00)-02-29)";
/// The times of RFC 3339 that it takes.
const TIME: &str = "[Tt]([01][0-9]|2[0-3]):[0-5][0-9]:([0-5][0-9]([.][0-9]{1,\
                    30})?|60)([Zz]|[+-](0[0-9]|1[0-5]):[0-5][0-9])";
/// The texts that are an `Amount`.
const DECIMAL: &str = "-?(0|[1-9][0-9]*)([.][0-9]+)?";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Text,
    Number,
    Boolean,
    Date,
    Time,
    Json,
}

impl Kind {
    const ALL: [Self; 6] =
        [Self::Text, Self::Number, Self::Boolean, Self::Date, Self::Time, Self::Json];

    pub fn of(Field { shape, .. }: &Field, is_decimal: bool) -> Self {
        match (&shape.types[..], shape.moment) {
            ([Type::Text] | [Type::Number, Type::Text], _) if is_decimal => Self::Number,
            ([Type::Text], Some(Moment::Date)) => Self::Date,
            ([Type::Text], Some(Moment::DateTime)) => Self::Time,
            ([Type::Text], _) => Self::Text,
            ([Type::Number], _) => Self::Number,
            ([Type::Boolean], _) => Self::Boolean,
            _ => Self::Json,
        }
    }

    /// Its type in PostgreSQL.
    pub fn name(self) -> &'static str {
        match self {
            Self::Text => "text",
            Self::Number => "numeric",
            Self::Boolean => "boolean",
            Self::Date => "date",
            Self::Time => "timestamptz",
            Self::Json => "jsonb",
        }
    }
}

impl FromStr for Kind {
    type Err = ();

    fn from_str(name: &str) -> Result<Self, ()> {
        Self::ALL.into_iter().find(|kind| kind.name() == name).ok_or(())
    }
}

pub struct Column {
    pub field: String,
    pub name: String,
    pub kind: Kind,
    /// Whether a column of numbers reads decimal text, too.
    pub is_decimal: bool,
}

impl Column {
    pub fn value(&self, dialect: Dialect) -> String {
        match dialect {
            Dialect::Postgres => self.in_postgres(),
            Dialect::Sqlite => self.in_sqlite(),
        }
    }

    fn in_postgres(&self) -> String {
        let field = literal(&self.field);
        let of_type = self.json_type(Dialect::Postgres);
        let text = format!("(r.content ->> {field})");
        let fits = match self.kind {
            Kind::Json => return format!("nullif(r.content -> {field}, 'null')"),
            Kind::Text => format!("{of_type} = 'string'"),
            Kind::Number if self.is_decimal => {
                format!(
                    "{of_type} = 'number' or length({text}) <= {MAX_AMOUNT_BYTES} and {text} ~ \
                     '^{DECIMAL}$'"
                )
            }
            Kind::Number => format!("{of_type} = 'number'"),
            Kind::Boolean => format!("{of_type} = 'boolean'"),
            Kind::Date => format!("{text} ~ '^{DAY}$'"),
            Kind::Time => format!("{text} ~ '^{DAY}{TIME}$'"),
        };

        // The cast would round to microseconds, and so could move a time into the next day.
        let value = match self.kind {
            Kind::Time => format!(r"regexp_replace({text}, '([.][0-9]{{6}})[0-9]+', '\1')"),
            _ => text,
        };
        format!("case when {fits} then {value}::{} end", self.kind.name())
    }

    /// Only with what SQLite 3.26 has, so that other programs can read the file.
    fn in_sqlite(&self) -> String {
        let of_type = self.json_type(Dialect::Sqlite);
        let value = self.extracted();
        let day = format!("substr({value}, 1, 10)");
        let is_day = format!("{day} >= '0001' and date({day}, '+0 days') = {day}");
        match self.kind {
            Kind::Json => value,
            Kind::Text => format!("case when {of_type} = 'text' then {value} end"),
            Kind::Boolean => format!("case when {of_type} in ('true', 'false') then {value} end"),
            Kind::Date => format!("case when {is_day} and length({value}) = 10 then {value} end"),
            Kind::Time => format!(
                "case when {is_day} and upper({value}) glob '??????????T[0-2]?:??:??*[Z+-]*' then \
                 {} end",
                stored_time(&value)
            ),
            Kind::Number => {
                // An integer from 2^63 on would be rounded, so it stays text. With two paths, it
                // comes as it was written.
                let twice =
                    self.path().map(|path| format!("json_extract(r.content, {path}, {path})"));
                let digits = twice.map_or("null".into(), |twice| {
                    format!("substr({twice}, 2, instr({twice}, ',') - 2)")
                });
                let decimal = format!(
                    "when 'text' then case when length({value}) <= {MAX_AMOUNT_BYTES} and {value} \
                     not glob '*[^0-9.-]*' and json_valid({value}) then json_extract({value}, '$') \
                     end"
                );
                let decimal = if self.is_decimal { &decimal } else { "" };
                format!(
                    "case {of_type} when 'real' then {value} {decimal} when 'integer' then case \
                     typeof({value}) when 'integer' then {value} else {digits} end end"
                )
            }
        }
    }

    /// The field's value in SQLite, of whatever kind.
    fn extracted(&self) -> String {
        self.path()
            .map_or_else(|| self.member("value"), |path| format!("json_extract(r.content, {path})"))
    }

    /// Whether it lacks the field's value, or some of its digits.
    fn is_flawed(&self, dialect: Dialect) -> String {
        let value = self.value(dialect);
        let is_long = is_long_text(&self.extracted());
        match dialect {
            Dialect::Sqlite if self.is_decimal => {
                format!("case typeof({value}) when 'null' then 1 when 'real' then {is_long} end")
            }
            _ => format!("{value} is null"),
        }
    }

    fn json_type(&self, dialect: Dialect) -> String {
        match dialect {
            Dialect::Postgres => format!("jsonb_typeof(r.content -> {})", literal(&self.field)),
            Dialect::Sqlite => self.path().map_or_else(
                || self.member("type"),
                |path| format!("json_type(r.content, {path})"),
            ),
        }
    }

    /// `None` if the name has what JSON escapes: older versions of SQLite have no path for that.
    fn path(&self) -> Option<String> {
        let is_plain = !self.field.contains(|letter| matches!(letter, '"' | '\\' | ..' '));
        is_plain.then(|| literal(&format!("$.\"{}\"", self.field)))
    }

    fn member(&self, what: &str) -> String {
        format!(
            "(select m.{what} from json_each(r.content) m where m.key = {})",
            literal(&self.field)
        )
    }
}

/// The SQL that gives a time in the form that SQLite stores. Digits after the milliseconds are cut
/// off, because rounding could move the time into the next day.
pub fn stored_time(text: &str) -> String {
    format!(
        "strftime('%Y-%m-%d %H:%M:%f', upper(case when substr({text}, 20) glob \
         '.[0-9][0-9][0-9][0-9]*' then substr({text}, 1, 23) || ltrim(substr({text}, 24), \
         '0123456789') else {text} end))"
    )
}

/// Whether a value is text with more digits than the 15 that a float of SQLite is sure to keep.
pub fn is_long_text(value: &str) -> String {
    format!("typeof({value}) = 'text' and length(trim(replace({value}, '.', ''), '-0')) > 15")
}

/// `NUL` if one was replaced, and the fields whose value none of their columns shows. Null if all
/// is well.
pub fn flaws(columns: &[Column], dialect: Dialect) -> String {
    let mut parts = vec!["case when r.original is null then '' else ', NUL' end".to_owned()];
    for (at, column) in columns.iter().enumerate() {
        let is_twin = |other: &&Column| other.field == column.field;
        if !columns[..at].iter().any(|other| is_twin(&other)) {
            let unshown: String = columns
                .iter()
                .filter(is_twin)
                .map(|twin| format!(" and {}", twin.is_flawed(dialect)))
                .collect();
            let of_type = column.json_type(dialect);
            let name = literal(&format!(", {}", column.name));
            parts.push(format!("case when {of_type} <> 'null'{unshown} then {name} else '' end"));
        }
    }
    format!("nullif(substr({}, 3), '')", parts.join(" || "))
}
