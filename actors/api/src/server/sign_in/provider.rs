//! The company's provider (OpenID Connect): the code flow with PKCE for people, and bearer tokens
//! of programs. The node calls only the issuer in its settings, and the addresses in that issuer's
//! metadata.

use std::{
    error::Error,
    io,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use awc::{
    ClientRequest,
    http::{
        Method, StatusCode,
        header::{ACCEPT, USER_AGENT},
    },
};
use base64::{Engine, prelude::BASE64_URL_SAFE_NO_PAD};
use minidlt_proxy::{TlsConnector, http::Timeouts};
use minidlt_services::{clock, log_limit::LogLimit, logins::Credential};
use openssl::error::ErrorStack;
use serde::{Deserialize, de::DeserializeOwned};
use sha2::{Digest, Sha256};
use tokio::{sync::Semaphore, time::timeout};
use url::{Url, form_urlencoded};

use super::{
    challenges::Challenges,
    claims::Claims,
    jws::{BadSignature, KeySet, Keys},
    refused, required,
    sessions::Session,
};
use crate::server::problem::Problem;

/// Limit: the time for each answer of the provider. Beyond it: 503.
const PROVIDER_TIME: Duration = Duration::from_secs(5);
/// Limit: the largest answer of the provider. Beyond it: 503.
const PROVIDER_BYTES: usize = 1 << 20;
/// Limit: codes that are being redeemed at the provider. Others wait for their turn, as long as for
/// an answer; then 429.
const REDEMPTIONS: usize = 16;
/// Limit: how long the provider's keys are believed without asking again. A key that it has dropped
/// counts that long.
const PROVIDER_KEYS_TIME: Duration = Duration::from_secs(60);
/// Limit: the least time between two questions for the provider's keys, whatever callers send.
const PROVIDER_PAUSE: Duration = Duration::from_secs(1);
/// Limit: the longest ID token that a session keeps for signing out. Without it, the provider may
/// ask, or refuse.
const ID_TOKEN_BYTES: usize = 4 << 10;

/// Marks the ID tokens of sessions. Signing out leaves one in the browser's history, so they are no
/// bearer tokens.
const NONCE_PREFIX: &str = "minidlt-";

/// The parts of a provider's metadata that the node uses (OpenID Connect Discovery, 3).
#[derive(Deserialize)]
struct Metadata {
    issuer: String,
    authorization_endpoint: String,
    token_endpoint: Option<String>,
    jwks_uri: String,
    /// From OpenID Connect RP-Initiated Logout.
    end_session_endpoint: Option<String>,
    /// From AD FS, whose access tokens have another issuer than its ID tokens.
    access_token_issuer: Option<String>,
}

struct Description {
    metadata: Metadata,
    keys: Keys,
}

/// The provider's answer to a code (RFC 6749, 5.1 and 5.2).
#[derive(Deserialize)]
struct Redemption {
    id_token: Option<String>,
    error: Option<String>,
    error_description: Option<String>,
}

#[derive(Clone, Copy)]
enum Token<'a> {
    /// Of a person, for the sign-in that has this nonce.
    Id { nonce: &'a str },
    /// Of a program.
    Access,
}

pub struct Provider {
    settings: minidlt_config::Provider,
    callback: String,
    /// The provider's latest metadata, and when it was fetched.
    described: Mutex<Option<(Instant, Arc<Description>)>>,
    /// Locked while the metadata is fetched. Holds the time of the last fetch, if that failed.
    asking: tokio::sync::Mutex<Option<Instant>>,
    redeeming: Semaphore,
    log: Mutex<LogLimit>,
    /// Anybody can send a bad token, which must not keep other lines out of the log.
    refusals: Mutex<LogLimit>,
}

impl Provider {
    pub fn new(settings: minidlt_config::Provider, url: &str) -> Self {
        let callback = format!("{url}/v1/sign-in/callback");
        Self {
            settings,
            callback,
            described: Mutex::default(),
            asking: None.into(),
            redeeming: Semaphore::new(REDEMPTIONS),
            log: Mutex::default(),
            refusals: Mutex::default(),
        }
    }

    /// Where the browser goes to sign in (RFC 6749, 4.1.1, and RFC 7636). `state` is a challenge.
    pub async fn address(&self, state: &str, challenges: &Challenges) -> Result<String, Problem> {
        // The metadata is fresh, so that nobody is sent to a provider that is down.
        let description = self.description(PROVIDER_PAUSE).await?;
        let endpoint = &description.metadata.authorization_endpoint;
        let mut url = Url::parse(endpoint).map_err(|error| self.down(&error))?;

        let (verifier, nonce) = secrets(state, challenges);
        let code_challenge = BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(verifier));
        url.query_pairs_mut().extend_pairs([
            ("response_type", "code"),
            ("client_id", &self.settings.client),
            ("state", state),
            ("code_challenge", &code_challenge),
            ("code_challenge_method", "S256"),
            ("redirect_uri", &self.callback),
            ("scope", "openid email"),
            ("nonce", &nonce),
        ]);
        Ok(url.into())
    }

    /// Exchanges an authorisation code for an ID token, verifies the token, and returns a session
    /// for its account.
    pub async fn redeem(
        &self,
        code: String,
        state: &str,
        challenges: &Challenges,
    ) -> Result<Session, Problem> {
        let busy =
            |_| Problem::too_many_requests("too many are signing in at this moment; try again");
        let _turn = timeout(PROVIDER_TIME, self.redeeming.acquire()).await.map_err(busy)?;

        let (verifier, nonce) = secrets(state, challenges);
        let description = self.description(PROVIDER_PAUSE).await?;
        let answer = self.send_code(&description.metadata, &code, &verifier).await;
        let answer = answer.map_err(|error| self.down(&error))?;

        if let Some(error) = &answer.error {
            // The description may be about the node's own credentials, so only the operator gets it.
            self.warn("refused a code", &error_text(error, answer.error_description.as_deref()));
            return Err(refused(format!(
                "the provider refused the code ({}); sign in again, and if that fails, ask the \
                 node's operator, whose log says more",
                error_text(error, None)
            )));
        }

        let token = answer
            .id_token
            .ok_or_else(|| refused("the provider gave no ID token; it must allow openid"))?;
        let claims = self.verify(&token, Token::Id { nonce: &nonce }).await?;
        let claims =
            claims.map_err(|why| refused(format!("the provider's token {why}; sign in again")))?;

        let sign_out_url = self.sign_out_url(&description.metadata, &token);
        Ok(Session { account: Some(claims.account_name()), sign_out_url, ..self.session(&claims) })
    }

    /// Sends a code to the token endpoint (RFC 6749, 4.1.3).
    async fn send_code(
        &self,
        provider: &Metadata,
        code: &str,
        verifier: &str,
    ) -> io::Result<Redemption> {
        let endpoint = provider.token_endpoint.as_deref();
        let endpoint = endpoint.ok_or_else(|| io::Error::other("it has no token_endpoint"))?;
        let mut request =
            request(Method::POST, endpoint)?.content_type("application/x-www-form-urlencoded");
        let mut form = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("code_verifier", verifier),
            ("redirect_uri", self.callback.as_str()),
        ];

        let client = self.settings.client.as_str();
        let encoded =
            |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
        match &self.settings.secret {
            Some(secret) => request = request.basic_auth(encoded(client), encoded(secret)),
            None => form.push(("client_id", client)),
        }

        let form = form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
        let (status, body) = send(request, form).await?;
        match serde_json::from_slice::<Redemption>(&body) {
            Ok(answer) if status.is_success() || answer.error.is_some() => Ok(answer),
            _ => Err(io::Error::other(format!("{endpoint} answers {status} without a token"))),
        }
    }

    /// Returns the URL that signs the user out at the provider. It has no
    /// `post_logout_redirect_uri`, because providers refuse one that is not registered.
    fn sign_out_url(&self, provider: &Metadata, token: &str) -> Option<String> {
        let endpoint = provider.end_session_endpoint.as_ref()?;
        let mut url = Url::parse(endpoint).ok().filter(minidlt_config::is_protected)?;
        let hint = (token.len() <= ID_TOKEN_BYTES).then_some(("id_token_hint", token));
        url.query_pairs_mut().append_pair("client_id", &self.settings.client).extend_pairs(hint);
        Some(url.into())
    }

    /// The session that a program's token stands for.
    pub async fn bearer(&self, token: &str) -> Result<Session, Problem> {
        let claims = self
            .verify(token, Token::Access)
            .await?
            .map_err(|why| required(format!("the token {why}; get a new one from the provider")))?;

        let session = self.session(&claims);
        Ok(Session { expires: claims.expires().min(session.expires), ..session })
    }

    fn session(&self, claims: &Claims) -> Session {
        Session::of(Credential::Account {
            issuer: self.settings.issuer.clone(),
            subject: claims.sub.clone(),
        })
    }

    /// Verifies a token and returns its claims. The inner error says what is wrong with the token,
    /// and is logged. The outer error means that the provider is unavailable.
    async fn verify(
        &self,
        token: &str,
        kind: Token<'_>,
    ) -> Result<Result<Claims, String>, Problem> {
        let mut provider = self.description(PROVIDER_KEYS_TIME).await?;
        let mut payload = provider.keys.verify(token);
        if payload == Err(BadSignature::UnknownKey) {
            // The provider may have rotated its keys since they were cached.
            provider = self.description(PROVIDER_PAUSE).await?;
            payload = provider.keys.verify(token);
        }

        let claims = payload
            .map_err(|fault| fault.to_string())
            .and_then(|payload| self.check_claims(&payload, kind, &provider.metadata));
        if let Err(reason) = &claims
            && let Some(more) = self.refusals.lock().unwrap_or_else(PoisonError::into_inner).allow()
        {
            log::warn!(held_back = more; "sign-in: refused a token that {reason}{more}");
        }
        Ok(claims)
    }

    fn check_claims(
        &self,
        payload: &[u8],
        kind: Token<'_>,
        provider: &Metadata,
    ) -> Result<Claims, String> {
        let minidlt_config::Provider { issuer, client, audience, .. } = &self.settings;
        let is_access = matches!(kind, Token::Access);
        let claims =
            Claims::read(payload, if is_access { audience } else { client }, clock::now())?;

        let others = [&self.settings.access_token_issuer, &provider.access_token_issuer];
        let is_other = others.into_iter().flatten().any(|other| *other == claims.iss);
        let is_trusted = claims.iss == *issuer || is_access && is_other;
        if !is_trusted {
            return Err(format!(
                "is not from the issuer {issuer}, which the node's setting sign_in.provider names{}",
                if is_access { ", nor from its access_token_issuer" } else { "" }
            ));
        }

        let is_of_session = claims.nonce.as_str().is_some_and(|it| it.starts_with(NONCE_PREFIX));
        match kind {
            Token::Access if is_of_session => {
                Err("is the ID token of a session, not an access token".into())
            }
            Token::Id { nonce } if claims.nonce != nonce => Err("is not for this sign-in".into()),
            Token::Id { .. } if !claims.is_issued_to(client) => {
                Err(format!("has several audiences, and does not name {client} in azp"))
            }
            _ => Ok(claims),
        }
    }

    /// Returns the provider's addresses and keys, from the cache if they are newer than `age`.
    /// Otherwise one caller fetches them, and the others wait for the result.
    async fn description(&self, age: Duration) -> Result<Arc<Description>, Problem> {
        let described = || self.described.lock().unwrap_or_else(PoisonError::into_inner);
        let known = || {
            described()
                .clone()
                .filter(|(at, _)| at.elapsed() < age)
                .map(|(_, description)| description)
        };
        if let Some(description) = known() {
            return Ok(description);
        }

        let mut failed = self.asking.lock().await;
        match known() {
            Some(description) => return Ok(description),
            None if failed.is_some_and(|at| at.elapsed() < PROVIDER_PAUSE) => {
                return Err(self.unavailable());
            }
            None => {}
        }

        let answer = discover(&self.settings.issuer).await;
        *failed = answer.is_err().then(Instant::now);

        let description = Arc::new(answer.map_err(|error| self.down(&error))?);
        *described() = Some((Instant::now(), description.clone()));
        Ok(description)
    }

    fn down(&self, error: &dyn Error) -> Problem {
        let causes: Vec<_> = std::iter::successors(Some(error), |&error| error.source())
            .map(ToString::to_string)
            .collect();
        self.warn("cannot be used", &causes.join(": "));
        self.unavailable()
    }

    fn warn(&self, what: &str, error: &str) {
        let issuer = &self.settings.issuer;
        if let Some(more) = self.log.lock().unwrap_or_else(PoisonError::into_inner).allow() {
            log::warn!(
                error, held_back = more;
                "sign-in: the provider {issuer} {what}: {error}{more}"
            );
        }
    }

    fn unavailable(&self) -> Problem {
        let issuer = &self.settings.issuer;
        Problem::not_ready(format!(
            "the provider {issuer} does not answer; try again in a minute, or ask the node's \
             operator, whose log says more"
        ))
    }
}

