//! `revoke-certificates` of `minidlt user` and `minidlt node`.

use std::path::{Path, PathBuf};

use minidlt_client::{ClientError, files::read, time::now};
use minidlt_config::authority::{Chain, delivery, issued, subject};
use minidlt_protocol::{
    governance::{Change, ChangeRefused, RevokeCertificates},
    registry::Serial,
    types::{Identity, Timestamp},
};

use super::member::Member;
use crate::{failure::Failure, flags::time::time, say};

const MAX_FILE_BYTES: usize = 1 << 20;

/// Revoke a member's TLS certificates permanently; by default, all issued so far
///
/// Every node closes their connections and streams at that block. The member stays enrolled, and
/// needs a new certificate from `minidlt renew`.
#[derive(Debug, clap::Args)]
pub struct Revoke {
    #[command(flatten)]
    member: Member,
    /// Keep this new certificate, and revoke all issued before it
    #[arg(long, value_name = "FILE")]
    older_than: Option<PathBuf>,
    /// Revoke those issued before this time, such as 2027-03-01T12:00:00Z
    #[arg(long, value_name = "TIME", value_parser = time, conflicts_with = "older_than")]
    issued_before: Option<Timestamp>,
    /// Revoke the certificate in this PEM file
    #[arg(long, value_name = "FILE")]
    certificate: Vec<PathBuf>,
    /// Revoke the certificates with these serial numbers
    #[arg(long, value_name = "HEX,…", value_delimiter = ',')]
    serial: Vec<Serial>,
}

impl Revoke {
    pub fn run(self) -> Result<(), Failure> {
        if self.issued_before > Some(now()) {
            return Err(Failure::usage(ChangeRefused::FutureRevocation));
        }
        let Member { author, identity: member } = self.member;
        let mut serials = self.serial;
        for path in &self.certificate {
            let what = "has no usable serial number; revoke it by its time of issue".into();
            serials.push(
                certificate(path, &member)?
                    .serial()
                    .ok_or(ClientError::Content { path: path.clone(), what })?,
            );
        }
        let kept = self.older_than.map(|path| certificate(&path, &member)).transpose()?;
        let issued_before = kept.map(|kept| issued(&kept.leaf)).or(self.issued_before);
        let revokes_all = issued_before.is_none() && serials.is_empty();
        let issued_before = issued_before.or(revokes_all.then(now));
        let serials = serials.into_iter().collect();
        let revoke = RevokeCertificates { member: member.clone(), issued_before, serials };
        author.make(async |_| Ok(Change::RevokeCertificates(revoke)))?;
        if revokes_all {
            say::note(format_args!(
                "{member} needs a new certificate to connect: see minidlt renew --help"
            ));
        }
        Ok(())
    }
}

fn certificate(path: &Path, member: &Identity) -> Result<Chain, ClientError> {
    let found = Chain::from_pem(&delivery::to_pem(&read(path, MAX_FILE_BYTES)?))
        .filter(|found| subject(&found.leaf).as_ref() == Ok(member));
    found.ok_or_else(|| ClientError::Content {
        path: path.into(),
        what: format!("holds no certificate of {member} in PEM"),
    })
}
