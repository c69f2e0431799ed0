//! `minidlt organisation request-admin` and `replace-admin`: replace a lost last admin.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_client::{
    ClientError, block_on,
    files::{read, read_text},
    time::now,
};
use minidlt_config::{
    authority::{Chain, delivery},
    certificates::request_named,
    typed,
};
use minidlt_protocol::{
    governance::{AdminRequest, ApprovalRefusal, Change, ReplaceAdmin},
    limits::MAX_TRANSACTION_BYTES,
    types::Identity,
};
use serde_json::json;

use crate::{
    change::author::Author,
    commands::operation::renew::{RenewError, read_ca},
    failure::Failure,
    flags::{connect::ConnectNode, keys::public_key},
    output::write_file,
    say,
};

const APPROVAL_DAYS: u16 = 30;

/// Ask for a new admin, with your CA's approval, after your last admin's key was lost or stolen
///
/// Any user can run this, without a signing key. Another member then submits the request with
/// replace-admin.
#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("approval").required(true).args(["issuer", "csr", "issued"])))]
pub struct RequestAdmin {
    #[command(flatten)]
    connect: ConnectNode,
    /// The admin: an existing user, or a new one
    #[arg(value_name = "NAME@ORGANISATION")]
    admin: Identity,
    /// Its new public key, as hexadecimal, a key file or a pkcs11: URI
    #[arg(long, value_name = "FILE|HEX")]
    key: String,
    /// Approve with the ca.crt and ca.key in this directory
    #[arg(long, value_name = "ORG_DIR")]
    issuer: Option<PathBuf>,
    /// Write a certificate signing request for an external CA; then run this again with --issued
    #[arg(long, value_name = "FILE")]
    csr: Option<PathBuf>,
    /// The certificate that the CA has issued for it
    #[arg(long, value_name = "FILE")]
    issued: Option<PathBuf>,
    /// Write the request to this file
    #[arg(long, value_name = "FILE", default_value = "admin-request.json")]
    out: PathBuf,
}

/// Approve another organisation's request for a new admin
///
/// Its other admins are suspended. Confirm the request with the organisation first, for example by
/// phone.
#[derive(Debug, clap::Args)]
pub struct SubmitRequest {
    #[command(flatten)]
    author: Author,
    /// The file from request-admin
    #[arg(value_name = "FILE")]
    request: PathBuf,
}

impl RequestAdmin {
    pub fn run(self) -> Result<(), Failure> {
        let session = self.connect.session()?;
        let own = &self.admin.organisation;
        let network = session.user.network;
        let public_key = public_key(&self.key)?;
        let (all, rules) = block_on(async {
            let node = session.into_node().await?;
            Ok::<_, ClientError>((node.organisations().await?, node.status().await?.rules.version))
        })?;
        let no_ca = || {
            ClientError::Usage(format!(
                "{own} is not a member with a CA; a hosted one uses minidlt join --recovery-key"
            ))
        };
        let organisation = all
            .into_iter()
            .find(|one| one.name == *own && one.host().is_none())
            .ok_or_else(no_ca)?;
        let request = AdminRequest {
            network,
            revision: organisation.revision,
            admin: self.admin.clone(),
            public_key,
        };
        let name = request.common_name();
        let csr = request_named(&name, own).map_err(RenewError::from)?;
        if let Some(path) = &self.csr {
            write_file(path, csr.to_pem().map_err(RenewError::from)?)?;
            say::note(format_args!(
                "have the CA of {own} sign {}; then run this again with --issued FILE",
                path.display()
            ));
            return Ok(());
        }
        let certificate = match (&self.issuer, &self.issued) {
            (Some(directory), _) => approve(&request, directory)?,
            (_, Some(path)) => {
                let chain = Chain::from_pem(&delivery::to_pem(&read(path, MAX_TRANSACTION_BYTES)?));
                chain.as_ref().map(leaf_pem).unwrap_or_default()
            }
            (None, None) => String::new(),
        };
        let replace = ReplaceAdmin { request, certificate };
        replace.check(&organisation.ca, now()).map_err(Failure::usage)?;
        if let Err(ApprovalRefusal::OtherCa(_)) = replace.check_by(&organisation.ca, now(), rules) {
            let what = format!(
                "the CA of {own} signs in a way that needs version 5 of the rules; upgrade the \
                 network first"
            );
            return Err(ClientError::Usage(what).into());
        }
        write_file(&self.out, format!("{:#}\n", json!(replace)))?;
        writeln!(
            say::out(),
            "{}: tell the other members the key {public_key}",
            self.out.display()
        )?;
        say::note(format_args!(
            "one of their admins runs: minidlt organisation replace-admin {} --out FILE",
            typed(&self.out)
        ));
        say::note(if rules.revokes_replaced_admins() {
            "that revokes your admins' certificates; afterwards, get a new one with minidlt renew"
        } else {
            "afterwards, revoke your admins' certificates with minidlt user revoke-certificates, \
             and renew yours"
        });
        Ok(())
    }
}

/// Returns the approval by the CA in this directory, in PEM.
pub fn approve(request: &AdminRequest, issuer: &Path) -> Result<String, Failure> {
    let organisation = &request.admin.organisation;
    let name = request.common_name();
    let (ca, _) = read_ca(issuer, organisation)?;
    let key = request_named(&name, organisation).and_then(|csr| csr.public_key());
    let approval = key.and_then(|key| ca.answer(&name, &[], &key, APPROVAL_DAYS));
    Ok(leaf_pem(&approval.map_err(RenewError::from)?))
}

fn leaf_pem(chain: &Chain) -> String {
    String::from_utf8_lossy(&chain.leaf.to_pem().unwrap_or_default()).into()
}

impl SubmitRequest {
    pub fn run(self) -> Result<(), Failure> {
        let read = serde_json::from_str(&read_text(&self.request, MAX_TRANSACTION_BYTES)?);
        let wrong = |error| ClientError::Content {
            path: self.request,
            what: format!("is not a file from request-admin: {error}"),
        };
        let replace = read.map_err(wrong)?;
        self.author.make(async |_| Ok(Change::ReplaceAdmin(replace)))
    }
}
