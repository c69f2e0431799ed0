//! The layers of a node's configuration, the lowest first: defaults, file, environment, flags. Each
//! value remembers its layer, so that errors can name its source.

use std::path::{Path, PathBuf};

use figment::{
    Figment, Metadata, Profile, Provider,
    error::Kind,
    providers::Serialized,
    value::{Dict, Map, Value},
};
use serde::Serialize;

use crate::{
    error::{ConfigError, Origin, Problem, one_line},
    files::{MAX_FILE_BYTES, parse_yaml, read_text},
    raw::{Defaults, NodeFile},
    secrets::PASSPHRASE_VARIABLE,
};

/// Each key of the node file has a variable: `MINIDLT_` and the key in capitals, with `__` for a
/// dot, such as `MINIDLT_TLS__KEY`. Lists are written with commas. Paths in variables and flags are
/// relative to the working directory. An unknown variable with this prefix is refused, except
/// `MINIDLT_AS`, which selects the user of commands, `MINIDLT_PASSPHRASE_FILE`, and those that
/// Kubernetes sets for a Service named `minidlt`.
pub const ENVIRONMENT_PREFIX: &str = "MINIDLT_";
/// Selects the user of commands. Nodes ignore it.
pub const USER_VARIABLE: &str = "MINIDLT_AS";

const DEFAULTS: &str = "defaults";
const FILE: &str = "file";
const ENVIRONMENT: &str = "environment";
const FLAGS: &str = "flags";

/// The settings that have a flag, such as `--data-dir` for `data_dir`. `None` keeps the value of
/// the lower layers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Flags {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub genesis: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub introduction: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data_dir: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peers_listen: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub api_listen: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub health_listen: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub log_level: Option<String>,
}

impl Flags {
    /// The flag that overrides a setting.
    pub fn name(key: &str) -> String {
        if key == "introduction" {
            "--membership-proof".into()
        } else {
            format!("--{}", key.replace(['_', '.'], "-"))
        }
    }
}

/// The values of one layer, with its name.
struct Layer {
    name: &'static str,
    values: Dict,
}

impl Provider for Layer {
    fn metadata(&self) -> Metadata {
        Metadata::named(self.name)
    }

    fn data(&self) -> Result<Map<Profile, Dict>, figment::Error> {
        Ok(Map::from([(Profile::Default, self.values.clone())]))
    }
}

/// All layers merged. Knows the source of each value.
pub(crate) struct Layers {
    figment: Figment,
    file: PathBuf,
}

impl Layers {
    pub fn read(
        file: &Path,
        environment: impl Iterator<Item = (String, String)>,
        flags: &Flags,
    ) -> Result<Self, ConfigError> {
        let text = read_text(file, MAX_FILE_BYTES)?;
        let figment =
            Figment::from(Layer { name: DEFAULTS, values: dictionary(&Defaults::default()) })
                .merge(Layer { name: FILE, values: file_values(file, &text)? })
                .merge(Layer { name: ENVIRONMENT, values: Dict::new() });
        let figment = environment_values(environment)
            .into_iter()
            .fold(figment, |figment, values| figment.merge(Layer { name: ENVIRONMENT, values }))
            .merge(Layer { name: FLAGS, values: dictionary(flags) });
        Ok(Self { figment, file: file.to_owned() })
    }

    /// All settings, converted to their types.
    pub fn extract(&self) -> Result<NodeFile, ConfigError> {
        self.figment.extract().map_err(|error| self.explain(error))
    }

    /// The source of a setting. `key` is dotted, such as `tls.key`.
    pub fn origin(&self, key: &str) -> Origin {
        self.named(self.figment.find_metadata(key), key)
    }

    fn named(&self, metadata: Option<&Metadata>, key: &str) -> Origin {
        match metadata.map(|metadata| metadata.name.as_ref()) {
            Some(DEFAULTS) => Origin::Default,
            Some(ENVIRONMENT) => Origin::Environment(variable(key)),
            Some(FLAGS) => Origin::Flag(Flags::name(key)),
            _ => Origin::File(self.file.clone()),
        }
    }

