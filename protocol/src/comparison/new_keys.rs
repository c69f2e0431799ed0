//! Finds new keys that are probably old ones in another form. This is advice, and no rule of
//! blocks: the ledger compares keys byte for byte, and records that exist are not looked at.

use std::collections::BTreeMap;

use minidlt_rules::advice::lookalikes::{damage, is_digits, plain};
use unicode_normalization::UnicodeNormalization as _;

use crate::{keyed::RecordId, registry::KeyRules};

/// The longest usual code with leading zeros: that of a shipping container (SSCC).
const MAX_PADDED_DIGITS: usize = 18;

/// The new keys of one request.
pub struct NewKeys {
    fields: usize,
    /// By their plain form.
    seen: BTreeMap<Vec<String>, String>,
}

impl NewKeys {
    pub fn new(rules: &KeyRules) -> Self {
        Self { fields: rules.key.len(), seen: BTreeMap::new() }
    }

    /// The name that a record shares with those whose keys look like its own. `None` if that is its
    /// name.
    pub fn plain_name(&self, id: &RecordId) -> Option<String> {
        let key = id.key.splitn(self.fields, '/').map(plain).collect::<Vec<_>>().join("/");
        (key != id.key).then(|| RecordId { key, ..id.clone() }.name())
    }

    /// Why this key is probably not meant. `exists` is asked for its likely forms.
    pub fn suspicion<E>(
        &mut self,
        id: &RecordId,
        exists: impl Fn(&RecordId) -> Result<bool, E>,
    ) -> Result<Option<String>, E> {
        let parts: Vec<&str> = id.key.splitn(self.fields, '/').collect();
        let plain_parts: Vec<String> = parts.iter().copied().map(plain).collect();

        let like = |other: &str, whose: &str| {
            let [own, other] = [&id.key, other].map(str::escape_default);
            format!("its key \"{own}\" looks like \"{other}\", which {whose} has; write them alike")
        };
        for other in similar_ids(id, self.fields) {
            if exists(&other)? {
                return Ok(Some(like(&other.key, "a record")));
            }
        }
        let first = self.seen.entry(plain_parts).or_insert_with(|| id.key.clone());
        let damaged = parts
            .into_iter()
            .find_map(damage)
            .map(|what| format!("its key \"{}\" {what}", id.key.escape_default()));
        Ok(damaged.or_else(|| (*first != id.key).then(|| like(first, "an earlier row"))))
    }
}

/// Returns the other ids under which a record with this key may have been stored. `fields` is the
/// number of fields in the key.
fn similar_ids(id: &RecordId, fields: usize) -> impl Iterator<Item = RecordId> {
    let parts: Vec<&str> = id.key.splitn(fields, '/').collect();
    let plain_parts: Vec<String> = parts.iter().copied().map(plain).collect();

    let mut keys = vec![plain_parts.join("/")];
    if !id.key.is_ascii() {
        keys.push(id.key.nfd().collect());
    }
    for (at, (part, plain)) in parts.iter().zip(&plain_parts).enumerate() {
        let whole = |form: String| match parts.len() {
            1 => form,
            _ => [&parts[..at], &[&form], &parts[at + 1..]].concat().join("/"),
        };
        keys.extend(forms(part, plain).map(whole));
    }

    keys.retain(|key| *key != id.key);
    keys.sort_unstable();
    keys.dedup();
    keys.into_iter().map(|key| RecordId { key, ..id.clone() })
}

/// The forms in which a field may have been stored.
fn forms(part: &str, plain: &str) -> impl Iterator<Item = String> {
    let widths = (plain.len() + 1..=MAX_PADDED_DIGITS).filter(|_| is_digits(plain));
    let typeset = [(' ', "\u{a0}"), (' ', "  "), ('-', "–"), ('\'', "’")]
        .map(|(usual, odd)| part.contains(usual).then(|| part.replace(usual, odd)));
    let pasted =
        [[part, "\u{a0}"], [part, "\u{200b}"], ["\u{feff}", part]].map(|pieces| pieces.concat());
    widths
        .map(move |width| format!("{plain:0>width$}"))
        .chain([plain.into()])
        .chain((!part.is_ascii()).then(|| part.nfkc().collect()))
        .chain(typeset.into_iter().flatten())
        .chain(pasted)
}

#[cfg(test)]
mod tests {
    use minidlt_rules::advice::lookalikes::HOMOGLYPHS;

    use super::*;

    /// What is said of the last of these new keys.
    fn suspicion(stored: &str, new: &[&str]) -> Option<String> {
        let mut keys = NewKeys { fields: stored.split('/').count(), seen: BTreeMap::new() };
        new.iter().fold(None, |_, key| {
            let id =
                RecordId { record_type: "lot".parse().unwrap(), key: (*key).into(), owner: None };
            keys.suspicion(&id, |other| Ok::<_, ()>(other.key == stored)).unwrap()
        })
    }

    #[test]
    fn keys_that_look_alike_are_suspicious() {
        assert_eq!(HOMOGLYPHS[0].chars().count(), HOMOGLYPHS[1].len());
        let either_way = [
            ["Café", "Cafe\u{301}"],
            ["A B", "A\u{a0}B"],
            ["L-1", "L–1"],
            ["O'Neil", "O’Neil"],
            ["A", "A\u{200b}"],
            ["007", "7"],
            ["01/0042", "01/42"],
        ];
        let one_way = [["CA-1", "\u{421}A-1"], ["A1", "Ａ１"], ["17", "17.0"], ["017", "'017"]];
        for [old, new] in either_way
            .into_iter()
            .flat_map(|[one, other]| [[one, other], [other, one]])
            .chain(one_way)
        {
            assert!(
                suspicion(old, &[new]).is_some_and(|said| said.contains("which a record has")),
                "{new:?}"
            );
            assert!(suspicion("x/y", &[old, new]).is_some(), "{new:?}");
        }
    }

    #[test]
    fn keys_that_look_alike_share_a_plain_name() {
        let keys = NewKeys { fields: 2, seen: BTreeMap::new() };
        let id = |key: &str| RecordId {
            record_type: "lot".parse().unwrap(),
            key: key.into(),
            owner: None,
        };
        assert_eq!(keys.plain_name(&id("A/007")), Some(id("A/7").name()));
        assert_eq!(keys.plain_name(&id("A/7")), None);
    }

    #[test]
    fn damaged_keys_are_suspicious_and_ordinary_ones_are_not() {
        for key in [
            "4.01235E+12",
            "4,01235E+12",
            "1e+21",
            "2-Sep",
            "#N/A",
            "#REF!",
            "#####",
            "CafÃ©",
            "Caf\u{fffd}",
        ] {
            assert!(suspicion("x", &[key]).is_some(), "{key}");
        }
        for key in [
            "92343E102",
            "4120e7",
            "Jan-26",
            "#17",
            "SÃO",
            "Café",
            "cafe",
            "Москва",
            "山田　太郎",
            "007",
            "a/b",
        ] {
            assert_eq!(suspicion("Cafe", &[key, key]), None);
        }
    }
}
