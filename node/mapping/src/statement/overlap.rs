//! Chooses one record for each booking that several statements have.

use std::collections::BTreeMap;

use minidlt_core::decimal::Decimal;
use serde_json::{Value, json};

use super::identity::{BOOKING, DAY_OPENING};

/// The bookings of one load.
#[derive(Default)]
pub struct BookingSet(BTreeMap<String, Choice>);

struct Choice {
    row: usize,
    /// In JSON, which takes a tenth of the memory.
    record: String,
}

impl BookingSet {
    /// Adds a statement's record, and returns the row that is then superfluous: this one, or an
    /// earlier one that says less. Records that contradict each other both stay, so that the load is
    /// refused.
    pub fn add(&mut self, row: usize, record: &Value) -> Option<usize> {
        let key = json!(["account", "currency", "booked", BOOKING].map(|field| &record[field]));
        let choice = Choice { row, record: record.to_string() };
        let Some(known) = self.0.get_mut(&key.to_string()) else {
            self.0.insert(key.to_string(), choice);
            return None;
        };

        let earlier = serde_json::from_str(&known.record).ok()?;
        if is_part_of(record, &earlier) {
            return Some(row);
        }
        if is_part_of(&earlier, record) {
            return Some(std::mem::replace(known, choice).row);
        }
        None
    }
}

fn is_part_of(part: &Value, whole: &Value) -> bool {
    match (part, whole) {
        (Value::Object(fields), _) => fields.iter().all(|(field, value)| {
            let other = &whole[field];
            // Within one load, the balances show whether two entries are one booking.
            is_part_of(value, other)
                || field == DAY_OPENING
                || (field == "amount" && is_same_amount(value, other))
        }),
        (Value::Array(items), Value::Array(others)) => {
            items.len() == others.len()
                && items.iter().zip(others).all(|(item, other)| is_part_of(item, other))
        }
        (Value::String(text), Value::String(other)) => {
            text.split_whitespace().eq(other.split_whitespace())
        }
        _ => part == whole,
    }
}

/// One export may write `500`, and another `500.00`.
fn is_same_amount(one: &Value, other: &Value) -> bool {
    let amount = |value| Decimal::try_from(value).ok();
    amount(one).is_some() && amount(one) == amount(other)
}
