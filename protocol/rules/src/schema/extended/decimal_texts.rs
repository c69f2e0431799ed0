//! Decides which texts of a record pass `format: decimal`.
//!
//! A stored record may have any text in such a field, and the field may be fixed. So a text also
//! passes if the replaced content has it in the same field. Otherwise the record could never
//! change again.

use std::collections::{BTreeMap, BTreeSet};

use minidlt_core::decimal::{MAX_AMOUNT_BYTES, is_amount};

use super::datum::Datum;

/// The default allows only decimal numbers.
#[derive(Default)]
pub struct DecimalTexts {
    /// The addresses of the record's texts that the replaced content has, too.
    kept: BTreeSet<usize>,
}

impl DecimalTexts {
    /// Also allows the texts that `record` keeps from `before`.
    pub fn keeping(before: &Datum<'_>, record: &Datum<'_>) -> Self {
        let mut earlier = FieldTexts::default();
        earlier.add(before);

        let mut kept = BTreeSet::new();
        earlier.find_in(record, &mut kept);
        Self { kept }
    }

    /// Like any format, it says nothing about values other than text.
    pub fn allows(&self, value: &Datum<'_>) -> bool {
        let Datum::Text(text) = value else { return true };

        // The length comes first, because no look pays for reading a long text.
        (text.len() <= MAX_AMOUNT_BYTES && is_amount(text)) || self.kept.contains(&value.address())
    }
}

/// The texts of one field, and of the fields within it. The items of a list are one field, so they
/// may change places. The recursion is bounded by the depth of a record.
#[derive(Default)]
struct FieldTexts<'a> {
    texts: BTreeSet<&'a str>,
    members: BTreeMap<&'a str, FieldTexts<'a>>,
}

impl<'a> FieldTexts<'a> {
    fn add(&mut self, value: &'a Datum<'_>) {
        if let Datum::Text(text) = value {
            self.texts.insert(text.as_ref());
        }
        for item in value.items() {
            self.add(item);
        }
        for (name, member) in value.members() {
            self.members.entry(name.text()).or_default().add(member);
        }
    }

    /// Collects the addresses of those texts and names in a value that this field has.
    fn find_in(&self, value: &Datum<'_>, found: &mut BTreeSet<usize>) {
        if matches!(value, Datum::Text(_)) && self.texts.contains(value.text()) {
            found.insert(value.address());
        }
        for item in value.items() {
            self.find_in(item, found);
        }
        for (name, member) in value.members() {
            if let Some(field) = self.members.get(name.text()) {
                found.insert(name.address());
                field.find_in(member, found);
            }
        }
    }
}
