//! The company's provider (OpenID Connect): the code flow with PKCE for people, and bearer tokens of programs. The
//! node calls only the issuer that its settings name, and the addresses that this names.

use std::{
    error::Error,
    io,
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use minidlt_protocol::types::Timestamp;
use minidlt_services::{clock, log_limit::LogLimit};
use openidconnect::{
    AdditionalClaims, AuthorizationCode, ClaimsVerificationError, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet,
    EndpointNotSet, EndpointSet, HttpRequest, HttpResponse, IdToken, IdTokenClaims, IssuerUrl, JsonWebTokenType, Nonce,
    NonceVerifier, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RequestTokenError, Scope,
    SignatureVerificationError, TokenResponse as _,
    core::{
        CoreAuthenticationFlow, CoreClient, CoreGenderClaim, CoreIdTokenVerifier, CoreJweContentEncryptionAlgorithm,
        CoreJwsSigningAlgorithm as Algorithm, CoreProviderMetadata,
    },
};
use serde::{Deserialize, Serialize};
use tokio::{sync::Semaphore, time::timeout};

use super::{challenges::Challenges, logins::Credential, refused, required, sessions::Session};
use crate::server::problem::Problem;

/// Limit: the time for each answer of the provider. Beyond it: 503.
const PROVIDER_TIME: Duration = Duration::from_secs(5);
/// Limit: the largest answer of the provider. Beyond it: 503.
const PROVIDER_BYTES: usize = 1 << 20;
/// Limit: codes that are being redeemed at the provider. Others wait for their turn, as long as for an answer; then 429.
const REDEMPTIONS: usize = 16;
/// Limit: how long the provider's keys are believed without asking again. A key that it has dropped counts that long.
const PROVIDER_KEYS_TIME: Duration = Duration::from_secs(60);
/// Limit: the least time between two questions for the provider's keys, whatever callers send.
const PROVIDER_PAUSE: Duration = Duration::from_secs(1);
/// Limit: how far the provider's clock may be ahead. A token that begins later than that is refused.
const PROVIDER_CLOCK: Duration = Duration::from_secs(60);

const ALGORITHMS: [Algorithm; 4] =
    [Algorithm::RsaSsaPkcs1V15Sha256, Algorithm::RsaSsaPssSha256, Algorithm::EcdsaP256Sha256, Algorithm::EdDsa];

type Client =
    CoreClient<EndpointSet, EndpointNotSet, EndpointNotSet, EndpointNotSet, EndpointMaybeSet, EndpointMaybeSet>;

type Token = IdToken<NotBefore, CoreGenderClaim, CoreJweContentEncryptionAlgorithm, Algorithm>;
type Claims = IdTokenClaims<NotBefore, CoreGenderClaim>;

/// The library does not check this claim, since ID tokens need not have it.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct NotBefore {
    /// In seconds since 1970.
    nbf: Option<f64>,
}

impl AdditionalClaims for NotBefore {}

impl NotBefore {
    fn is_ahead(&self) -> bool {
        let latest = Duration::from_millis(clock::now().millis()) + PROVIDER_CLOCK;
        self.nbf.is_some_and(|begin| begin > latest.as_secs_f64())
    }
}

