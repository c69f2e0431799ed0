//! The fields of records for which a node keeps an index, so that users can query them.

use crate::{
    error::Problem,
    raw::{MAX_FIELD_BYTES, MAX_INDEXES, RawIndexes, items_of},
};

impl RawIndexes {
    pub(crate) fn check(self) -> Result<Vec<String>, Problem> {
        let fields = match self {
            Self::Fields(fields) => fields,
            Self::Text(text) => items_of(&text),
        };
        if fields.len() > MAX_INDEXES {
            return Err(Problem::Bound {
                value: fields.len() as u64,
                least: 0,
                most: MAX_INDEXES as u64,
            });
        }
        for (at, field) in fields.iter().enumerate() {
            if field.is_empty()
                || field.len() > MAX_FIELD_BYTES
                || field.chars().any(char::is_control)
            {
                return Err(Problem::Field(field.chars().take(MAX_FIELD_BYTES).collect()));
            }
            if fields[..at].contains(field) {
                return Err(Problem::SameField(field.clone()));
            }
        }
        Ok(fields)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indexed_fields_have_limits_and_no_repeats() {
        let fields = |list: &[&str]| {
            RawIndexes::Fields(list.iter().map(|field| (*field).to_owned()).collect()).check()
        };
        assert_eq!(
            fields(&["ISIN", "seller.name", "a,b"]).unwrap(),
            ["ISIN", "seller.name", "a,b"]
        );
        assert_eq!(RawIndexes::Text("ISIN, seller".into()).check().unwrap(), ["ISIN", "seller"]);
        assert!(RawIndexes::Text(String::new()).check().unwrap().is_empty());
        let long = "x".repeat(MAX_FIELD_BYTES + 1);
        for bad in ["", "a\n", &long] {
            assert!(matches!(fields(&[bad]), Err(Problem::Field(_))), "{bad:?}");
        }
        assert!(matches!(fields(&["a", "b", "a"]), Err(Problem::SameField(field)) if field == "a"));
        let many: Vec<String> = (0..=MAX_INDEXES).map(|at| at.to_string()).collect();
        assert!(matches!(RawIndexes::Fields(many).check(), Err(Problem::Bound { .. })));
    }
}
