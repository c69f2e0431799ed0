//! What makes two entries the same booking. The keys of stored records depend on it, so it never
//! changes.

use std::collections::BTreeMap;

use minidlt_core::{decimal::Decimal, types::Hash};
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

use super::{
    numbering::{Heading, Numbering},
    period::Booking,
    text,
};
use crate::{error::DocumentError, tree::Tree};

pub const BOOKING: &str = "booking";
pub const PART: &str = "part";
/// The field with the balance at which an entry's statement begins its day.
pub const DAY_OPENING: &str = "day_opening";
const PAYMENTS: &str = "payments";

/// What banks write if they have no reference, in capitals and without punctuation.
const PLACEHOLDERS: [&str; 8] =
    ["NONREF", "NOREF", "NOTPROVIDED", "NOTAVAILABLE", "NONE", "NULL", "NA", "UNKNOWN"];
/// These tell payments apart that have no reference.
const PAYMENT_TEXTS: [&str; 7] = [
    "end_to_end",
    "debtor",
    "debtor_account",
    "creditor",
    "creditor_account",
    "remittance",
    "text",
];
/// So many digits tell the bookings of one account and day apart.
const DIGEST_DIGITS: usize = 12;
/// Limit: about so many bytes of payments stand in one record. Further records have the others.
const PART_BYTES: usize = 40 << 10;

type Record = Map<String, Value>;

/// The bookings of one file.
#[derive(Default)]
pub struct Bookings {
    /// Each account and currency has its own.
    numberings: BTreeMap<[String; 2], Numbering>,
    current: Heading,
    /// How many statements have begun.
    statements: usize,
}

impl Bookings {
    pub fn begin(&mut self, heading: Heading) {
        self.current = heading;
        self.statements += 1;
    }

    /// Returns an entry's booking, and its records. The first has the amount.
    pub fn add(
        &mut self,
        mut entry: Record,
        tree: &Tree,
    ) -> Result<(Booking, Vec<Record>), DocumentError> {
        let has_reference = has_reference(&entry);
        if !has_reference {
            entry.remove("reference");
        }
        let payments = take_payments(&mut entry);

        let amount = amount(&entry);
        let digest = digest(&entry, amount, &payments);
        let account = ["account", "currency"].map(|field| text(&entry, field).into());
        let numbering = self.numberings.entry(account).or_default();
        numbering.enter(self.statements, &self.current);
        let count = numbering.next(digest);

        let mut name = format!("B{:.DIGEST_DIGITS$}", digest.to_string());
        if count > 1 {
            name += &format!("-{count}");
        }

        let id = format!("{}/{name}", text(&entry, "booked"));
        let currency = text(&entry, "currency").into();
        Ok((
            Booking { id, amount, currency, has_reference },
            records(entry, &name, payments, tree)?,
        ))
    }
}

pub fn amount(entry: &Record) -> Decimal {
    entry.get("amount").and_then(|amount| Decimal::try_from(amount).ok()).unwrap_or(Decimal::ZERO)
}

pub fn has_reference(entry: &Record) -> bool {
    let plain = text(entry, "reference")
        .replace(|letter: char| !letter.is_alphanumeric(), "")
        .to_uppercase();
    !plain.trim_start_matches('0').is_empty() && !PLACEHOLDERS.contains(&plain.as_str())
}

fn take_payments(entry: &mut Record) -> Vec<Value> {
    let Some(Value::Array(mut payments)) = entry.remove(PAYMENTS) else { return Vec::new() };
    payments.retain(|payment| payment.as_object().is_none_or(|fields| !fields.is_empty()));
    payments
}

/// Banks repeat references, so the amount counts, too. With a reference, the texts do not: a report
/// may have fewer than the statement.
fn digest(entry: &Record, amount: Decimal, payments: &[Value]) -> Hash {
    let mut parts = vec![json!(amount)];
    parts.extend(
        ["account", "currency", "booked", "reference"].map(|field| json!(text(entry, field))),
    );

    if !entry.contains_key("reference") {
        parts.push(json!(text(entry, "text")));
        parts.extend(
            payments.iter().map(|payment| json!(PAYMENT_TEXTS.map(|field| &payment[field]))),
        );
    }

    // Exports wrap and pad their texts differently.
    let text = Value::from(parts).to_string().replace("\\n", "").replace(' ', "");
    Hash::from_bytes(Sha256::digest(text).into())
}

/// The further records of a large batch have the amount 0, so that all records still add up.
fn records(
    mut entry: Record,
    name: &str,
    payments: Vec<Value>,
    tree: &Tree,
) -> Result<Vec<Record>, DocumentError> {
    entry.insert(BOOKING.into(), name.into());
    let mut parts = parts(payments).into_iter();
    let first_part = parts.next();

    let mut records = Vec::new();
    for (number, part) in (2..).zip(parts) {
        let mut further = entry.clone();
        tree.charge(json!(further).to_string().len())?;
        let is_number = entry.get("amount").is_some_and(Value::is_number);
        further.insert("amount".into(), if is_number { json!(0) } else { json!("0") });
        further.insert(BOOKING.into(), format!("{name}.{number}").into());
        further.insert(PART.into(), number.into());
        further.insert(PAYMENTS.into(), part.into());
        records.push(further);
    }

    entry.extend(first_part.map(|part| (PAYMENTS.into(), part.into())));
    records.insert(0, entry);
    Ok(records)
}

fn parts(payments: Vec<Value>) -> Vec<Vec<Value>> {
    let mut parts: Vec<Vec<Value>> = Vec::new();
    let mut bytes = 0;
    for payment in payments {
        let size = payment.to_string().len();
        match parts.last_mut() {
            Some(part) if bytes + size <= PART_BYTES => part.push(payment),
            _ => {
                parts.push(vec![payment]);
                bytes = 0;
            }
        }
        bytes += size;
    }
    parts
}