/// A provider's `error` and `error_description` (RFC 6749, 4.1.2.1 and 5.2), as one line of limited
/// length.
pub fn error_text(error: &str, description: Option<&str>) -> String {
    let description = description.map(|text| format!(": {text:.512}")).unwrap_or_default();
    format!("{error:.64}{description}").replace(char::is_control, " ")
}

/// Derives the PKCE verifier and the nonce of one sign-in from its `state`, so that the node need
/// not store them.
fn secrets(state: &str, challenges: &Challenges) -> (String, String) {
    let nonce = format!("{NONCE_PREFIX}{}", challenges.derive("nonce", state));
    (challenges.derive("verifier", state), nonce)
}

thread_local! {
    static HTTP: Result<awc::Client, ErrorStack> = http_client();
}

/// A client that trusts the CAs of the system.
fn http_client() -> Result<awc::Client, ErrorStack> {
    let mut tls = TlsConnector::builder()?;
    tls.set_default_verify_paths()?;
    Ok(minidlt_proxy::http::client(tls.build(), Timeouts { connect: PROVIDER_TIME, answer: None }))
}

/// Fetches a provider's metadata and keys (OpenID Connect Discovery, 4).
async fn discover(issuer: &str) -> io::Result<Description> {
    let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
    let metadata: Metadata = get(&url).await?;
    if metadata.issuer != issuer {
        return Err(io::Error::other(format!("it calls its issuer {:.256}", metadata.issuer)));
    }

    let keys = get::<KeySet>(&metadata.jwks_uri).await?.into();
    Ok(Description { metadata, keys })
}

