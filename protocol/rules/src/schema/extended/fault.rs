//! The faults that a check finds. They are turned into messages only at the end, because most
//! faults arise in an alternative or a condition, and are dropped.

use std::{iter::successors, ptr, rc::Rc};

use super::{
    assertion::{Assertion, Range},
    datum::Datum,
    part::Part,
};
use crate::{
    detail::ErrorDetail,
    schema::{
        SchemaMismatch,
        mismatch::{MAX_NAMED, Violation},
    },
};
use minidlt_core::codec::clip;

/// Most alternatives of `anyOf` and `oneOf` of which a message says why they fail.
const MAX_ALTERNATIVES: usize = 3;

#[derive(Clone)]
pub struct Fault<'a> {
    value: &'a Datum<'a>,
    cause: Cause<'a>,
    /// The title and description that the schema gives the value.
    told: Option<&'a str>,
}

#[derive(Clone)]
pub enum Cause<'a> {
    Assertion(&'a Part, &'a Assertion),
    /// This required member is missing.
    Missing(&'a str),
    /// No alternative of this keyword fits.
    Choice(&'static str, Rc<[Fault<'a>]>),
    /// These two alternatives of `oneOf` fit.
    Ambiguous(usize, usize),
    Not,
    /// The text has `format: decimal`, and is no decimal number.
    Decimal,
    /// The allowed and the actual number of items that fit `contains`.
    Contains(&'a Range, usize),
    /// These two items are equal.
    Repeated(usize, usize),
}

/// The first faults, and the number of the others.
#[derive(Clone, Default)]
pub struct Faults<'a> {
    named: Vec<Fault<'a>>,
    more: usize,
}

impl<'a> Faults<'a> {
    pub fn is_empty(&self) -> bool {
        self.named.is_empty()
    }

    pub fn add(&mut self, value: &'a Datum<'a>, cause: Cause<'a>) {
        if self.named.len() < MAX_NAMED {
            self.named.push(Fault { value, cause, told: None })
        } else {
            self.more += 1
        }
    }

    pub fn append(&mut self, other: Self) {
        if self.is_empty() {
            *self = other;
            return;
        }
        let room = MAX_NAMED - self.named.len();
        self.more += other.more + other.named.len().saturating_sub(room);
        self.named.extend(other.named.into_iter().take(room));
    }

    /// Returns a copy with only the first fault, which takes little memory.
    pub fn first(&self) -> Self {
        Self { named: self.named.iter().take(1).cloned().collect(), more: 0 }
    }

    /// Attaches a subschema's title and description to the faults of a value. Outer subschemas come
    /// later and overwrite the text, because they describe the field better.
    pub fn tell(&mut self, value: &Datum<'_>, told: &'a str) {
        self.named
            .iter_mut()
            .filter(|fault| ptr::eq(fault.value, value))
            .for_each(|fault| fault.told = Some(told));
    }

    pub fn explain(&self, parts: &[Part], record: &Datum<'_>) -> SchemaMismatch {
        let mut misfits = Vec::new();
        for fault in &self.named {
            let misfit = fault.violation(parts, record);
            if !misfits.contains(&misfit) {
                misfits.push(misfit);
            }
        }
        let count = misfits.len() + self.more;
        SchemaMismatch::of(misfits.into_iter(), count)
    }
}

/// The faults of those alternatives of `anyOf` or `oneOf` that came closest to fitting.
#[derive(Default)]
pub struct Alternatives<'a> {
    faults: Vec<Fault<'a>>,
    closeness: u8,
}

impl<'a> Alternatives<'a> {
    pub fn add(&mut self, value: &Datum<'_>, faults: &Faults<'a>) {
        // Another type, or another constant in a member, shows that the record means another
        // alternative.
        let closeness = |fault: &Fault<'_>| match (&fault.cause, ptr::eq(fault.value, value)) {
            (Cause::Assertion(_, Assertion::Type(_)), true) => 0,
            (Cause::Assertion(_, Assertion::Among { options, .. }), false)
                if options.len() == 1 =>
            {
                1
            }
            _ => 2,
        };

