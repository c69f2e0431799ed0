//! Tells the other node in the TLS handshake which versions of the rules this program knows: as
//! protocols of ALPN (RFC 7301), `minidlt/2` and so on, the newest first.
//!
//! The first release offers none and ignores what is offered. So it can be told nothing that it
//! would refuse, and a node that says nothing knows the first version only.

use std::sync::LazyLock;

use minidlt_protocol::types::RulesVersion;
use openssl::{
    error::ErrorStack,
    ssl::{AlpnError, SslContextBuilder, SslRef, select_next_proto},
};

const PREFIX: &str = "minidlt/";

/// The protocols, each after its length.
static PROTOCOLS: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let versions = (RulesVersion::FIRST.get() + 1..=RulesVersion::LATEST.get()).rev();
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

/// The newest version that both ends of this connection know.
pub fn known_to_both(ssl: &SslRef) -> RulesVersion {
    let chosen = ssl.selected_alpn_protocol().and_then(|chosen| std::str::from_utf8(chosen).ok());
    let version = chosen.and_then(|chosen| chosen.strip_prefix(PREFIX)?.parse().ok());
    version
        .map_or(RulesVersion::FIRST, |version| RulesVersion::new(version).min(RulesVersion::LATEST))
}
