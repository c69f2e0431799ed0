//! The operator's file, which is the only source of addresses.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
    time::Duration,
};

use awc::http::Uri;
use minidlt_client_base::{ClientError, files::read_text, time::parse_duration};
use minidlt_config::is_protected;
use minidlt_protocol::types::{Height, Name};
use serde::{Deserialize, Deserializer, de::Error as _};
use url::Url;

use super::{secrets, subscription::Subscription};

/// Limit: most bytes of the file.
const MAX_FILE_BYTES: usize = 1 << 20;
/// Limit: most receivers of a sender. Each takes one of its user's streams at a node.
const MAX_RECEIVERS: usize = 16;
/// Limit: most events of a request.
const MAX_BATCH: usize = 1_000;
/// Limit: the longest time for a receiver's answer.
const MAX_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    receivers: yaml_serde::Mapping,
}

/// Not `Debug`: an address may hold a token.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    #[serde(deserialize_with = "address")]
    pub url: Uri,
    pub secrets: PathBuf,
    #[serde(default, deserialize_with = "headers_file")]
    pub headers: Option<PathBuf>,
    /// Trusted in place of the system's CAs.
    pub ca: Option<PathBuf>,
    pub events: Vec<Subscription>,
    /// Events of earlier blocks are not sent.
    #[serde(default)]
    pub from: Height,
    /// The ids of events that are not sent.
    #[serde(default)]
    pub skip: BTreeSet<String>,
    /// With it, each body is a list of at most so many events.
    pub batch: Option<usize>,
    #[serde(default)]
    pub receipt: bool,
    #[serde(default = "usual_timeout", deserialize_with = "duration")]
    pub timeout: Duration,
    /// How long events wait for a private record that the organisation's nodes lack.
    #[serde(default = "usual_private_wait", deserialize_with = "duration")]
    pub private_wait: Duration,
}

fn usual_private_wait() -> Duration {
    Duration::from_secs(3_600)
}

fn usual_timeout() -> Duration {
    Duration::from_secs(15)
}

fn duration<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Duration, D::Error> {
    parse_duration(&String::deserialize(deserializer)?).map_err(D::Error::custom)
}

fn address<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Uri, D::Error> {
    let url = Url::parse(&String::deserialize(deserializer)?).ok();
    let url = url.filter(|url| is_protected(url) && !url.authority().contains('@'));
    let wrong = || {
        D::Error::custom(
            "url: write one such as https://HOST/PATH, without user and password; use 'headers' \
             for those. Plain http is only for localhost",
        )
    };
    url.and_then(|url| url.as_str().parse().ok()).ok_or_else(wrong)
}

/// Refuses a header in place of the path, before an error about the file repeats it.
fn headers_file<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<PathBuf>, D::Error> {
    match String::deserialize(deserializer) {
        Ok(path) if !path.contains([':', ' ']) => Ok(Some(path.into())),
        _ => Err(D::Error::custom(
            "headers: put them into a file, and give its path, without spaces or colons",
        )),
    }
}

pub fn load(path: &Path) -> Result<BTreeMap<Name, Settings>, ClientError> {
    let directory = path.parent().unwrap_or(Path::new(""));
    parse(&read_text(path, MAX_FILE_BYTES)?, directory)
        .map_err(|what| ClientError::Content { path: path.into(), what })
}

fn parse(text: &str, directory: &Path) -> Result<BTreeMap<Name, Settings>, String> {
    // Before any error can repeat it.
    if text.contains(secrets::PREFIX) {
        return Err(
            "it holds a secret; put that into a file of its own, and give the path as 'secrets'"
                .into(),
        );
    }
    // A mapping refuses a name that stands twice, where a map would drop a receiver.
    let File { receivers } =
        minidlt_config::yaml::from_str(text).map_err(|error| error.to_string())?;
    if !(1..=MAX_RECEIVERS).contains(&receivers.len()) {
        return Err(format!("receivers: expected 1 to {MAX_RECEIVERS}"));
    }
    let receiver = |(name, settings)| {
        let name: Name =
            yaml_serde::from_value(name).map_err(|error| format!("receivers: {error}"))?;
        let settings = yaml_serde::from_value(settings).map_err(|error| error.to_string());
        let settings = settings.and_then(|settings: Settings| settings.checked(directory));
        Ok((name.clone(), settings.map_err(|what| format!("receiver {name}: {what}"))?))
    };
    receivers.into_iter().map(receiver).collect()
}

impl Settings {
    fn checked(self, directory: &Path) -> Result<Self, String> {
        if self.events.is_empty() {
            return Err("events: name at least one, such as {event: record}".into());
        }
        if self.batch.is_some_and(|batch| !(1..=MAX_BATCH).contains(&batch)) {
            return Err(format!("batch: from 1 to {MAX_BATCH}"));
        }
        if self.timeout.is_zero() || self.timeout > MAX_TIMEOUT {
            return Err(format!("timeout: from 1ms to {}s", MAX_TIMEOUT.as_secs()));
        }
        let [headers, ca] = [self.headers, self.ca].map(|path| Some(directory.join(path?)));
        Ok(Self { secrets: directory.join(self.secrets), headers, ca, ..self })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhook_settings_say_what_is_wrong_and_repeat_no_secret() {
        let good =
            "receivers:\n  erp: {url: 'https://h/hidden', secrets: s, events: [{event: record}]}\n";
        assert_eq!(
            parse(good, Path::new("/etc")).unwrap().into_values().next().unwrap().secrets,
            Path::new("/etc/s")
        );
        for (part, other, said) in [
            ("https://h/", "ftp://h/", "receiver erp: url: write"),
            ("https://h/", "http://h/", "http is only for localhost"),
            ("https://h/", "https://u:hidden@h/", "without user and password"),
            ("secrets: s", "secrets: whsec_hidden", "it holds a secret"),
            ("secrets: s", "secrets: s, headers: {X-Key: hidden}", "headers: put them into a file"),
            ("secrets: s", "secrets: s, headers: 'X-Key: hidden'", "headers: put them into a file"),
            ("secrets: s", "secret: s", "unknown field `secret`"),
            ("secrets: s", "secrets: s, batch: 0", "batch: from 1 to 1000"),
            ("secrets: s", "secrets: s, timeout: 1h", "timeout: from 1ms to 300s"),
            ("[{event: record}]", "[]", "name at least one"),
            ("event: record", "event: rec", "one of record.created, "),
            ("event: record", "event: record, where: [kg]", "where: kg: write FIELD:OP:VALUE"),
            (
                "event: record",
                "event: private, where: [kg:eq:1]",
                "where cannot be used with private",
            ),
            (
                "event: record",
                "event: record.created, changed: kg",
                "changed cannot be used with record.created",
            ),
            ("event: record", "event: record, contract: c", "contract cannot be used with record"),
            (
                "event: record",
                "event: contract, private: true",
                "private cannot be used with contract",
            ),
            ("event: record", "event: record, book: b", "book cannot be used with record"),
            ("event: record", "event: balance, account: Bank/", "account: write ORGANISATION"),
            ("  erp:", "  erp: {}\n  erp:", "duplicate"),
        ] {
            let error = parse(&good.replace(part, other), Path::new("")).err().expect(other);
            assert!(error.contains(said) && !error.contains("hidden"), "{other}: {error}");
        }
    }
}