    fn explain(&self, error: figment::Error) -> ConfigError {
        let path = error.path.join(".");
        let within =
            |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
        match error.kind.clone() {
            // The path ends in the unknown key. The source comes from the error itself. A search by
            // key could find another setting, if the unknown key contains a dot.
            Kind::UnknownField(name, expected) => {
                let source = error.origins().first().map(|origin| &*origin.metadata);
                let origin = self.named(source, &path);
                if name.split_once('.').is_some_and(|(first, _)| expected.contains(&first)) {
                    return ConfigError::dotted(&name, origin);
                }
                let key = if path.is_empty() { name } else { path };
                ConfigError::key(key, origin, Problem::UnknownKey { expected: expected.join(", ") })
            }
            Kind::MissingField(name) => {
                ConfigError::key(within(&name), Origin::File(self.file.clone()), Problem::Missing)
            }
            Kind::InvalidType(found, expected) | Kind::InvalidValue(found, expected) => {
                let origin = self.origin(&path);
                let expected = if expected.starts_with("struct") {
                    "keys below it".to_owned()
                } else {
                    expected
                };
                ConfigError::key(
                    path,
                    origin,
                    Problem::WrongType { found: found.to_string(), expected },
                )
            }
            other => {
                let origin = self.origin(&path);
                ConfigError::key(path, origin, Problem::Wrong(one_line(&other.to_string())))
            }
        }
    }
}

/// The environment variable for a key.
fn variable(key: &str) -> String {
    format!("{ENVIRONMENT_PREFIX}{}", key.replace('.', "__").to_uppercase())
}

fn file_values(file: &Path, text: &str) -> Result<Dict, ConfigError> {
    let values: yaml_serde::Mapping = parse_yaml(file, text)?;
    let values = Value::serialize(&values)
        .map_err(|error| ConfigError::file(file, Problem::Syntax(one_line(&error.to_string()))))?;
    Ok(values.into_dict().unwrap_or_default())
}

/// One dictionary for each variable. Each `__` in its name opens a nested level.
fn environment_values(variables: impl Iterator<Item = (String, String)>) -> Vec<Dict> {
    let variables =
        variables.filter(|(name, _)| name != USER_VARIABLE && name != PASSPHRASE_VARIABLE);
    let named = variables
        .filter_map(|(name, text)| Some((name.strip_prefix(ENVIRONMENT_PREFIX)?.to_owned(), text)));
    let named = named.filter(|(name, text)| !is_service_link(name, text));
    let nested = named.map(|(name, text)| {
        let key = name.to_lowercase().replace("__", ".");
        // Only limits are numbers. Other values stay text, because an organisation may be named
        // `007`.
        let number = key.starts_with("limits.").then(|| text.parse::<u64>().ok()).flatten();
        figment::util::nest(&key, number.map_or_else(|| Value::from(text), Value::from))
    });
    nested.filter_map(Value::into_dict).collect()
}

/// Whether Kubernetes has set this variable for a Service named `minidlt` or `minidlt-…`. It does
/// so in every pod beside the Service, and operators cannot remove these variables. Any other
/// variable that ends in `_PORT` is a misspelt setting, and thus an error.
fn is_service_link(name: &str, value: &str) -> bool {
    let words: Vec<&str> = name.split('_').collect();
    (0..words.len()).any(|at| match &words[at..] {
        ["SERVICE", "HOST"] | ["SERVICE", "PORT", ..] => true,
        ["PORT"] => value.contains("://"),
        ["PORT", number, "TCP" | "UDP" | "SCTP", ..] => number.parse::<u16>().is_ok(),
        _ => false,
    })
}

fn dictionary(layer: &impl Serialize) -> Dict {
    Serialized::defaults(layer)
        .data()
        .ok()
        .and_then(|mut profiles| profiles.remove(&Profile::Default))
        .unwrap_or_default()
}
