//! `minidlt organisation admit`: approves a request to join, and certifies a hosted member's admin.

use std::{
    io::Write as _,
    path::{Path, PathBuf},
};

use minidlt_client::{ClientError, NodeClient, block_on, files::read_text, time::now};
use minidlt_config::{
    certificates::{Authority, LEAF_DAYS},
    typed,
};
use minidlt_protocol::{
    governance::{Change, Join, JoinRequest},
    limits::MAX_TRANSACTION_BYTES,
    types::{Identity, Name},
};
use openssl::pkey::{PKey, Public};

use crate::{
    certificate_request,
    change::author::Author,
    commands::operation::renew::{RenewError, read_ca},
    failure::Failure,
    output::write_file,
    say,
};

/// Approve a request that `minidlt join` has written
///
/// Compare its fingerprint with the organisation, for example by phone. If it names a host, an
/// admin of the host runs this.
#[derive(Debug, clap::Args)]
pub struct Admit {
    #[command(flatten)]
    author: Author,
    /// The request
    #[arg(value_name = "FILE")]
    request: PathBuf,
    /// Also issue the certificate of a hosted member's admin, with the ca.crt and ca.key in this
    /// directory
    ///
    /// It is written beside the request, once the member is admitted. If others must approve
    /// first, run the same command again afterwards.
    #[arg(long, value_name = "ORG_DIR")]
    issuer: Option<PathBuf>,
}

/// What it takes to certify an admin. It is read before anything is signed.
struct Certification {
    authority: Authority,
    key: PKey<Public>,
}

impl Admit {
    pub fn run(self) -> Result<(), Failure> {
        let Self { author, request: path, issuer } = self;
        let session = author.connect.session()?;
        let join = read(&path)?;
        let request = join.request.clone();
        if request.network != session.user.network {
            let what = "was made with another genesis file; send the organisation yours, for a new request";
            return Err(wrong(&path, what).into());
        }

        let own = &session.user.identity.organisation;
        let certification =
            issuer.map(|issuer| Certification::read(&issuer, &path, &request, own)).transpose()?;

        author.make_if_needed(async |node| {
            if certification.is_some() && is_admitted(&request, node).await? {
                return Ok(None);
            }
            check(&request, &path, node).await?;
            Ok(Some(Change::Join(join.into())))
        })?;

        let Some(certification) = certification else { return Ok(()) };
        // A certificate lets its holder read, so a request that fails must not get one.
        let is_member = block_on(async {
            let (node, _) = session.first_for_change().await?;
            is_admitted(&request, &node).await
        })?;
        if !is_member {
            let name = &request.organisation;
            say::note(format_args!("once {name} is admitted, run this again for its certificate"));
            return Ok(());
        }
        certification.issue(&request, &path)
    }
}

impl Certification {
    fn read(
        issuer: &Path,
        path: &Path,
        request: &JoinRequest,
        own: &Name,
    ) -> Result<Self, Failure> {
        let Some(host) = &request.host else {
            return Err(wrong(path, "names no host; leave out --issuer").into());
        };
        if host != own {
            let what = format!(
                "names the host {host}, and you act for {own}; pass it on to an admin of {host}, or \
                 ask for a new request"
            );
            return Err(wrong(path, what).into());
        }

        let key = certificate_request::read(&certificate_request::path_beside(path), request)?;
        let (authority, _) = read_ca(issuer, &request.organisation)?;
        Ok(Self { authority, key })
    }

    fn issue(&self, request: &JoinRequest, beside: &Path) -> Result<(), Failure> {
        let admin = &request.admin;
        let issued = self.authority.answer(admin.as_str(), &[], &self.key, LEAF_DAYS);
        let pem = issued.and_then(|chain| chain.to_pem()).map_err(RenewError::from)?;

        let path = beside.with_file_name(format!("{admin}@{}.crt", request.organisation));
        write_file(&path, &pem)?;
        Ok(writeln!(
            say::out(),
            "issued: {}; send it to {}, which runs: minidlt renew DIR/users/{admin} --issued FILE",
            typed(&path),
            request.organisation
        )?)
    }
}

fn wrong(path: &Path, what: impl ToString) -> ClientError {
    ClientError::Content { path: path.into(), what: what.to_string() }
}

fn read(path: &Path) -> Result<Join, ClientError> {
    let join: Join = serde_json::from_str(&read_text(path, MAX_TRANSACTION_BYTES)?)
        .map_err(|error| wrong(path, format!("is not a request of minidlt join: {error}")))?;
    join.check(now()).map_err(|refusal| wrong(path, refusal))?;
    Ok(join)
}

async fn check(request: &JoinRequest, path: &Path, node: &NodeClient) -> Result<(), ClientError> {
    let JoinRequest { organisation, host, moves, created, .. } = request;
    let all = node.organisations().await?;
    if let Some(host) = host
        && all.iter().all(|one| one.name != *host)
    {
        let what = format!("names the host {host}, which is not a member; ask for a new request");
        return Err(wrong(path, what));
    }

    let hosted = all.iter().find(|one| one.name == *organisation && one.host().is_some());
    let hosting = hosted.and_then(|one| one.hosting.as_ref());
    if !moves && hosting.is_some_and(|hosting| hosting.requested < *created) {
        let what = format!(
            "{organisation} is a member already; to move, it runs minidlt join with --recovery-key"
        );
        return Err(wrong(path, what));
    }
    Ok(())
}

/// Whether the ledger has the organisation at the request's host, and its admin with that key.
async fn is_admitted(request: &JoinRequest, node: &NodeClient) -> Result<bool, ClientError> {
    let organisations = node.organisations().await?;
    let is_hosted = organisations.iter().any(|one| {
        one.name == request.organisation
            && one.standing.is_active()
            && one.host() == request.host.as_ref()
    });

    let admin = Identity::new(request.admin.clone(), request.organisation.clone());
    let has_admin = node.users().await?.iter().any(|user| {
        user.identity() == admin
            && user.standing.is_active()
            && user.public_key == request.admin_key
    });
    Ok(is_hosted && has_admin)
}
