//! Values during evaluation. Lists and objects of a record stay in its CBOR until all their parts
//! are needed.

use std::{cmp::Ordering, ops::Deref, sync::Arc};

use minidlt_core::{
    codec::{Cursor, Item, MAX_DEPTH},
    decimal::Decimal,
};

use crate::{
    cost::{Fuel, ITEM_LOOKS, MEMBER_LOOKS},
    failure::FailureKind::{self, Cost, MissingValue, Overflow, WrongType},
    shape::{ANY, BOOL, DURATION, Kinds, LIST, MAP, NUMBER, Place, TEXT, TIME},
    time::{self, DAY, TIMES},
};

pub type Computed<T> = Result<T, FailureKind>;

#[derive(Clone)]
pub enum Text<'a> {
    Borrowed(&'a str),
    Shared(Arc<str>),
}

impl Deref for Text<'_> {
    type Target = str;

    fn deref(&self) -> &str {
        match self {
            Self::Borrowed(text) => text,
            Self::Shared(text) => text,
        }
    }
}

// With a tag of a whole word, values are moved in aligned pieces, which is faster.
#[derive(Clone)]
#[repr(u64)]
pub enum Value<'a> {
    Null,
    Bool(bool),
    Number(Decimal),
    Text(Text<'a>),
    /// The start of a day in UTC.
    Date(i128),
    Time(i128),
    Duration(i128),
    List(Arc<[Self]>),
    /// The entries, sorted by key.
    Map(Arc<[(Self, Self)]>),
    StoredList(Cursor<'a>, Place<'a>),
    StoredMap(Cursor<'a>, Place<'a>),
    /// A number or a time that cannot be read. It fails only the rules that use it.
    Invalid(FailureKind),
}

impl<'a> Value<'a> {
    pub fn text(text: &str) -> Self {
        Self::Text(Text::Shared(text.into()))
    }

    pub fn timestamp(text: &str) -> Computed<Self> {
        let value = time::parse_date(text)
            .map(Self::Date)
            .or_else(|| time::parse_time(text).map(Self::Time));
        value.ok_or(WrongType)?.in_range()
    }

    pub fn valid(self) -> Computed<Self> {
        if let Self::Invalid(kind) = self { Err(kind) } else { Ok(self) }
    }

    pub fn in_range(self) -> Computed<Self> {
        match self {
            Self::Date(time) | Self::Time(time) if !TIMES.contains(&time) => Err(Overflow),
            Self::Duration(nanos) if i64::try_from(nanos).is_err() => Err(Overflow),
            value => Ok(value),
        }
    }

    /// Reads the value at the cursor, and parses text as a time or a number if the schema gives it
    /// such a format. `place` is called only for text, lists and objects.
    pub fn read(cursor: Cursor<'a>, place: impl FnOnce() -> Place<'a>) -> Self {
        let float = |float: f64| float.try_into().map_or(Self::Invalid(Overflow), Self::Number);
        match cursor.item() {
            Item::Null | Item::Bytes(_) => Self::Null,
            Item::Bool(value) => Self::Bool(value),
            Item::Unsigned(number) => Self::Number(number.into()),
            Item::Negative(number) => Self::Number(number.into()),
            Item::Single(number) => float(number.into()),
            Item::Double(number) => float(number),
            Item::Array(_) => Self::StoredList(cursor, place()),
            Item::Map(_) => Self::StoredMap(cursor, place()),
            Item::Text(text) => {
                let plain = Self::Text(Text::Borrowed(text));
                let Some(field) = place().field().filter(|field| field.format != 0) else {
                    return plain;
                };

                let number = || Ok(Self::Number(Decimal::from_amount(text)?));
                let parsed =
                    if field.format & TIME != 0 { Self::timestamp(text) } else { Err(WrongType) };
                let parsed = parsed
                    .or_else(|kind| if field.format & NUMBER != 0 { number() } else { Err(kind) });
                parsed.unwrap_or_else(|kind| {
                    if field.kinds & TEXT != 0 { plain } else { Self::Invalid(kind) }
                })
            }
        }
    }

