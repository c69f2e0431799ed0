//! The SMTP server through which a node tells its users that something waits.

use std::{
    net::IpAddr,
    path::{Path, PathBuf},
};

use openssl::x509::X509;
use url::Url;

use crate::{
    error::{Fault, Problem, wrong},
    files::{MAX_FILE_BYTES, read, read_secret},
    raw::RawMail,
};

const PASSWORD: &str = "sign_in.mail.password_file";
const CA: &str = "sign_in.mail.ca";

/// Not `Debug`, because it has a password.
#[derive(Clone)]
pub struct Mail {
    pub host: String,
    pub port: u16,
    pub security: MailSecurity,
    /// In DER.
    pub authorities: Vec<Vec<u8>>,
    pub login: Option<MailLogin>,
    pub from: String,
    /// The origin of the console.
    pub url: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MailSecurity {
    Tls,
    /// A server that does not offer it gets nothing.
    StartTls,
    /// Not encrypted.
    Loopback,
}

#[derive(Clone)]
pub struct MailLogin {
    pub user: String,
    pub password: String,
}

impl RawMail {
    /// `path` resolves the path under a key.
    pub(crate) fn check(
        self,
        url: &str,
        path: impl Fn(&str, &str) -> PathBuf,
    ) -> Result<Mail, Fault> {
        let Self { server, from, user, password_file, ca } = self;
        // The text is not repeated: it may have a password.
        let no_server = || {
            wrong("sign_in.mail.server", "write smtps://HOST or smtp://HOST:PORT, without a login")
        };
        let server = Url::parse(&server)
            .ok()
            .filter(|url| !url.authority().contains('@'))
            .ok_or_else(no_server)?;
        let host = server.host_str().ok_or_else(no_server)?.trim_matches(['[', ']']);
        let is_loopback = host == "localhost"
            || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
        let security = match server.scheme() {
            "smtps" => MailSecurity::Tls,
            "smtp" if is_loopback && user.is_none() => MailSecurity::Loopback,
            "smtp" => MailSecurity::StartTls,
            _ => return Err(no_server()),
        };
        if !from.contains('@') {
            return Err(wrong("sign_in.mail.from", "write an address, such as ledger@example.com"));
        }
        let login = match (user, password_file) {
            (Some(user), Some(file)) => {
                let password =
                    read_secret(&path(PASSWORD, &file)).map_err(|problem| (PASSWORD, problem))?;
                Some(MailLogin { user, password })
            }
            (Some(_), None) => return Err((PASSWORD, Problem::Missing)),
            (None, Some(_)) => return Err(("sign_in.mail.user", Problem::Missing)),
            (None, None) => None,
        };
        let authorities = ca
            .map(|file| certificates(&path(CA, &file)))
            .transpose()
            .map_err(|problem| (CA, problem))?;
        Ok(Mail {
            host: host.into(),
            port: server.port().unwrap_or(if security == MailSecurity::Tls { 465 } else { 587 }),
            security,
            authorities: authorities.unwrap_or_default(),
            login,
            from,
            url: url.into(),
        })
    }
}

fn certificates(path: &Path) -> Result<Vec<Vec<u8>>, Problem> {
    let all = X509::stack_from_pem(&read(path, MAX_FILE_BYTES)?).unwrap_or_default();
    let all: Vec<_> = all.iter().filter_map(|certificate| certificate.to_der().ok()).collect();
    if all.is_empty() { Err(Problem::NotACertificate { path: path.into() }) } else { Ok(all) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_goes_without_encryption() {
        let server = |server: &str| {
            let raw: RawMail =
                yaml_serde::from_str(&format!("{{server: '{server}', from: a@b}}")).unwrap();
            raw.check("https://c", |_, path| path.into())
                .ok()
                .map(|mail| (mail.security, mail.port))
        };
        assert_eq!(server("smtps://mail.example"), Some((MailSecurity::Tls, 465)));
        assert_eq!(server("smtp://mail.example"), Some((MailSecurity::StartTls, 587)));
        assert_eq!(server("smtp://[::1]:25"), Some((MailSecurity::Loopback, 25)));
        assert_eq!(server("smtp://anna:secret@mail.example"), None);
        assert_eq!(server("mail.example:25"), None);
    }
}
