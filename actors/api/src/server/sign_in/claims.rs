//! What a provider's token says, beyond what the library checks.

use std::time::Duration;

use minidlt_services::clock;
use openidconnect::{AdditionalClaims, IdTokenClaims, core::CoreGenderClaim};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// Limit: how far the provider's clock may be ahead. A token that begins later than that is
/// refused.
const PROVIDER_CLOCK: Duration = Duration::from_secs(60);

pub type Claims = IdTokenClaims<ExtraClaims, CoreGenderClaim>;

/// Claims that are only shown may have any type, so that an odd one locks nobody out.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct ExtraClaims {
    /// In seconds since 1970.
    nbf: Option<f64>,
    /// The user principal name of AD FS and Entra ID.
    upn: Value,
    /// Entra ID sends no `email_verified`. This optional claim says that the owner of the address's
    /// domain is verified.
    xms_edov: Value,
}

impl AdditionalClaims for ExtraClaims {}

pub fn is_ahead(claims: &Claims) -> bool {
    let latest = Duration::from_millis(clock::now().millis()) + PROVIDER_CLOCK;
    claims.additional_claims().nbf.is_some_and(|begin| begin > latest.as_secs_f64())
}

/// An ID token with several audiences must name the client as its authorised party (OpenID Connect
/// Core, 3.1.3.7).
pub fn is_issued_to(claims: &Claims, client: &str) -> bool {
    claims.audiences().iter().all(|audience| audience.as_str() == client)
        || claims.authorized_party().is_some_and(|party| party.as_str() == client)
}

/// The account's name, for whoever confirms an invitation. It grants nothing: only the subject
/// identifies an account.
pub fn account_name(claims: &Claims) -> String {
    let ExtraClaims { upn, xms_edov, .. } = claims.additional_claims();
    let is_verified = claims.email_verified().or(xms_edov.as_bool()) == Some(true);
    // At some providers, people can enter any address, also as their user name.
    let (name, caveat) = match (claims.email(), upn.as_str()) {
        (Some(email), _) if is_verified => (email.as_str(), ""),
        (_, Some(upn)) => (upn, " (user name)"),
        (Some(email), None) => (email.as_str(), " (not verified)"),
        (None, None) => (claims.subject().as_str(), ""),
    };
    format!("{name:.256}{caveat}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn claims_may_have_times_and_booleans_as_text() {
        for (verified, name) in [("true", "a@x"), ("false", "a@x (not verified)")] {
            let claims = serde_json::json!({
                "iss": "https://x", "aud": "c", "sub": "4711", "iat": 0, "exp": 1,
                "auth_time": "2026-01-04T10:00:00.123Z", "email": "a@x", "email_verified": verified,
            });
            assert_eq!(account_name(&serde_json::from_str(&claims.to_string()).unwrap()), name);
        }
    }

    #[test]
    fn account_name_passes_for_an_address_only_if_that_is_verified() {
        for (more, name) in [
            (r#""email": "a@x", "email_verified": true, "upn": "u@x""#, "a@x"),
            (r#""email": "a@x", "xms_edov": true"#, "a@x"),
            (r#""email": "a@x""#, "a@x (not verified)"),
            (r#""email": "a@x", "xms_edov": false"#, "a@x (not verified)"),
            (r#""email": "a@x", "email_verified": false, "xms_edov": true"#, "a@x (not verified)"),
            (r#""email": "a@x", "upn": "u@x""#, "u@x (user name)"),
            (r#""upn": "u@x""#, "u@x (user name)"),
            (r#""upn": [], "xms_edov": "no""#, "4711"),
        ] {
            let claims = format!(
                r#"{{"iss": "https://x", "aud": "c", "sub": "4711", "iat": 0, "exp": 1, {more}}}"#
            );
            assert_eq!(account_name(&serde_json::from_str(&claims).unwrap()), name, "{more}");
        }
    }
}
