//! Who must issue this node's next certificate: the CA of its organisation that the ledger has now.
//! The directory of a CA that was replaced may still lie where `minidlt init` made it.

use std::path::Path;

use minidlt_config::{authority::Authority, tls::TlsFiles};

/// The command that renews the certificate in these files, for messages.
pub fn renewal(files: &TlsFiles, authority: &Authority) -> String {
    let organisation = &files.identity.organisation;
    // The current one comes first.
    match authority.of(organisation).next() {
        Some((_, ca)) => {
            let what = format!("the CA that the ledger has for {organisation}");
            files.renewal_with(ca, files.authorities_beside(), &what)
        }
        None => files.renewal_by(Path::new("DIRECTORY")),
    }
}
