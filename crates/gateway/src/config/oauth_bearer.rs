use std::{fs, path::PathBuf};

use clap::{Args, builder::NonEmptyStringValueParser};
use url::Url;

use super::Contradiction;

/// What a token of OAUTHBEARER needs to be taken.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "SASL/OAUTHBEARER")]
pub struct OauthBearerConfig {
    /// URL of the JSON Web Key Set (JWKS) for verifying tokens (Kafka: `sasl.oauthbearer.jwks.endpoint.url`)
    ///
    /// Accepts `https://`, `http://` and `file:` URLs. The keys are reloaded every hour and when a token has an unknown
    /// key ID.
    #[arg(long, value_name = "URL", value_parser = keys_url)]
    pub sasl_oauthbearer_jwks_endpoint_url: Option<String>,

    /// Required value of a token's `iss` claim (Kafka: `sasl.oauthbearer.expected.issuer`)
    ///
    /// If it is not set, the issuer is not checked.
    #[arg(long, value_name = "ISSUER")]
    pub sasl_oauthbearer_expected_issuer: Option<String>,

    /// Comma-separated audiences, one of which must be in a token's `aud` claim
    /// (Kafka: `sasl.oauthbearer.expected.audience`)
    ///
    /// If it is not set, tokens issued for other applications are accepted too.
    #[arg(long, value_delimiter = ',', value_name = "AUDIENCE")]
    pub sasl_oauthbearer_expected_audience: Vec<String>,

    /// Scope that a token must have in the claim named by `--sasl-oauthbearer-scope-claim`
    #[arg(long, value_name = "SCOPE")]
    pub sasl_oauthbearer_required_scope: Option<String>,

    /// Claim that contains a token's scopes (Kafka: `sasl.oauthbearer.scope.claim.name`)
    ///
    /// The claim can be a space-separated string or an array. Okta and Microsoft Entra ID use `scp`.
    #[arg(long, default_value = "scope", value_name = "CLAIM", value_parser = NonEmptyStringValueParser::new())]
    pub sasl_oauthbearer_scope_claim: String,

    /// Claim that contains the user name (Kafka: `sasl.oauthbearer.sub.claim.name`)
    #[arg(long, default_value = "sub", value_name = "CLAIM")]
    pub sasl_oauthbearer_sub_claim: String,

    /// Allowed clock skew between the issuer and the gateway, in seconds (Kafka: `sasl.oauthbearer.clock.skew.seconds`)
    #[arg(long, default_value_t = 30, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(0..=3_600))]
    pub sasl_oauthbearer_clock_skew_seconds: u32,

    /// Disable JWT signature, issuer and audience verification. Any client can impersonate any user. For testing only
    #[arg(long)]
    pub sasl_oauthbearer_unsecured: bool,
}

impl OauthBearerConfig {
    /// The path of a `file:` URL: the literal text after `file://`, or a percent-encoded URL such as Java's `file:/a%20b`.
    pub(crate) fn jwks_path(url: &str) -> Option<PathBuf> {
        let path = url.strip_prefix("file:")?;
        let literal = PathBuf::from(path.strip_prefix("//").unwrap_or(path));
        let decoded = Url::parse(url).ok().and_then(|url| url.to_file_path().ok());
        Some(decoded.filter(|_| !literal.exists()).unwrap_or(literal))
    }

    pub(super) fn check(&self, is_enabled: bool) -> Result<(), Contradiction> {
        let has_keys = self.sasl_oauthbearer_jwks_endpoint_url.is_some();
        Contradiction::unless(!is_enabled || has_keys || self.sasl_oauthbearer_unsecured, || {
            "OAUTHBEARER requires the issuer's public keys; add --sasl-oauthbearer-jwks-endpoint-url URL, or \
             for tests with unsigned tokens, --sasl-oauthbearer-unsecured"
                .to_owned()
        })?;
        Contradiction::unless(!has_keys || !self.sasl_oauthbearer_unsecured, || {
            "--sasl-oauthbearer-unsecured conflicts with --sasl-oauthbearer-jwks-endpoint-url".to_owned()
        })
    }
}

fn keys_url(url: &str) -> Result<String, String> {
    match OauthBearerConfig::jwks_path(url) {
        Some(path) => fs::metadata(&path)
            .map(|_| url.to_owned())
            .map_err(|error| format!("cannot read {}: {error}", path.display())),
        None if url.starts_with("https://") || url.starts_with("http://") => Ok(url.to_owned()),
        None => Err("expected a URL that starts with https://, http:// or file:///".to_owned()),
    }
}
