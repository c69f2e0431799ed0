//! The company's provider (OpenID Connect): the code flow with PKCE for people, and bearer tokens
//! of programs. The node calls only the issuer in its settings, and the addresses in that issuer's
//! metadata.

use std::{
    error::Error,
    io,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use awc::http::header::USER_AGENT;
use minidlt_protocol::types::Timestamp;
use minidlt_proxy::{TlsConnector, http::Timeouts};
use minidlt_services::{log_limit::LogLimit, logins::Credential};
use openidconnect::{
    AdditionalProviderMetadata, AuthorizationCode, ClaimsVerificationError, ClientId, ClientSecret,
    CsrfToken, EndpointMaybeSet, EndpointNotSet, EndpointSet, HttpRequest, HttpResponse, IdToken,
    IssuerUrl, JsonWebTokenType, Nonce, NonceVerifier, PkceCodeChallenge, PkceCodeVerifier,
    ProviderMetadata, RedirectUrl, RequestTokenError, Scope, SignatureVerificationError,
    TokenResponse as _,
    core::{
        self, CoreAuthenticationFlow, CoreClient, CoreGenderClaim, CoreIdTokenVerifier,
        CoreJweContentEncryptionAlgorithm, CoreJwsSigningAlgorithm as Algorithm,
    },
    url::Url,
};
use openssl::error::ErrorStack;
use serde::{Deserialize, Serialize};
use tokio::{sync::Semaphore, time::timeout};

use super::{
    challenges::Challenges,
    claims::{Claims, ExtraClaims, account_name, is_ahead, is_issued_to},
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

const ALGORITHMS: [Algorithm; 4] = [
    Algorithm::RsaSsaPkcs1V15Sha256,
    Algorithm::RsaSsaPssSha256,
    Algorithm::EcdsaP256Sha256,
    Algorithm::EdDsa,
];

type Client = CoreClient<
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointMaybeSet,
    EndpointMaybeSet,
>;

type Token = IdToken<ExtraClaims, CoreGenderClaim, CoreJweContentEncryptionAlgorithm, Algorithm>;

type Metadata = ProviderMetadata<
    ExtraMetadata,
    core::CoreAuthDisplay,
    core::CoreClientAuthMethod,
    core::CoreClaimName,
    core::CoreClaimType,
    core::CoreGrantType,
    CoreJweContentEncryptionAlgorithm,
    core::CoreJweKeyManagementAlgorithm,
    core::CoreJsonWebKey,
    core::CoreResponseMode,
    core::CoreResponseType,
    core::CoreSubjectIdentifierType,
>;

#[derive(Debug, Clone, Serialize, Deserialize)]
struct ExtraMetadata {
    /// From OpenID Connect RP-Initiated Logout.
    end_session_endpoint: Option<String>,
    /// From AD FS, whose access tokens have another issuer than its ID tokens.
    access_token_issuer: Option<String>,
}

impl AdditionalProviderMetadata for ExtraMetadata {}

pub struct Provider {
    settings: minidlt_config::Provider,
    callback: String,
    /// The provider's latest metadata, and when it was fetched.
    described: Mutex<Option<(Instant, Arc<Metadata>)>>,
    /// Locked while the metadata is fetched. Holds the time of the last fetch, if that failed.
    asking: tokio::sync::Mutex<Option<Instant>>,
    redeeming: Semaphore,
    log: Mutex<LogLimit>,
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
        }
    }

    /// Where the browser goes to sign in. `state` is a challenge.
    pub async fn address(&self, state: &str, challenges: &Challenges) -> Result<String, Problem> {
        let (verifier, nonce) = secrets(state, challenges);
        let client = self.client().await?;
        let state = CsrfToken::new(state.into());
        let request =
            client.authorize_url(CoreAuthenticationFlow::AuthorizationCode, || state, || nonce);
        let request =
            request.set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&verifier));
        Ok(request.add_scope(Scope::new("email".into())).url().0.into())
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
        let client = self.client().await?;
        let request = client
            .exchange_code(AuthorizationCode::new(code))
            .map_err(|error| self.down(&error))?;
        let tokens =
            request.set_pkce_verifier(verifier).request_async(&send).await.map_err(|error| {
                match error {
                    RequestTokenError::ServerResponse(said) => {
                        // The description may be about the node's own credentials, so only the
                        // operator gets it.
                        self.warn(
                            "refused a code",
                            &error_text(
                                said.error().as_ref(),
                                said.error_description().map(String::as_str),
                            ),
                        );
                        refused(format!(
                            "the provider refused the code ({}); sign in again, and if that fails, \
                             ask the node's operator, whose log says more",
                            said.error()
                        ))
                    }
                    error => self.down(&error),
                }
            })?;

        let token = tokens
            .id_token()
            .ok_or_else(|| refused("the provider gave no ID token; it must allow openid"))?;
        let token = token.to_string();
        let claims = self.verify(&token, false, &nonce).await?;
        let claims =
            claims.map_err(|why| refused(format!("the provider's token {why}; sign in again")))?;

        let sign_out_url = self.sign_out_url(&*self.description(PROVIDER_KEYS_TIME).await?, &token);
        Ok(Session { account: Some(account_name(&claims)), sign_out_url, ..self.session(&claims) })
    }

    /// Returns the URL that signs the user out at the provider. It has no
    /// `post_logout_redirect_uri`, because providers refuse one that is not registered.
    fn sign_out_url(&self, provider: &Metadata, token: &str) -> Option<String> {
        let endpoint = provider.additional_metadata().end_session_endpoint.as_ref()?;
        let mut url = Url::parse(endpoint).ok().filter(minidlt_config::is_protected)?;
        let hint = (token.len() <= ID_TOKEN_BYTES).then_some(("id_token_hint", token));
        url.query_pairs_mut().append_pair("client_id", &self.settings.client).extend_pairs(hint);
        Some(url.into())
    }

    /// The session that a program's token stands for.
    pub async fn bearer(&self, token: &str) -> Result<Session, Problem> {
        let wrong =
            |why: &str| required(format!("the token {why}; get a new one from the provider"));
        let claims = self
            .verify(token, true, |_: Option<&Nonce>| Ok(()))
            .await?
            .map_err(|why| wrong(&why))?;
        if claims.nonce().is_some_and(|nonce| nonce.secret().starts_with(NONCE_PREFIX)) {
            return Err(wrong("is the ID token of a session, not an access token"));
        }

        let expires = Timestamp::from_millis(
            claims.expiration().timestamp_millis().try_into().unwrap_or_default(),
        );
        let session = self.session(&claims);
        Ok(Session { expires: expires.min(session.expires), ..session })
    }

    fn session(&self, claims: &Claims) -> Session {
        Session::of(Credential::Account {
            issuer: self.settings.issuer.clone(),
            subject: claims.subject().to_string(),
        })
    }

    /// Verifies a token and returns its claims. The inner error says what is wrong with the token;
    /// the outer error means that the provider is unavailable.
    async fn verify(
        &self,
        token: &str,
        is_bearer: bool,
        nonce: impl NonceVerifier + Copy,
    ) -> Result<Result<Claims, String>, Problem> {
        let Ok(token) = token.parse::<Token>() else {
            return Ok(Err("is not a JWT with iss, sub, aud, iat and exp".into()));
        };

        let audience = if is_bearer { &self.settings.audience } else { &self.settings.client };
        let types = ["JWT", "at+jwt"].map(|name| JsonWebTokenType::new(name.into()).normalize());
        let judge = |provider: &Metadata| {
            let issuer = provider.issuer().clone();
            let keys = provider.jwks().clone();
            let verifier = CoreIdTokenVerifier::new_public_client(
                ClientId::new(audience.clone()),
                issuer,
                keys,
            )
            .set_allowed_algs(ALGORITHMS)
            .set_allowed_jose_types(types.iter().flatten().cloned())
            // The issuer and any further audiences are checked below.
            .require_issuer_match(false)
            .set_other_audience_verifier_fn(|_| true);
            let claims = token.claims(&verifier, nonce)?;

            let others = [
                &self.settings.access_token_issuer,
                &provider.additional_metadata().access_token_issuer,
            ];
            let is_other =
                others.into_iter().flatten().any(|other| other == claims.issuer().as_str());
            let is_trusted = claims.issuer() == provider.issuer() || is_bearer && is_other;
            if !is_trusted {
                return Err(ClaimsVerificationError::InvalidIssuer(String::new()));
            }
            Ok(claims.clone())
        };

        let mut judged = judge(&*self.description(PROVIDER_KEYS_TIME).await?);
        if let Err(ClaimsVerificationError::SignatureVerification(
            SignatureVerificationError::NoMatchingKey,
        )) = judged
        {
            // The provider may have rotated its keys since they were cached.
            judged = judge(&*self.description(PROVIDER_PAUSE).await?);
        }

        if judged.as_ref().is_ok_and(is_ahead) {
            return Ok(Err("is not valid yet, by the node's clock".into()));
        }
        if !is_bearer && judged.as_ref().is_ok_and(|claims| !is_issued_to(claims, audience)) {
            return Ok(Err(format!("has several audiences, and does not name {audience} in azp")));
        }

        // The library's error messages are not used, because they would echo the token's claims.
        Ok(judged.map_err(|error| match error {
            ClaimsVerificationError::Expired(_) => "has expired".into(),
            ClaimsVerificationError::InvalidAudience(_) => {
                format!(
                    "is not for the audience {audience}, which the node's setting sign_in.provider \
                     names"
                )
            }
            ClaimsVerificationError::InvalidIssuer(_) => format!(
                "is not from the issuer {}, which the node's setting sign_in.provider names{}",
                self.settings.issuer,
                if is_bearer { ", nor from its access_token_issuer" } else { "" }
            ),
            ClaimsVerificationError::SignatureVerification(_) => {
                "is not signed by a key that the provider has".into()
            }
            _ => "is not for this sign-in".into(),
        }))
    }

    /// Builds an OpenID client from fresh metadata, so that nobody is sent to a provider that is
    /// down.
    async fn client(&self) -> Result<Client, Problem> {
        let description = Metadata::clone(&*self.description(PROVIDER_PAUSE).await?);
        let id = ClientId::new(self.settings.client.clone());
        let secret = self.settings.secret.clone();
        let callback =
            RedirectUrl::new(self.callback.clone()).map_err(|error| self.down(&error))?;
        Ok(CoreClient::from_provider_metadata(description, id, secret.map(ClientSecret::new))
            .set_redirect_uri(callback))
    }

    /// Returns the provider's addresses and keys, from the cache if they are newer than `age`.
    /// Otherwise one caller fetches them, and the others wait for the result.
    async fn description(&self, age: Duration) -> Result<Arc<Metadata>, Problem> {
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

        let issuer =
            IssuerUrl::new(self.settings.issuer.clone()).map_err(|error| self.down(&error))?;
        let answer = Metadata::discover_async(issuer, &send).await;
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
fn secrets(state: &str, challenges: &Challenges) -> (PkceCodeVerifier, Nonce) {
    let nonce = format!("{NONCE_PREFIX}{}", challenges.derive("nonce", state));
    (PkceCodeVerifier::new(challenges.derive("verifier", state)), Nonce::new(nonce))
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

/// Sends an HTTP request of the OpenID library, with limits on the time and the answer's size.
async fn send(request: HttpRequest) -> io::Result<HttpResponse> {
    let failed = |error: &dyn Error| io::Error::other(error.to_string());
    let (head, body) = request.into_parts();
    let url = head.uri.to_string();
    if !url.parse().is_ok_and(|url| minidlt_config::is_protected(&url)) {
        return Err(io::Error::other(format!("it names {url}, which lacks https")));
    }

    let method = head.method.as_str().parse().map_err(|error| failed(&error))?;
    let http = HTTP.with(Clone::clone)?;
    // Close each connection: a pooled one without TLS could be reused for an https address.
    let request = http
        .request(method, url)
        .force_close()
        .insert_header((USER_AGENT, minidlt_proxy::USER_AGENT));
    let headers = head.headers.iter().map(|(name, value)| (name.as_str(), value.as_bytes()));
    let request = headers.fold(request, awc::ClientRequest::append_header);

    let exchange = async {
        let mut answer = request.send_body(body).await.map_err(|error| failed(&error))?;
        let body = answer.body().limit(PROVIDER_BYTES).await.map_err(|error| failed(&error))?;
        let response = openidconnect::http::Response::builder().status(answer.status().as_u16());
        let headers = answer.headers().iter();
        let response = headers.fold(response, |response, (name, value)| {
            response.header(name.as_str(), value.as_bytes())
        });
        response.body(body.to_vec()).map_err(|error| failed(&error))
    };
    timeout(PROVIDER_TIME, exchange).await?
}