pub struct Provider {
    settings: minidlt_config::Provider,
    callback: String,
    /// What the provider said of itself last, and when.
    described: Mutex<Option<(Instant, Arc<CoreProviderMetadata>)>>,
    /// Held while it is asked for that. When that failed last.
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
        let (client, state) = (self.client().await?, CsrfToken::new(state.into()));
        let request = client.authorize_url(CoreAuthenticationFlow::AuthorizationCode, || state, || nonce);
        let request = request.set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&verifier));
        Ok(request.add_scope(Scope::new("email".into())).url().0.into())
    }

    /// The session of whoever came back with this code.
    pub async fn redeem(&self, code: String, state: &str, challenges: &Challenges) -> Result<Session, Problem> {
        let busy = |_| Problem::too_many_requests("too many are signing in at this moment; try again");
        let _turn = timeout(PROVIDER_TIME, self.redeeming.acquire()).await.map_err(busy)?;
        let ((verifier, nonce), client) = (secrets(state, challenges), self.client().await?);
        let request = client.exchange_code(AuthorizationCode::new(code)).map_err(|error| self.down(&error))?;
        let tokens = request.set_pkce_verifier(verifier).request_async(&send).await.map_err(|error| match error {
            RequestTokenError::ServerResponse(said) => refused(format!(
                "the provider refused the code ({}); sign in again, and if that fails, have the node's setting \
                 sign_in.provider checked",
                said.error()
            )),
            error => self.down(&error),
        })?;
        let token = tokens.id_token().ok_or_else(|| refused("the provider gave no ID token; it must allow openid"))?;
        let claims = self.verify(&token.to_string(), false, &nonce).await?;
        let claims = claims.map_err(|why| refused(format!("the provider's token {why}; sign in again")))?;
        // At some providers, people can enter any address.
        let doubt = if claims.email_verified() == Some(true) { "" } else { " (not verified)" };
        let account = claims.email().map_or(claims.subject().as_str(), |email| email.as_str()).chars().take(256);
        let account = account.chain(doubt.chars().filter(|_| claims.email().is_some())).collect();
        Ok(Session { account: Some(account), ..self.session(&claims) })
    }

    /// The session that a program's token stands for.
    pub async fn bearer(&self, token: &str) -> Result<Session, Problem> {
        let wrong = |why: &str| required(format!("the token {why}; get a new one from the provider"));
        let claims = self.verify(token, true, |_: Option<&Nonce>| Ok(())).await?.map_err(|why| wrong(&why))?;
        let expires = Timestamp::from_millis(claims.expiration().timestamp_millis().try_into().unwrap_or_default());
        let session = self.session(&claims);
        Ok(Session { expires: expires.min(session.expires), ..session })
    }

    fn session(&self, claims: &Claims) -> Session {
        Session::of(Credential::Account { issuer: self.settings.issuer.clone(), subject: claims.subject().to_string() })
    }

    /// The claims of a token, or what is wrong with it.
    async fn verify(
        &self,
        token: &str,
        is_bearer: bool,
        nonce: impl NonceVerifier + Copy,
    ) -> Result<Result<Claims, String>, Problem> {
        let Ok(token) = token.parse::<Token>() else {
            return Ok(Err("is no JWT with iss, sub, aud, iat and exp".into()));
        };
        let audience = if is_bearer { &self.settings.audience } else { &self.settings.client };
        let types = ["JWT", "at+jwt"].map(|name| JsonWebTokenType::new(name.into()).normalize());
        let judge = |provider: &CoreProviderMetadata| {
            let (issuer, keys) = (provider.issuer().clone(), provider.jwks().clone());
            let verifier = CoreIdTokenVerifier::new_public_client(ClientId::new(audience.clone()), issuer, keys)
                .set_allowed_algs(ALGORITHMS)
                .set_allowed_jose_types(types.iter().flatten().cloned())
                .set_other_audience_verifier_fn(move |_| is_bearer);
            token.claims(&verifier, nonce).cloned()
        };
        let mut judged = judge(&*self.description(PROVIDER_KEYS_TIME).await?);
        if let Err(ClaimsVerificationError::SignatureVerification(SignatureVerificationError::NoMatchingKey)) = judged {
            judged = judge(&*self.description(PROVIDER_PAUSE).await?);
        }
        if judged.as_ref().is_ok_and(|claims| claims.additional_claims().is_ahead()) {
            return Ok(Err("is not valid yet, by the node's clock".into()));
        }
        // The library's own words would repeat what the token claims.
        Ok(judged.map_err(|error| match error {
            ClaimsVerificationError::Expired(_) => "has expired".into(),
            ClaimsVerificationError::InvalidAudience(_) => {
                format!("is not for the audience {audience}, which the node's setting sign_in.provider names")
            }
            ClaimsVerificationError::InvalidIssuer(_) => format!(
                "is not from the issuer {}, which the node's setting sign_in.provider names",
                self.settings.issuer
            ),
            ClaimsVerificationError::SignatureVerification(_) => "is not signed by a key that the provider has".into(),
            _ => "is not for this sign-in".into(),
        }))
    }

    /// Asks the provider first, so that nobody is sent to one that is down.
    async fn client(&self) -> Result<Client, Problem> {
        let description = CoreProviderMetadata::clone(&*self.description(PROVIDER_PAUSE).await?);
        let (id, secret) = (ClientId::new(self.settings.client.clone()), self.settings.secret.clone());
        let callback = RedirectUrl::new(self.callback.clone()).map_err(|error| self.down(&error))?;
        Ok(CoreClient::from_provider_metadata(description, id, secret.map(ClientSecret::new))
            .set_redirect_uri(callback))
    }

    /// The provider's addresses and keys, at most so old. One caller asks, and the others wait for that answer.
    async fn description(&self, age: Duration) -> Result<Arc<CoreProviderMetadata>, Problem> {
        let described = || self.described.lock().unwrap_or_else(PoisonError::into_inner);
        let known = || described().clone().filter(|(at, _)| at.elapsed() < age).map(|(_, description)| description);
        if let Some(description) = known() {
            return Ok(description);
        }
        let mut failed = self.asking.lock().await;
        match known() {
            Some(description) => return Ok(description),
            None if failed.is_some_and(|at| at.elapsed() < PROVIDER_PAUSE) => return Err(self.unavailable()),
            None => {}
        }
        let issuer = IssuerUrl::new(self.settings.issuer.clone()).map_err(|error| self.down(&error))?;
        let answer = CoreProviderMetadata::discover_async(issuer, &send).await;
        *failed = answer.is_err().then(Instant::now);
        let description = Arc::new(answer.map_err(|error| self.down(&error))?);
        *described() = Some((Instant::now(), description.clone()));
        Ok(description)
    }

    fn down(&self, error: &dyn Error) -> Problem {
        let causes: Vec<_> =
            std::iter::successors(Some(error), |&error| error.source()).map(ToString::to_string).collect();
        let (issuer, error) = (&self.settings.issuer, causes.join(": "));
        if let Some(more) = self.log.lock().unwrap_or_else(PoisonError::into_inner).allow() {
            log::warn!(error, held_back = more; "sign-in: the provider {issuer} cannot be used: {error}{more}");
        }
        self.unavailable()
    }

    fn unavailable(&self) -> Problem {
        let issuer = &self.settings.issuer;
        Problem::not_ready(format!(
            "the provider {issuer} does not answer; try again in a minute, or ask the node's operator, whose log says more"
        ))
    }
}

