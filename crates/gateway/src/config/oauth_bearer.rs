use std::{fs, path::PathBuf};

use clap::{Args, builder::NonEmptyStringValueParser};
use url::Url;

use super::Contradiction;

/// What a token of OAUTHBEARER needs to be taken.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "SASL/OAUTHBEARER")]
pub struct OauthBearerConfig {
    /// Where the keys are by which tokens are signed, a JSON Web Key Set: https://HOST/PATH or file:///PATH. Read again every
    /// hour, and when a token names another key [sasl.oauthbearer.jwks.endpoint.url]
    #[arg(long, value_name = "URL", value_parser = keys_url)]
    pub sasl_oauthbearer_jwks_endpoint_url: Option<String>,

    /// Who must have issued a token: its claim iss [sasl.oauthbearer.expected.issuer]
    #[arg(long, value_name = "ISSUER")]
    pub sasl_oauthbearer_expected_issuer: Option<String>,

    /// Whom a token must be for: its claim aud has one of these, with commas between [sasl.oauthbearer.expected.audience]
    #[arg(long, value_delimiter = ',', value_name = "AUDIENCE")]
    pub sasl_oauthbearer_expected_audience: Vec<String>,

    /// Scope that a token must have in the claim named by --sasl-oauthbearer-scope-claim
    #[arg(long, value_name = "SCOPE")]
    pub sasl_oauthbearer_required_scope: Option<String>,

    /// Claim that holds a token's scopes, as a space-separated string or an array. Okta and Microsoft Entra ID use scp
    /// [sasl.oauthbearer.scope.claim.name]
    #[arg(long, default_value = "scope", value_name = "CLAIM", value_parser = NonEmptyStringValueParser::new())]
    pub sasl_oauthbearer_scope_claim: String,

    /// The claim that is the user's name [sasl.oauthbearer.sub.claim.name]
    #[arg(long, default_value = "sub", value_name = "CLAIM")]
    pub sasl_oauthbearer_sub_claim: String,

    /// Seconds by which the clocks of the issuer and of the gateway may differ [sasl.oauthbearer.clock.skew.seconds]
    #[arg(long, default_value_t = 30, value_name = "S", value_parser = clap::value_parser!(u32).range(0..=3_600))]
    pub sasl_oauthbearer_clock_skew_seconds: u32,

    /// Believe tokens whatever their signature: everybody is who he says he is. For trials alone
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
            "OAUTHBEARER needs the keys of who issues tokens: add --sasl-oauthbearer-jwks-endpoint-url URL".to_owned()
        })?;
        Contradiction::unless(!has_keys || !self.sasl_oauthbearer_unsecured, || {
            "--sasl-oauthbearer-unsecured looks at no keys: leave out --sasl-oauthbearer-jwks-endpoint-url".to_owned()
        })
    }
}

fn keys_url(url: &str) -> Result<String, String> {
    match OauthBearerConfig::jwks_path(url) {
        Some(path) => {
            fs::metadata(&path).map(|_| url.to_owned()).map_err(|error| format!("{}: {error}", path.display()))
        }
        None if url.starts_with("https://") || url.starts_with("http://") => Ok(url.to_owned()),
        None => Err("it begins with https:// or file:///".to_owned()),
    }
}
