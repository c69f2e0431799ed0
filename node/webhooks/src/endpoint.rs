//! One request to a receiver, and what its answer means. No message has the address, which may hold
//! a token, or any of the receiver's words.

use std::{path::Path, time::Duration};

use awc::{
    Client, ClientRequest,
    error::SendRequestError,
    http::{
        StatusCode, Uri,
        header::{CONTENT_TYPE, RETRY_AFTER, USER_AGENT},
    },
};
use minidlt_client_base::{
    ClientError, files,
    time::{now, seconds_ahead},
};
use minidlt_proxy::{TlsConnector, http::Timeouts};
use openssl::x509::{
    X509,
    store::{X509Store, X509StoreBuilder},
};
use tokio::time::timeout;

use super::{
    headers::{self, Headers},
    secrets::Secrets,
    settings::Settings,
    status::TransientError,
};

/// Limit: most bytes of an answer's body. Beyond it, the connection is closed; the status counts
/// all the same.
const MAX_ANSWER_BYTES: usize = 64 << 10;
/// Limit: the time for that body, with the same effect.
const BODY_TIME: Duration = Duration::from_secs(1);
/// Limit: the longest `Retry-After`. One that is longer counts as this.
const MAX_RETRY_AFTER: Duration = Duration::from_secs(3_600);
/// Limit: most bytes of a file of CAs.
const MAX_CA_BYTES: usize = 1 << 20;

pub struct Endpoint {
    http: Client,
    url: Uri,
    secrets: Secrets,
    headers: Headers,
    timeout: Duration,
}

pub enum Answer {
    /// With whether it ended within its limits.
    Success { is_whole: bool },
    /// The receiver objects to the body, or breaks off the connection.
    Refusal(TransientError),
}

impl Endpoint {
    pub fn new(
        Settings { url, secrets, headers, ca, timeout, .. }: &Settings,
    ) -> Result<Self, ClientError> {
        let mut tls = TlsConnector::builder()?;
        match ca {
            Some(ca) => tls.set_cert_store(authorities(ca)?),
            None => tls.set_default_verify_paths()?,
        }
        let http =
            minidlt_proxy::http::client(tls.build(), Timeouts { connect: *timeout, answer: None });
        let headers = headers.as_deref().map(headers::load).transpose()?.unwrap_or_default();
        Ok(Self {
            http,
            url: url.clone(),
            secrets: Secrets::load(secrets)?,
            headers,
            timeout: *timeout,
        })
    }

    /// An error if it should be sent again as it is.
    pub async fn post(
        &self,
        id: &str,
        media_type: &'static str,
        body: &str,
    ) -> Result<Answer, TransientError> {
        let seconds = now().millis() / 1_000;
        let request = self
            .http
            .post(&self.url)
            .insert_header((USER_AGENT, minidlt_proxy::USER_AGENT))
            .insert_header((CONTENT_TYPE, media_type))
            .insert_header(("webhook-id", id))
            .insert_header(("webhook-timestamp", seconds.to_string()))
            .insert_header((
                "webhook-signature",
                self.secrets.sign(id, seconds, body).map_err(TransientError::of)?,
            ));
        let request = self.headers.iter().cloned().fold(request, ClientRequest::insert_header);
        let answer = timeout(self.timeout, request.send_body(body.to_owned())).await;
        let answer = answer
            .map_err(|_| TransientError::of(format_args!("no answer within {:?}", self.timeout)))?;
        let mut answer = match answer {
            Ok(answer) => answer,
            // A receiver may refuse a large body without reading it. Its answer is then lost.
            Err(error @ (SendRequestError::Send(_) | SendRequestError::Response(_))) => {
                return Ok(Answer::Refusal(explain(&error)));
            }
            Err(error) => return Err(explain(&error)),
        };

        // Only then can the connection be used again.
        let is_whole =
            matches!(timeout(BODY_TIME, answer.body().limit(MAX_ANSWER_BYTES)).await, Ok(Ok(_)));
        let asked =
            answer.headers().get(RETRY_AFTER).and_then(|value| retry_after(value.to_str().ok()?));
        let (advice, wait) = match answer.status() {
            status if status.is_success() => return Ok(Answer::Success { is_whole }),
            status @ (StatusCode::BAD_REQUEST
            | StatusCode::PAYLOAD_TOO_LARGE
            | StatusCode::UNPROCESSABLE_ENTITY) => {
                return Ok(Answer::Refusal(setback(status, "", asked.unwrap_or_default())));
            }
            StatusCode::UNAUTHORIZED => {
                (": check its secrets and headers", asked.unwrap_or_default())
            }
            StatusCode::GONE => {
                (", so it gets nothing more until the sender is restarted", Duration::MAX)
            }
            status if status.is_redirection() => {
                (", and redirects are not followed: correct its url", Duration::ZERO)
            }
            _ => ("", asked.unwrap_or_default()),
        };
        Err(setback(answer.status(), advice, wait))
    }
}

fn explain(error: &SendRequestError) -> TransientError {
    match error.to_string() {
        said if said.contains("disconnected") => TransientError::of(
            "it closes the connection without an answer; check that it has the same secret",
        ),
        said if said.contains("wrong version number") => {
            TransientError::of("it does not speak TLS; does its url begin with http://?")
        }
        said => TransientError::of(said),
    }
}

fn setback(status: StatusCode, advice: &str, wait: Duration) -> TransientError {
    TransientError { why: format!("it answers {}{advice}", status.as_u16()), wait }
}

fn authorities(path: &Path) -> Result<X509Store, ClientError> {
    let found = X509::stack_from_pem(&files::read(path, MAX_CA_BYTES)?)
        .ok()
        .filter(|found| !found.is_empty());
    let found = found.ok_or_else(|| ClientError::Content {
        path: path.into(),
        what: "no certificates in PEM".into(),
    })?;
    let mut store = X509StoreBuilder::new()?;
    found.into_iter().try_for_each(|ca| store.add_cert(ca))?;
    Ok(store.build())
}

/// Seconds, or a date (RFC 9110, 10.2.3).
fn retry_after(text: &str) -> Option<Duration> {
    let seconds = text.parse().ok().or_else(|| u64::try_from(-seconds_ahead(text)?).ok())?;
    Some(Duration::from_secs(seconds).min(MAX_RETRY_AFTER))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn webhook_retry_after_is_seconds_or_a_date_and_is_bounded() {
        let seconds = |text| retry_after(text).map(|wait| wait.as_secs());
        assert_eq!(
            ["7", "99999", "Fri, 31 Dec 9999 23:59:59 GMT"].map(seconds),
            [7, 3_600, 3_600].map(Some)
        );
        assert_eq!(["-1", "soon", "Sun, 06 Nov 1994 08:49:37 GMT"].map(seconds), [None; 3]);
    }
}
