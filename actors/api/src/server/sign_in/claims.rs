//! What a provider's token says (RFC 7519).

use std::time::Duration;

use jwtk::OneOrMany;
use minidlt_protocol::types::Timestamp;
use serde::Deserialize;
use serde_json::Value;

/// Limit: how far the provider's clock may be ahead. A token that begins later than that is
/// refused.
const PROVIDER_CLOCK: Duration = Duration::from_secs(60);

/// The claims that the node uses. Those that are only shown or compared may have any type, so that
/// an odd one locks nobody out.
#[derive(Debug, Deserialize)]
pub struct Claims {
    pub iss: String,
    pub sub: String,
    aud: OneOrMany<String>,
    /// In seconds since 1970, as is `nbf`.
    exp: f64,
    nbf: Option<f64>,
    #[serde(default)]
    pub nonce: Value,
    #[serde(default)]
    azp: Value,
    #[serde(default)]
    email: Value,
    /// Cognito and Apple write it as text.
    #[serde(default)]
    email_verified: Value,
    /// The user principal name of AD FS and Entra ID.
    #[serde(default)]
    upn: Value,
    /// Entra ID sends no `email_verified`. This optional claim says that the owner of the address's
    /// domain is verified.
    #[serde(default)]
    xms_edov: Value,
}

impl Claims {
    /// Reads the payload of a token, and checks its times and its audience. The error completes the
    /// sentence "The token …", and repeats no claim.
    pub fn read(payload: &[u8], audience: &str, now: Timestamp) -> Result<Self, String> {
        let claims: Self = serde_json::from_slice(payload)
            .map_err(|_| "needs iss, sub and aud as text, and exp and any nbf as numbers")?;

        if claims.expires() <= now {
            return Err("has expired".into());
        }
        let latest = Duration::from_millis(now.millis()) + PROVIDER_CLOCK;
        if claims.nbf.is_some_and(|begin| begin > latest.as_secs_f64()) {
            return Err("is not valid yet, by the node's clock".into());
        }

        if !claims.aud.iter().any(|one| one == audience) {
            return Err(format!(
                "is not for the audience {audience}, which the node's setting sign_in.provider names"
            ));
        }
        Ok(claims)
    }

    pub fn expires(&self) -> Timestamp {
        Timestamp::from_millis((self.exp * 1_000.0) as u64)
    }

    /// An ID token with several audiences must name the client as its authorised party (OpenID
    /// Connect Core, 3.1.3.7).
    pub fn is_issued_to(&self, client: &str) -> bool {
        self.aud.iter().all(|audience| audience == client) || self.azp == client
    }

    /// The account's name, for whoever confirms an invitation. It grants nothing: only the subject
    /// identifies an account.
    pub fn account_name(&self) -> String {
        let is_verified = match &self.email_verified {
            Value::Null => self.xms_edov == true,
            stated => *stated == true || *stated == "true",
        };

        // At some providers, people can enter any address, also as their user name.
        let (name, caveat) = match (self.email.as_str(), self.upn.as_str()) {
            (Some(email), _) if is_verified => (email, ""),
            (_, Some(upn)) => (upn, " (user name)"),
            (Some(email), None) => (email, " (not verified)"),
            (None, None) => (self.sub.as_str(), ""),
        };
        format!("{name:.256}{caveat}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(claims: &str) -> Result<Claims, String> {
        Claims::read(claims.as_bytes(), "c", Timestamp::from_millis(1_000_000))
    }

    fn with(more: &str) -> Result<Claims, String> {
        read(&format!(r#"{{"iss": "https://x", "aud": "c", "sub": "4711", "exp": 1001, {more}}}"#))
    }

    #[test]
    fn claim_that_grants_nothing_locks_nobody_out() {
        let odd =
            r#""iat": "today", "jti": 7, "address": "here", "amr": "pwd", "email": [], "azp": 1"#;
        assert_eq!(with(odd).unwrap().account_name(), "4711");
    }

    #[test]
    fn token_counts_only_in_its_time_and_for_its_audience() {
        assert!(with(r#""nbf": 1060"#).is_ok());
        assert!(with(r#""nbf": 1061"#).unwrap_err().contains("not valid yet"));
        for (more, cause) in [
            (r#""aud": "c", "exp": 1000"#, "has expired"),
            (r#""aud": ["a", "b"], "exp": 1001"#, "is not for the audience c"),
            (r#""aud": "c""#, "needs iss"),
        ] {
            let refusal = read(&format!(r#"{{"iss": "x", "sub": "s", {more}}}"#)).unwrap_err();
            assert!(refusal.starts_with(cause), "{refusal}");
        }
    }

    #[test]
    fn account_name_passes_for_an_address_only_if_that_is_verified() {
        for (more, name) in [
            (r#""email": "a@x", "email_verified": true, "upn": "u@x""#, "a@x"),
            (r#""email": "a@x", "email_verified": "true""#, "a@x"),
            (r#""email": "a@x", "email_verified": "false""#, "a@x (not verified)"),
            (r#""email": "a@x", "xms_edov": true"#, "a@x"),
            (r#""email": "a@x""#, "a@x (not verified)"),
            (r#""email": "a@x", "xms_edov": false"#, "a@x (not verified)"),
            (r#""email": "a@x", "email_verified": false, "xms_edov": true"#, "a@x (not verified)"),
            (r#""email": "a@x", "upn": "u@x""#, "u@x (user name)"),
            (r#""upn": "u@x""#, "u@x (user name)"),
            (r#""upn": [], "xms_edov": "no""#, "4711"),
        ] {
            assert_eq!(with(more).unwrap().account_name(), name, "{more}");
        }
    }
}