    pub fn map(mut entries: Vec<(Self, Self)>, fuel: &mut Fuel) -> Computed<Self> {
        entries
            .iter()
            .try_for_each(|entry| fuel.read(entry.0.key().unwrap_or_default().2.len(), 1))?;
        entries.sort_by(|one, other| one.0.key().cmp(&other.0.key()));

        let are_keys = entries.iter().all(|entry| entry.0.key().is_some());
        let are_distinct = entries.windows(2).all(|pair| pair[0].0.key() != pair[1].0.key());
        if are_keys && are_distinct { Ok(Self::Map(entries.into())) } else { Err(WrongType) }
    }

    fn key(&self) -> Option<(Kinds, i128, &str)> {
        match self {
            Self::Bool(value) => Some((BOOL, (*value).into(), "")),
            Self::Number(number) => Some((NUMBER, number.to_units(0)?, "")),
            Self::Text(text) => Some((TEXT, 0, text)),
            _ => None,
        }
    }

    pub fn kinds(&self) -> Kinds {
        match self {
            Self::Bool(_) => BOOL,
            Self::Number(_) => NUMBER,
            Self::Text(_) => TEXT,
            Self::Date(_) | Self::Time(_) => TIME,
            Self::Duration(_) => DURATION,
            Self::List(_) | Self::StoredList(..) => LIST,
            Self::Map(_) | Self::StoredMap(..) => MAP,
            Self::Null | Self::Invalid(_) => ANY,
        }
    }

    /// The error of an operation that does not take this value.
    pub fn unexpected(&self) -> FailureKind {
        match self {
            Self::Null => MissingValue,
            Self::Invalid(kind) => *kind,
            _ => WrongType,
        }
    }

    /// Decodes one level of a stored list or object.
    pub fn decoded(&self, fuel: &mut Fuel) -> Computed<Self> {
        let (Self::StoredList(mut cursor, place) | Self::StoredMap(mut cursor, place)) = *self
        else {
            return Ok(self.clone());
        };

        let bytes = cursor.rest().len();
        let length = cursor.step().0;
        let mut next = |place| (Self::read(cursor, || place), cursor.skip()).0;
        let decoded = if self.kinds() == LIST {
            fuel.spend(ITEM_LOOKS * length as u64)?;
            Self::List((0..length).map(|_| next(place.follow(|field| field.items))).collect())
        } else {
            fuel.spend(MEMBER_LOOKS * length as u64 / 2)?;
            let entry = |_| {
                let key = next(Place::default());
                (key.clone(), next(place.member(key.key().unwrap_or_default().2)))
            };
            Self::map((0..length / 2).map(entry).collect(), fuel)?
        };
        fuel.read(bytes - cursor.rest().len(), 1).map(|()| decoded)
    }

    /// Returns the items of a list, or the keys of a map. Spends one unit of fuel for each.
    pub fn items(&self, fuel: &mut Fuel) -> Computed<Arc<[Self]>> {
        let items = match self.decoded(fuel)? {
            Self::List(items) => items,
            Self::Map(entries) => entries.iter().map(|(key, _)| key.clone()).collect(),
            other => return Err(other.unexpected()),
        };
        fuel.spend(items.len() as u64).map(|()| items)
    }

    /// Looks up a member of an object or an item of a list. Returns `None` if it is absent.
    pub fn get(&self, key: &Self, fuel: &mut Fuel) -> Computed<Option<Self>> {
        match (self, key) {
            (&Self::StoredMap(mut cursor, place), Self::Text(name)) => {
                let bytes = cursor.rest().len();
                let length = cursor.step().0 / 2;
                let is_found = (0..length).any(|_| {
                    let is_it = cursor.step().1 == name.as_bytes();
                    if !is_it {
                        cursor.skip();
                    }
                    is_it
                });
                let found =
                    is_found.then(|| (Self::read(cursor, || place.member(name)), cursor.step()).0);
                fuel.read(bytes - cursor.rest().len(), 1).map(|()| found)
            }
            (Self::StoredList(..) | Self::StoredMap(..), _) => self.decoded(fuel)?.get(key, fuel),
            (Self::List(items), Self::Number(index)) => {
                Ok(usize::try_from(index.to_units(0).ok_or(WrongType)?)
                    .ok()
                    .and_then(|at| items.get(at).cloned()))
            }
            (Self::Map(entries), _) => {
                let key = key.key();
                fuel.read(key.unwrap_or_default().2.len(), 1)?;
                Ok(entries
                    .binary_search_by_key(&key, |entry| entry.0.key())
                    .ok()
                    .map(|at| entries[at].1.clone()))
            }
            _ => Err(self.unexpected()),
        }
    }

