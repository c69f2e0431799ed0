//! Tells the other node in the TLS handshake which versions of the rules this program knows: as
//! protocols of ALPN (RFC 7301), `minidlt/6` and so on, the newest first.
//!
//! TLS succeeds even if the two have none in common, so that a refusal can name the other node.

use std::sync::LazyLock;

use minidlt_protocol::types::RulesVersion;
use openssl::{
    error::ErrorStack,
    ssl::{AlpnError, SslContextBuilder, SslRef, select_next_proto},
};

const PREFIX: &str = "minidlt/";

/// The protocols, each after its length.
static PROTOCOLS: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let versions = (RulesVersion::PREVIOUS.get()..=RulesVersion::LATEST.get()).rev();
    let protocol = |version| format!("{PREFIX}{version}").into_bytes();
    versions.map(protocol).flat_map(|name| [vec![name.len() as u8], name].concat()).collect()
});

/// Offers the versions to whom this node dials, and chooses the newest that both know when it is
/// dialled.
pub fn offer(context: &mut SslContextBuilder) -> Result<(), ErrorStack> {
    context.set_alpn_protos(&PROTOCOLS)?;
    context.set_alpn_select_callback(|_, offered| {
        select_next_proto(&PROTOCOLS, offered).ok_or(AlpnError::NOACK)
    });
    Ok(())
}

/// The newest version that both ends of this connection offer, if any.
pub fn known_to_both(ssl: &SslRef) -> Option<RulesVersion> {
    let chosen = std::str::from_utf8(ssl.selected_alpn_protocol()?).ok()?;
    let version = RulesVersion::new(chosen.strip_prefix(PREFIX)?.parse().ok()?);
    (RulesVersion::PREVIOUS..=RulesVersion::LATEST).contains(&version).then_some(version)
}