/// The verifier of PKCE and the nonce of one sign-in. They follow from its state, so nothing is kept meanwhile.
fn secrets(state: &str, challenges: &Challenges) -> (PkceCodeVerifier, Nonce) {
    (PkceCodeVerifier::new(challenges.derive("verifier", state)), Nonce::new(challenges.derive("nonce", state)))
}

thread_local! {
    // HTTP/2 would use h2 0.3, which gets no more fixes.
    static HTTP: awc::Client = awc::Client::builder()
        .disable_redirects()
        .disable_timeout()
        .max_http_version(awc::http::Version::HTTP_11)
        .finish();
}

async fn send(request: HttpRequest) -> io::Result<HttpResponse> {
    let failed = |error: &dyn Error| io::Error::other(error.to_string());
    let (head, body) = request.into_parts();
    let url = head.uri.to_string();
    if !url.parse().is_ok_and(|url| minidlt_config::is_protected(&url)) {
        return Err(io::Error::other(format!("it names {url}, which lacks https")));
    }
    let method = head.method.as_str().parse().map_err(|error| failed(&error))?;
    let request = HTTP.with(|http| http.request(method, url)).force_close();
    let headers = head.headers.iter().map(|(name, value)| (name.as_str(), value.as_bytes()));
    let request = headers.fold(request, awc::ClientRequest::append_header);
    let exchange = async {
        let mut answer = request.send_body(body).await.map_err(|error| failed(&error))?;
        let body = answer.body().limit(PROVIDER_BYTES).await.map_err(|error| failed(&error))?;
        let response = openidconnect::http::Response::builder().status(answer.status().as_u16());
        let headers = answer.headers().iter();
        let response =
            headers.fold(response, |response, (name, value)| response.header(name.as_str(), value.as_bytes()));
        response.body(body.to_vec()).map_err(|error| failed(&error))
    };
    timeout(PROVIDER_TIME, exchange).await?
}
