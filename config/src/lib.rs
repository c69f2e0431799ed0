//! Reads and validates the settings of nodes and users.
//!
//! A node's settings come from several layers: defaults, the node file, the environment, and flags.
//! [`raw`] has them as they are written. [`Settings`] exist only if every value, path, key and
//! certificate is valid. Otherwise, there is an error of one line: the key, where its value came
//! from, what is wrong, and what to do. The comments on the keys become
//! `node/docs/reference/settings.md`.

#![deny(unsafe_code)]

mod administrators;
pub mod authority;
pub mod certificates;
pub mod computed;
mod controls;
mod endorse;
mod error;
mod files;
#[cfg(test)]
mod fixture;
mod founder;
mod genesis;
mod indexes;
mod keys;
mod layers;
mod limits;
mod lock;
mod mail;
pub mod network;
mod origins;
pub mod pkcs8;
mod pointers;
mod private;
mod pruning;
pub mod raw;
mod recipient;
pub mod secrets;
mod settings;
mod sign_in;
pub mod tls;
pub mod token;
mod token_error;
mod type_file;
mod typed;
pub mod user;
mod wrapping;

pub use administrators::Administrators;
pub use endorse::Endorse;
pub use error::{ConfigError, Origin, Problem};
pub use files::{read_file, read_private, sync_parent};
pub use founder::Founder;
pub use genesis::{load_genesis, load_unsigned_genesis};
pub use keys::{
    KeyFiles, NewKey, generate_key, generate_key_of, public_key_alone, public_key_in, read_key,
    uri_in,
};
pub use layers::{ENVIRONMENT_PREFIX, Flags, USER_VARIABLE};
pub use limits::{Limits, MAX_ATTACHMENT_BYTES, PrivateLimits};
pub use lock::Lock;
pub use mail::{Mail, MailLogin, MailSecurity};
pub use minidlt_parse::yaml;
pub use origins::is_protected;
pub use private::{PrivateReading, Readers};
pub use raw::{MAX_FIELD_BYTES, MAX_INDEXES};
pub use recipient::{Recipient, RecipientKey};
pub use settings::{LogFormat, NODE_FILE, Settings, authority_of, load, tls_files};
pub use sign_in::{Provider, SignIn, SiteCertificate};
pub use type_file::{SchemaFile, TypeFile, load_book, parse_book};
pub use typed::typed;
pub use wrapping::WrappingKeys;