        let Some(fault) = faults.named.iter().min_by_key(|fault| closeness(fault)) else { return };
        if closeness(fault) > self.closeness {
            *self = Self { faults: Vec::new(), closeness: closeness(fault) };
        }
        if closeness(fault) == self.closeness {
            let inner = if let Cause::Choice(_, inner) = &fault.cause {
                inner
            } else {
                std::slice::from_ref(fault)
            };
            self.faults.extend(inner.iter().take(MAX_ALTERNATIVES - self.faults.len()).cloned());
        }
    }

    pub fn cause(self, keyword: &'static str) -> Cause<'a> {
        Cause::Choice(keyword, self.faults.into())
    }
}

impl Fault<'_> {
    /// Describes the fault for people, with its place in the record.
    fn violation(&self, parts: &[Part], record: &Datum<'_>) -> Violation {
        let (at, is_name) = record.find(self.value).unwrap_or_default();
        // A title of the whole record would say nothing new.
        let told = self.missing(parts).or(self.told.filter(|_| !at.is_empty()).map(clip));
        let told = told.map(|told| format!(" ({told})")).unwrap_or_default();
        let reason = format!(
            "{}{}{told}",
            if is_name { "its name: " } else { "" },
            self.reason(parts, record)
        );

        let error = match &self.cause {
            Cause::Assertion(_, assertion) if !is_name => assertion.detail(self.value, &reason),
            Cause::Repeated(one, other) => {
                ErrorDetail::new("uniqueItems", &reason).with("first", one).with("second", other)
            }
            _ => ErrorDetail::new("schema", &reason),
        };

        let missing = match self.cause {
            Cause::Assertion(_, all @ Assertion::Required { when: None, .. }) => {
                all.missing(self.value).map(Into::into).collect()
            }
            Cause::Missing(name) => vec![name.into()],
            _ => Vec::new(),
        };
        Violation { at: if at.is_empty() { "/".into() } else { clip(&at) }, error, missing }
    }

    fn reason(&self, parts: &[Part], record: &Datum<'_>) -> String {
        match &self.cause {
            Cause::Assertion(_, assertion) => assertion.reason(self.value),
            Cause::Choice(keyword, alternatives) => {
                let words = |fault: &Self| {
                    if ptr::eq(fault.value, self.value) {
                        fault.reason(parts, record)
                    } else {
                        let Violation { at, error, .. } = fault.violation(parts, record);
                        format!("at {at}: {}", error.message)
                    }
                };
                let mut reasons: Vec<String> = alternatives.iter().map(words).collect();
                reasons.dedup();
                format!("{keyword} failed: {}", reasons.join(", or "))
            }
            Cause::Ambiguous(first, second) => {
                format!("oneOf failed, subschemas {first}, {second} matched")
            }
            Cause::Missing(name) => format!("missing property '{name}'"),
            Cause::Decimal => format!("{} is not a valid decimal, such as -1250.00", self.value),
            Cause::Not => "it fits the schema of 'not'".into(),
            Cause::Contains(range, count) => {
                format!(
                    "{} items required to match contains schema, but found {count}",
                    range.missed(*count)
                )
            }
            Cause::Repeated(first, second) => format!("items at {first} and {second} are equal"),
        }
    }

    /// Returns the titles and descriptions that the schema gives the missing members.
    fn missing(&self, parts: &[Part]) -> Option<String> {
        let Cause::Assertion(part, assertion) = self.cause else { return None };
        let behind = |part| successors(Some(part), |part: &&Part| parts.get(part.target()?));
        let told = |name: &str| {
            let member =
                behind(part).find_map(|part| parts.get(*part.members()?.named.get(name)?))?;
            Some(format!("{name}: {}", behind(member).find_map(|part| part.told.as_ref())?))
        };

        let missing: Vec<String> =
            assertion.missing(self.value).filter_map(told).take(MAX_NAMED).collect();
        (!missing.is_empty()).then(|| clip(&missing.join("; ")))
    }
}