    /// Returns the least and the greatest difference of two times or durations. There is a range
    /// because a date stands for every instant of its day.
    #[inline]
    pub fn differences(&self, other: &Self) -> Option<(i128, i128)> {
        let span = |value: &Self| match *value {
            Self::Date(start) => Some((start, start + DAY - 1)),
            Self::Time(nanos) | Self::Duration(nanos) => Some((nanos, nanos)),
            _ => None,
        };
        let left = span(self)?;
        let right = span(other)?;
        (self.kinds() == other.kinds()).then_some((left.0 - right.1, left.1 - right.0))
    }

    pub fn compare(&self, other: &Self, fuel: &mut Fuel) -> Computed<Ordering> {
        match (self, other) {
            (Self::Number(left), Self::Number(right)) => Ok(left.cmp(right)),
            (Self::Bool(left), Self::Bool(right)) => Ok(left.cmp(right)),
            (Self::Text(left), Self::Text(right)) => {
                fuel.read(left.len().min(right.len()), 1).map(|()| left.cmp(right))
            }
            _ => self
                .differences(other)
                .map(|(least, most)| 0.clamp(least, most).cmp(&0))
                .ok_or(other.unexpected()),
        }
    }

    /// Whether two values are equal. Lists and objects are compared recursively, and `depth` is the
    /// nesting so far.
    pub fn equals(&self, other: &Self, depth: usize, fuel: &mut Fuel) -> Computed<bool> {
        match (self, other) {
            (Self::Null, any) | (any, Self::Null) => return Ok(matches!(any, Self::Null)),
            (Self::Invalid(kind), _) | (_, Self::Invalid(kind)) => return Err(*kind),
            _ if self.kinds() != other.kinds() => return Ok(false),
            _ if self.kinds() & (LIST | MAP) == 0 => return Ok(self.compare(other, fuel)?.is_eq()),
            _ if depth > 2 * MAX_DEPTH => return Err(Cost),
            _ => {}
        }

        // Stored values with identical bytes are equal, and need no decoding.
        if let Some((mut left, right)) = self.cursor().zip(other.cursor()) {
            let bytes = left.skip();
            fuel.read(bytes.len(), 1)?;
            if right.rest().starts_with(bytes) {
                return Ok(true);
            }
        }

        let decoded = (self.decoded(fuel)?, other.decoded(fuel)?);
        let differ = |(left, right): (&Self, &Self)| {
            Some(fuel.spend(1).and_then(|()| left.equals(right, depth + 1, fuel)))
                .filter(|same| *same != Ok(true))
        };
        let difference = match &decoded {
            (Self::List(left), Self::List(right)) if left.len() == right.len() => {
                left.iter().zip(&**right).find_map(differ)
            }
            (Self::Map(left), Self::Map(right)) if left.len() == right.len() => left
                .iter()
                .zip(&**right)
                .flat_map(|(one, two)| [(&one.0, &two.0), (&one.1, &two.1)])
                .find_map(differ),
            _ => Some(Ok(false)),
        };
        difference.unwrap_or(Ok(true))
    }

    pub fn cursor(&self) -> Option<Cursor<'a>> {
        if let Self::StoredList(cursor, _) | Self::StoredMap(cursor, _) = self {
            Some(*cursor)
        } else {
            None
        }
    }

    /// The result of `string()`.
    pub fn string(&self) -> Option<String> {
        Some(match self {
            Self::Bool(value) => value.to_string(),
            Self::Number(number) => number.to_string(),
            Self::Text(text) => text.to_string(),
            Self::Date(date) => time::format_date(*date),
            Self::Time(nanos) => time::format_time(*nanos),
            Self::Duration(nanos) => format!("{}s", time::seconds(*nanos)),
            _ => return None,
        })
    }
}