async fn get<T: DeserializeOwned>(url: &str) -> io::Result<T> {
    let (status, body) = send(request(Method::GET, url)?, String::new()).await?;
    if !status.is_success() {
        return Err(io::Error::other(format!("{url} answers {status}")));
    }
    serde_json::from_slice(&body).map_err(|error| io::Error::other(format!("{url}: {error}")))
}

fn request(method: Method, url: &str) -> io::Result<ClientRequest> {
    if !url.parse().is_ok_and(|url| minidlt_config::is_protected(&url)) {
        return Err(io::Error::other(format!("it names {url}, which lacks https")));
    }

    // Close each connection: a pooled one without TLS could be reused for an https address.
    Ok(HTTP
        .with(Clone::clone)?
        .request(method, url)
        .force_close()
        .insert_header((ACCEPT, "application/json"))
        .insert_header((USER_AGENT, minidlt_proxy::USER_AGENT)))
}

/// Sends a request, with limits on the time and the answer's size.
async fn send(request: ClientRequest, body: String) -> io::Result<(StatusCode, Vec<u8>)> {
    let failed = |error: &dyn Error| io::Error::other(error.to_string());
    let exchange = async {
        let mut answer = request.send_body(body).await.map_err(|error| failed(&error))?;
        let body = answer.body().limit(PROVIDER_BYTES).await.map_err(|error| failed(&error))?;
        Ok((answer.status(), body.to_vec()))
    };
    timeout(PROVIDER_TIME, exchange).await?
}
