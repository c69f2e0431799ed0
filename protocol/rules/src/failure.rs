//! The reason in the result of a failed transaction, which is hashed.
//!
//! Up to rules 3 it is English. From rules 4 on it is compact JSON with sorted names: the code and
//! the values. It stays a string, so that stored results, receipts and archives keep one format.
//! Only this module converts between the two.

use std::collections::BTreeMap;

use minidlt_cel::FailureKind;

use crate::{
    contract::{ContractRefused, Stop},
    detail::{ErrorDetail, TERMS, coded, term},
    evidence::EvidenceRejected,
    governance::{ApprovalRefusal, ChangeRefused, JoinRefusal, ca::CaRefused},
    keyed::{BookRefusal, EditRefusal, VersionRefusal},
    private::PrivateRefused,
    registry::{DefinitionError, PolicyError, check_message},
    result::ExecutionResult,
};
use minidlt_core::{
    quotation::quote,
    types::{Height, RulesVersion},
};

/// Failures that have no error type of their own.
pub enum Failure {
    Custody(&'static str),
    LateWithdrawal(Height),
}

coded! { Failure:
    Custody(what) => "bad-custody", "{what}";
    LateWithdrawal(height) => "late-withdrawal",
        "too late: the proposal was committed in block {height}";
}

type Values = BTreeMap<String, String>;
type Templates = &'static [(&'static str, &'static str)];

/// The messages of all failures by their codes, each group with the text around it and the value
/// that marks that.
const GROUPS: [(Templates, &str, Option<&str>); 11] = [
    (Stop::TEMPLATES, "contract '{contract}': * (fuel used: {fuel})", Some("fuel")),
    (EditRefusal::TEMPLATES, "record {index} ({record}): *", Some("index")),
    (VersionRefusal::TEMPLATES, "record {index} ({record}): *", Some("index")),
    (BookRefusal::TEMPLATES, "record {index} ({record}): *", Some("index")),
    (VersionRefusal::TEMPLATES, "the private record: *", None),
    (EditRefusal::TEMPLATES, "the private record: *", None),
    (&[PrivateRefused::SECRET_TAKEN], "*", None),
    (ContractRefused::TEMPLATES, "*", None),
    (EvidenceRejected::TEMPLATES, "*", None),
    (Failure::TEMPLATES, "*", None),
    (ChangeRefused::TEMPLATES, "*", None),
];

/// The phrases in which policies are explained. Rules 1 to 3 hash them, so they never change.
const PHRASES: Templates = &[
    ("member", "{role} of {organisation}"),
    ("members", "{count} people as {role} of {organisation} ({signed} signed)"),
    ("majority", "{role} of {least} of the {count} organisations ({signed} signed)"),
    ("role", "role {role}"),
    ("more", "{count} more"),
    ("contract-or-policy", "contract '{name}' or policy '{policy}'"),
    ("contract-and-policy", "contract '{name}' and policy '{policy}'"),
    ("contract", "contract '{name}'"),
    ("call", "this call"),
    ("network", "the network's organisations"),
    ("unknown-organisation", "{organisation} is no organisation of this network"),
    ("no-member", "nobody of {organisation} is {role}"),
    (
        "too-few-members",
        "{count} people of {organisation} must sign as {role}, and it has only {found}",
    ),
    (
        "majority-too-large",
        "a majority of {count} organisations is {least}, and a transaction can have {limit} \
         endorsements",
    ),
    ("no-majority", "{found} of {count} organisations have a {role}, which is no majority"),
    ("too-few-parts", "{least} of {count} are needed, and {cause}"),
];
const CAUSES: [Templates; 6] = [
    PolicyError::TEMPLATES,
    DefinitionError::TEMPLATES,
    CaRefused::TEMPLATES,
    JoinRefusal::TEMPLATES,
    ApprovalRefusal::TEMPLATES,
    PHRASES,
];

/// Values that are English and so are stored as lists of causes, and what a message says if the
/// list is empty.
const PROSE: [(&str, &str); 3] =
    [("reason", "is not valid"), ("missing", "signatures"), ("of", "this operation")];

impl ExecutionResult {
    /// A failure as blocks of these rules hold it.
    pub fn failed(error: &ErrorDetail, rules: RulesVersion) -> Self {
        if !rules.has_coded_failures() {
            return Self::Failed { reason: sentence(error) };
        }
        let mut values = flat(error);
        for (name, _) in PROSE {
            encode_causes(name, &mut values);
        }
        Self::Failed { reason: serde_json::to_string(&values).unwrap_or_default() }
    }

