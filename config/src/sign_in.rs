//! Where people sign in without a certificate, and with which provider.

use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf};

use minidlt_protocol::types::Name;
use openssl::{
    pkey::{PKey, Private},
    x509::X509,
};
use url::{Host, Url};

use crate::{
    error::{Fault, Problem, wrong},
    files::{MAX_FILE_BYTES, read, read_private, read_secret},
    mail::Mail,
    origins::{as_browsers_write_it, is_protected},
    raw::{RawProvider, RawSignIn},
    tls::private_keys,
};

/// Not `Debug`, because it has the provider's secret.
#[derive(Clone)]
pub struct SignIn {
    pub address: SocketAddr,
    /// The public URL, as browsers write it in the header `Origin`.
    pub url: String,
    /// Without one, the address is on loopback.
    pub certificate: Option<SiteCertificate>,
    pub provider: Option<Provider>,
    pub mail: Option<Mail>,
}

#[derive(Clone)]
pub struct Provider {
    pub issuer: String,
    pub client: String,
    pub secret: Option<String>,
    pub audience: String,
    pub access_token_issuer: Option<String>,
    /// The users of subjects who need no invitation.
    pub users: BTreeMap<String, Name>,
}

/// The files of an ordinary server certificate.
#[derive(Debug, Clone)]
pub struct SiteCertificate {
    certificate: PathBuf,
    key: PathBuf,
}

const CERTIFICATE: &str = "sign_in.certificate";
const KEY: &str = "sign_in.key";
const URL: &str = "sign_in.url";

impl SiteCertificate {
    /// The certificate with those that follow it in its file, and its key.
    pub fn read(&self) -> Result<(Vec<X509>, PKey<Private>), Fault> {
        let pem =
            read(&self.certificate, MAX_FILE_BYTES).map_err(|problem| (CERTIFICATE, problem))?;
        let chain = X509::stack_from_pem(&pem).unwrap_or_default();
        let public = chain.first().and_then(|own| own.public_key().ok());
        let public = public.ok_or_else(|| {
            (CERTIFICATE, Problem::NotACertificate { path: self.certificate.clone() })
        })?;
        let keys = read_private(&self.key)
            .and_then(|pem| private_keys(&pem, &self.key))
            .map_err(|problem| (KEY, problem))?;
        let keys: Vec<_> = keys.into_iter().map(|found| found.key).collect();
        let key = keys.into_iter().find(|key| key.public_eq(&public));
        let why = "its file has no unencrypted key of the first certificate in sign_in.certificate";
        Ok((chain, key.ok_or_else(|| wrong(KEY, why))?))
    }
}

impl RawSignIn {
    /// `address` is already checked. `path` resolves the path under a key.
    pub(crate) fn check(
        self,
        address: SocketAddr,
        path: impl Fn(&str, &str) -> PathBuf,
    ) -> Result<SignIn, Fault> {
        let certificate = match (self.certificate, self.key) {
            (Some(certificate), Some(key)) => Some(SiteCertificate {
                certificate: path(CERTIFICATE, &certificate),
                key: path(KEY, &key),
            }),
            (Some(_), None) => return Err((KEY, Problem::Missing)),
            (None, None) if address.ip().is_loopback() => None,
            (None, None) => return Err(("sign_in.address", Problem::PlainHttp(address))),
            (None, Some(_)) => return Err((CERTIFICATE, Problem::Missing)),
        };
        certificate.as_ref().map(SiteCertificate::read).transpose()?;
        let usual = certificate.is_none().then(|| format!("http://localhost:{}", address.port()));
        let given = self.url.or(usual).ok_or((URL, Problem::Missing))?;
        let url = as_browsers_write_it(&given).ok_or((URL, Problem::WebOrigin(given)))?;
        if !Url::parse(&url).is_ok_and(|url| matches!(url.host(), Some(Host::Domain(_)))) {
            return Err(wrong(URL, "passkeys require a host name, such as localhost"));
        }
        if certificate.is_some() && !url.starts_with("https:") {
            return Err(wrong(URL, "with a certificate, it must begin with https"));
        }
        let provider = self.provider.map(|provider| provider.check(&path)).transpose()?;
        let mail = self.mail.map(|mail| mail.check(&url, &path)).transpose()?;
        Ok(SignIn { address, url, certificate, provider, mail })
    }
}

impl RawProvider {
    fn check(self, path: impl Fn(&str, &str) -> PathBuf) -> Result<Provider, Fault> {
        const SECRET: &str = "sign_in.provider.secret_file";
        let Self { issuer, client, secret_file, audience, access_token_issuer, users } = self;
        if !Url::parse(&issuer).is_ok_and(|url| is_protected(&url)) {
            return Err(wrong(
                "sign_in.provider.issuer",
                "it is not an https URL; http is only for localhost",
            ));
        }
        let secret = secret_file.map(|file| read_secret(&path(SECRET, &file))).transpose();
        let user =
            |(subject, name): (String, String)| Ok((subject, name.parse().map_err(Problem::Name)?));
        let users = users.unwrap_or_default().into_iter().map(user).collect::<Result<_, Problem>>();
        Ok(Provider {
            issuer,
            secret: secret.map_err(|problem| (SECRET, problem))?,
            audience: audience.unwrap_or_else(|| client.clone()),
            access_token_issuer,
            client,
            users: users.map_err(|problem| ("sign_in.provider.users", problem))?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(yaml: &str) -> Result<SignIn, Fault> {
        let raw: RawSignIn = yaml_serde::from_str(yaml).unwrap();
        raw.clone().check(raw.address.parse().unwrap(), |_, text| text.into())
    }

    #[test]
    fn plain_http_stays_on_this_machine() {
        assert_eq!(check("address: 127.0.0.1:3404").ok().unwrap().url, "http://localhost:3404");
        let behind_a_proxy = check("{address: 127.0.0.1:3404, url: 'https://Ledger.example/'}");
        assert_eq!(behind_a_proxy.ok().unwrap().url, "https://ledger.example");
        for (yaml, key) in [
            ("{address: 0.0.0.0:3404, url: 'https://ledger.example'}", "sign_in.address"),
            ("{address: 127.0.0.1:3404, url: 'http://ledger.example'}", URL),
            ("{address: 127.0.0.1:3404, url: 'http://127.0.0.1:3404'}", URL),
            ("{address: 0.0.0.0:3404, certificate: a.crt}", KEY),
            ("{address: 0.0.0.0:3404, certificate: none.crt, key: none.key}", CERTIFICATE),
            (
                "{address: 127.0.0.1:1, provider: {issuer: 'http://id.example', client: a}}",
                "sign_in.provider.issuer",
            ),
        ] {
            assert_eq!(check(yaml).err().map(|(key, _)| key), Some(key), "{yaml}");
        }
    }
}
