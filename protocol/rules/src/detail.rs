//! Errors as data, so that no program has to read a message.

use std::{collections::BTreeMap, fmt};

use minidlt_core::quotation::quote;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Most bytes of a value in the details of an error. Longer ones are cut.
const MAX_DETAIL_VALUE_BYTES: usize = 1_024;

/// One error: what is wrong, and where.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ErrorDetail {
    /// Such as `stale-record`, or the keyword of a schema that is violated. Show `message` for one
    /// that you do not know.
    pub code: String,
    /// The position of the edit or record in its transaction, from 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<usize>,
    /// The record's type and name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record: Option<String>,
    /// A JSON pointer into the record. For a reference, it omits positions in lists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// Their names depend on the code.
    pub values: BTreeMap<String, String>,
    /// For people. It may change between releases.
    pub message: String,
}

impl ErrorDetail {
    pub fn new(code: &str, message: &impl ToString) -> Self {
        Self { code: code.into(), message: message.to_string(), ..Self::default() }
    }

    /// Adds a value. `index` and `record` go to their own members. `pointer`, or a dotted `field`,
    /// also sets the pointer. A phrase in `what` becomes its code.
    pub fn with(mut self, name: &str, value: &impl ToString) -> Self {
        let mut value = value.to_string();
        value.truncate(value.floor_char_boundary(MAX_DETAIL_VALUE_BYTES));
        match name {
            "index" => return Self { index: value.parse().ok(), ..self },
            "record" => return Self { record: Some(value), ..self },
            "pointer" => self.field = Some(value.clone()),
            "field" => {
                self.field =
                    Some(value.split('.').fold(String::new(), |start, step| pointer(&start, step)))
            }
            "what" => value = term(&value).map_or(value, Into::into),
            _ => {}
        }
        self.values.insert(name.into(), value);
        self
    }
}

/// The codes of the fixed phrases that errors have in `what`.
pub(crate) const TERMS: &[(&str, &str)] = &[
    ("memory-access", "access outside of its memory"),
    ("table-access", "access outside of its table"),
    ("null-call", "call of an element that is no function"),
    ("call-type", "call of a function of another type"),
    ("overflow", "integer overflow"),
    ("division", "integer division by zero"),
    ("conversion", "conversion of what is no integer"),
    ("unreachable", "unreachable code, as a panic reaches"),
    ("other", "for another reason"),
    ("key", "a key"),
    ("value", "a value"),
    ("range", "a bound of a range"),
    ("record-type", "a record's type"),
    ("record-key", "a record's key"),
    ("record-owner", "a record's owner"),
    ("event-name", "an event's name"),
    ("event-data", "an event's data"),
    ("result", "a result"),
    ("reason", "a reason"),
    ("written-bytes", "bytes written"),
    ("written-keys", "keys written"),
    ("record-reads", "looks at records"),
    ("record-types", "record types"),
    ("type-versions", "earlier versions of record types"),
    ("user-roles", "roles of the network's own for one user"),
    ("user-gateways", "gateways of a user"),
    ("own-users", "users of this organisation"),
    ("own-nodes", "nodes of this organisation"),
    ("own-contracts", "contracts of this organisation"),
    ("module-bytes", "bytes of modules"),
    ("own-module-bytes", "bytes of modules of this organisation"),
    ("module-work", "units of work to compile all modules"),
    ("own-module-work", "units of work to compile the modules of this organisation"),
    ("events", "events"),
    ("organisations", "organisations"),
    ("nodes", "nodes"),
    ("users", "users"),
    ("policies", "policies"),
    ("books", "books"),
    ("orderers", "orderers"),
    ("contracts", "contracts"),
    ("policy", "policy"),
    ("invokers", "policy of invokers"),
    ("author", "its author may not sign any more"),
    ("no-record", "there is no such private record"),
    ("not-holder", "only organisations that the record names as holders can do this"),
    ("secret", "it is the secret of its holders' keys, which is never shared or purged"),
    ("already-held", "the organisation holds the record already"),
    ("other-root", "the record has another root"),
    ("other-holders", "the record has other holders"),
    ("failed-record", "that transaction failed, so it is no private record"),
];

pub(crate) fn term(phrase: &str) -> Option<&'static str> {
    TERMS.iter().find(|(_, known)| *known == phrase).map(|(code, _)| *code)
}

/// A JSON pointer with one more step.
pub fn pointer(start: &str, step: &str) -> String {
    format!("{start}/{}", step.replace('~', "~0").replace('/', "~1"))
}

/// A value in a message. `{:?}` quotes it alike with every compiler.
pub(crate) struct Argument<'a>(pub &'a dyn fmt::Display);

impl fmt::Display for Argument<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for Argument<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&quote(&self.0.to_string()))
    }
}

/// Gives each variant of an error its code, its message and its values: the named fields, and those
/// computed after the message. Results of blocks hold messages up to rules 3, and codes and values
/// from rules 4 on, so none may change. A last, transparent variant only wraps another such error.
macro_rules! coded {
    ($error:ty: $(
        $variant:ident $(($only:ident))? $({ $($field:ident),* })? $(if $guard:expr)?
            => $code:literal, $text:literal $(, $name:ident = $value:expr)*;
    )* $(@transparent $wrapper:ident;)?) => {
        impl $error {
            pub(crate) const TEMPLATES: &[(&str, &str)] = &[$(($code, $text)),*];

            /// This error as data.
            pub fn detail(&self) -> $crate::detail::ErrorDetail {
                match self {$(
                    Self::$variant $(($only))? $({ $($field,)* .. })? $(if $guard)? => {
                        $(let $name = &$value;)*
                        $(let $only = &$crate::detail::Argument($only);)?
                        $($(let $field = &$crate::detail::Argument($field);)*)?
                        $crate::detail::ErrorDetail::new($code, &format_args!($text))
                            $(.with(stringify!($only), $only))?
                            $($(.with(stringify!($field), $field))*)?
                            $(.with(stringify!($name), $name))*
                    }
                )* $(
                    Self::$wrapper(cause) => cause.detail(),
                )?}
            }
        }

        impl std::fmt::Display for $error {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&self.detail().message)
            }
        }
    };
}
pub(crate) use coded;