    /// Why it failed, under any rules. Empty if it did not.
    pub fn details(&self) -> Vec<ErrorDetail> {
        let Self::Failed { reason } = self else { return Vec::new() };
        vec![
            decode(reason)
                .or_else(|| parse(reason))
                .unwrap_or_else(|| ErrorDetail::new("failed", reason)),
        ]
    }

    /// Returns this result with its reason in English. It is only for display: its hash may differ.
    pub fn readable(self) -> Self {
        match self {
            Self::Failed { reason } => Self::Failed { reason: readable(&reason) },
            other => other,
        }
    }
}

/// The reason of a failed result in English.
pub fn readable(reason: &str) -> String {
    decode(reason).map_or_else(|| reason.into(), |error| sentence(&error))
}

fn lookup(table: &[(&str, &'static str)], name: &str) -> Option<&'static str> {
    table.iter().find(|(key, _)| *key == name).map(|(_, text)| *text)
}

fn flat(ErrorDetail { code, index, record, values, .. }: &ErrorDetail) -> Values {
    let own = [
        ("code", Some(code.clone())),
        ("index", index.map(|at| at.to_string())),
        ("record", record.clone()),
    ];
    own.into_iter()
        .filter_map(|(name, value)| Some((name.into(), value?)))
        .chain(values.clone())
        .collect()
}

/// The message of a code, and the text around it.
fn templates(code: &str, values: &Values) -> Option<(&'static str, &'static str)> {
    // A failed check has the same text around it as any other error of an edit.
    let code = if FailureKind::from_code(code).is_some() { "unfit-record" } else { code };
    let mut groups =
        GROUPS.iter().filter(|(.., mark)| mark.is_none_or(|name| values.contains_key(name)));
    groups.find_map(|(templates, frame, _)| Some((lookup(templates, code)?, *frame)))
}

/// The message together with the record or contract that it is about.
fn sentence(error: &ErrorDetail) -> String {
    let values = flat(error);
    let frame = templates(&error.code, &values).and_then(|(_, frame)| frame.split_once('*'));
    let (before, after) = frame.unwrap_or_default();
    fill(before, &values) + &error.message + &fill(after, &values)
}

/// Replaces a text with the codes of its causes in `NAME.0`, `NAME.1`, …, and their values in
/// `NAME.0.role` and the like.
fn encode_causes(name: &str, values: &mut Values) {
    let mut rest = values.remove(name);
    for at in 0_usize.. {
        let Some((code, mut own)) = rest.as_deref().and_then(first_cause) else { break };
        rest = own.remove("cause");
        // In earlier releases, which characters a message escapes depends on the compiler.
        own.retain(|_, value| value.is_ascii() && !value.contains('\\'));
        values.insert(format!("{name}.{at}"), code.into());
        values.extend(own.into_iter().map(|(key, value)| (format!("{name}.{at}.{key}"), value)));
    }
}

fn all_causes() -> Vec<(&'static str, &'static str)> {
    let of_options: Templates = crate::registry::OptionError::TEMPLATES;
    [of_options, &CAUSES.concat()].concat()
}

/// The cause that a text starts with. The rest of the text is in `cause`.
fn first_cause(text: &str) -> Option<(&'static str, Values)> {
    let fits = |own: &Values| {
        own.iter().all(|(name, value)| {
            matches!(name.as_str(), "cause" | "entry" | "list") || !value.contains(' ')
        })
    };
    all_causes().into_iter().find_map(|(code, phrase)| {
        let ends = ["", ", {cause}", "; {cause}", " and {cause}"];
        Some((
            code,
            ends.iter().filter_map(|end| scan(&format!("{phrase}{end}"), text)).find(fits)?,
        ))
    })
}

/// The text that [`encode_causes`] replaced.
fn decode_causes(name: &str, values: &Values) -> Option<String> {
    let mut text = String::new();
    for at in 0_usize.. {
        let Some(code) = values.get(&format!("{name}.{at}")) else { break };
        text += match (name, code.as_str()) {
            _ if at == 0 || text.ends_with(' ') => "",
            (_, "more") => " and ",
            ("missing", _) => ", ",
            _ => "; ",
        };
        let phrase = lookup(&all_causes(), code)?.replace("{cause}", "");
        text += &fill(&phrase.replace('{', &format!("{{{name}.{at}.")), values);
    }
    (!text.is_empty()).then_some(text)
}

fn decode(reason: &str) -> Option<ErrorDetail> {
    let mut values: Values = serde_json::from_str(reason).ok()?;
    let code = values.remove("code")?;
    let causes = PROSE.map(|(name, _)| Some((name.to_owned(), decode_causes(name, &values)?)));
    values.extend(causes.into_iter().flatten());
    let message = match FailureKind::from_code(&code) {
        Some(kind) => check_message(kind, &values),
        None => templates(&code, &values)
            .map_or_else(|| reason.into(), |(message, _)| fill(message, &values)),
    };
    Some(
        values.iter().fold(ErrorDetail::new(&code, &message), |error, (name, value)| {
            error.with(name, value)
        }),
    )
}

/// Reads the English of rules 1 to 3. Of the messages that fit, the longest is the most specific.
fn parse(reason: &str) -> Option<ErrorDetail> {
    GROUPS.iter().find_map(|(templates, frame, _)| {
        let fitting = templates.iter().filter(|(_, message)| *message != "{reason}");
        let fitting = fitting.filter_map(|(code, message)| {
            Some((code, message, scan(&frame.replace('*', message), reason)?))
        });
        let (code, message, values) = fitting.max_by_key(|(_, message, _)| message.len())?;
        let error = ErrorDetail::new(code, &fill(message, &values));
        Some(values.iter().fold(error, |error, (name, value)| error.with(name, value)))
    })
}

/// The text before the first placeholder, and each placeholder with the text after it.
fn parts(template: &str) -> (&str, Vec<(&str, &str)>) {
    let mut parts = template.split('{');
    (parts.next().unwrap_or_default(), parts.filter_map(|part| part.split_once('}')).collect())
}

fn fill(template: &str, values: &Values) -> String {
    let value = |name| values.get(name).map(String::as_str).or(lookup(&PROSE, name)).unwrap_or("?");
    let (start, parts) = parts(template);
    parts.into_iter().fold(start.into(), |text, (name, after)| match name.strip_suffix(":?") {
        Some(name) => text + &quote(value(name)) + after,
        None if name == "what" => text + lookup(TERMS, value(name)).unwrap_or(value(name)) + after,
        None => text + value(name) + after,
    })
}

/// The inverse of [`fill`].
fn scan(template: &str, text: &str) -> Option<Values> {
    let (start, parts) = parts(template);
    let mut rest = text.strip_prefix(start)?;
    let mut values = Values::new();
    for (at, &(name, after)) in parts.iter().enumerate() {
        let value;
        (value, rest) = if at + 1 == parts.len() {
            (rest.strip_suffix(after)?, "")
        } else {
            rest.split_once(after)?
        };
        let (name, value) = match name.strip_suffix(":?") {
            Some(name) => (name, value.trim_matches('"')),
            None if name == "what" => (name, term(value)?),
            None => (name, value),
        };
        values.insert(name.into(), value.into());
    }
    rest.is_empty().then_some(values)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn causes_are_stored_without_english_and_read_as_under_rules_3() {
        let name = || "lot".parse().unwrap();
        let missing = "admin of A, 2 people as admin of B (1 signed), admin of C and 3 more".into();
        let lacking =
            "1 of 2 are needed, and nobody of A is admin; B is no organisation of this network"
                .into();
        let repeated = DefinitionError::Repeated { list: "key", entry: "id".into() };
        for error in [
            ContractRefused::Policy {
                of: "contract 'lot' and policy 'organisations'".into(),
                missing,
            }
            .detail(),
            ChangeRefused::BadPolicy { name: name(), reason: PolicyError::Unmeetable(lacking) }
                .detail(),
            ChangeRefused::BadType { name: name(), reason: repeated }.detail(),
            ChangeRefused::BadCa { organisation: name(), reason: CaRefused::NotMarked }.detail(),
        ] {
            let stored = ExecutionResult::failed(&error, RulesVersion::FOURTH);
            assert!(
                matches!(&stored, ExecutionResult::Failed { reason } if !reason.contains(' ')),
                "{stored:?}"
            );
            assert_eq!(stored.readable(), ExecutionResult::failed(&error, RulesVersion::THIRD));
        }
    }

    /// Rust 1.100 escapes the second character, and not the other two.
    #[test]
    fn reasons_of_rules_3_quote_text_as_the_releases_do() {
        let text = || "\u{ff9e}\u{3164}\u{20c2}".to_owned();
        let repeated = DefinitionError::Repeated { list: "key", entry: text() };
        for error in [
            EditRefusal::Stranger { pointer: "/buyer".into(), name: text() }.detail(),
            ChangeRefused::Address(text()).detail(),
            ChangeRefused::BadType { name: "lot".parse().unwrap(), reason: repeated }.detail(),
            ChangeRefused::Schema(crate::schema::SchemaError::Draft(text())).detail(),
        ] {
            let stored = ExecutionResult::failed(&error, RulesVersion::THIRD);
            let ExecutionResult::Failed { reason } = stored else { panic!("{stored:?}") };
            assert!(reason.contains("\"\\u{ff9e}\u{3164}\\u{20c2}\""), "{reason}");
        }
    }

    /// These are hashed, and are found by their messages. A rewording must leave them as they are.
    #[test]
    fn causes_keep_their_codes_and_values() {
        let read = |(code, phrase): (&str, &str)| {
            let names = parts(phrase).1.into_iter().map(|(name, _)| name.trim_end_matches(":?"));
            let values: Values = names.map(|name| (name.into(), name.into())).collect();
            assert_eq!(first_cause(&fill(phrase, &values)), Some((code, values.clone())));
            values.keys().fold(code.to_owned(), |text, name| format!("{text}:{name}"))
        };
        let pinned = "policy-too-deep:limit bad-at-least:at_least:count empty-policy \
                      no-contents:entry bad-pointer:entry policy-too-large:count:limit \
                      too-many-named:count:limit unmeetable:cause bad-count:count:limit \
                      count-of-nodes:role unheld-role:role list-length:count:least:list:most \
                      entry-repeated:entry:list bad-name:entry:limit:list \
                      name-is-pointer:entry:list unknown-target:name fixed-state key-changed \
                      stays-private pointer-removed:entry unknown-party:entry not-added:entry \
                      moves-changed no-moves private-moves:name public-moves:name \
                      other-keeper:name keeper-not-listed:name unknown-keeper:name match-key \
                      nothing-posted unknown-state:entry unknown-book:name \
                      bad-move-value:entry:list bad-move-form no-asset:name record-asset:name \
                      open-amount book-decimals:limit book-changed no-issuer asset-type:name \
                      private-key no-certificate several-certificates unreadable not-self-signed \
                      not-a-ca may-not-issue joining-too-early:in_force request-altered \
                      request-form request-in-future request-expired:limit \
                      request-superseded:organisation lookalike-name:name:organisation \
                      unfit-host:organisation not-hosted:organisation hosted:organisation \
                      other-recovery-key:organisation approval-unreadable \
                      approval-by-other-ca:organisation approval-of-other-request approval-expired \
                      approval-own-author member:organisation:role \
                      members:count:organisation:role:signed majority:count:least:role:signed \
                      role:role more:count contract-or-policy:name:policy \
                      contract-and-policy:name:policy contract:name call network \
                      unknown-organisation:organisation no-member:organisation:role \
                      too-few-members:count:found:organisation:role \
                      majority-too-large:count:least:limit no-majority:count:found:role \
                      too-few-parts:cause:count:least";
        assert_eq!(
            CAUSES.concat().into_iter().map(read).collect::<Vec<_>>(),
            pinned.split(' ').collect::<Vec<_>>()
        );
    }

    /// Results hold these texts, or codes that are found by them. Even their order counts, because
    /// the first fit is taken.
    #[test]
    fn messages_of_released_rules_are_unchanged() {
        let mut today = Vec::new();
        for (templates, frame, _) in GROUPS {
            today.push(format!("[{frame}]"));
            today.extend(templates.iter().map(|(code, text)| format!("{code}: {text}")));
        }
        for (heading, texts) in
            [("causes", &all_causes()[..]), ("terms", TERMS), ("empty lists", &PROSE)]
        {
            today.push(format!("[{heading}]"));
            today.extend(texts.iter().map(|(code, text)| format!("{code}: {text}")));
        }

        // New rules may add messages between the released ones.
        let mut rest = today.iter();
        for pinned in include_str!("../tests/frozen/messages.txt").lines() {
            assert!(
                rest.any(|line| line == pinned),
                "old blocks would get other results; restore: {pinned}"
            );
        }
    }

    #[test]
    fn every_message_is_read_back_as_its_code_and_values() {
        for (templates, frame, _) in GROUPS {
            for (code, message) in templates.iter().filter(|(_, message)| *message != "{reason}") {
                let whole = frame.replace('*', message);
                let value = |name: &str| {
                    if name == "what" { "events".into() } else { name.len().to_string() }
                };
                let names =
                    parts(&whole).1.into_iter().map(|(name, _)| name.trim_end_matches(":?"));
                let mut values: Values = names.map(|name| (name.into(), value(name))).collect();
                values.insert("code".into(), (*code).into());
                let text = fill(&whole, &values);
                assert_eq!(readable(&serde_json::to_string(&values).unwrap()), text);
                assert_eq!(parse(&text).as_ref().map(flat), Some(values), "{text}");
            }
        }
    }
}
