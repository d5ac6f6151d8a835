//! ApiVersions: which APIs and versions this broker speaks.
//!
//! Answered from the list of `api.rs`; needs no database. An unsupported version gets a v0
//! answer with error 35 and only the entry of key 18, from which the client takes the version to
//! try next (KIP-511; Kafka: `ApiVersionsRequest.getErrorResponse`). From v3 on the client names
//! its software, and a name outside Kafka's pattern is INVALID_REQUEST (`ApiVersionsRequest.isValid`).
//! Of the features `transaction.version` 2 (KIP-890) has producers need fewer requests for a transaction; clients that do not know
//! it do as before. `metadata.version` is by what tools find out what a cluster can do.

use kafka_protocol::{
    messages::{
        ApiKey, ApiVersionsRequest, ApiVersionsResponse,
        api_versions_response::{ApiVersion, FinalizedFeatureKey, SupportedFeatureKey},
    },
    protocol::StrBytes,
};
use wire::ErrorCode;
use wire::messages::ResponseKind;

use super::{APIS, Api};
use crate::{api::RequestContext, error::ApiError};

/// Names of features and the level that each has, always: KIP-848's, 4.0-IV3's (Kafka: `MetadataVersion`), share
/// groups with dead letters (KIP-1191) and KIP-890's.
pub(super) const FEATURES: [(&str, i16); 4] =
    [("group.version", 1), ("metadata.version", 25), ("share.version", 2), ("transaction.version", 2)];

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &ApiVersionsRequest,
) -> Result<ApiVersionsResponse, ApiError> {
    let named = [&request.client_software_name, &request.client_software_version];
    if version >= 3 && !named.iter().all(|text| is_software_name(text)) {
        return Ok(error_response(version, request, ErrorCode::InvalidRequest));
    }
    if version >= 3 {
        ctx.session.set_software(&request.client_software_name, &request.client_software_version);
    }
    // Else each client would ask at once, and librdkafka log the id that it gets. Kafka tells of them where a broker has a
    // plugin that takes the metrics (`ApiVersionManager`).
    let has_subscriptions = ctx.shared.metrics.clients.has_subscriptions();
    let told = APIS.iter().filter(|api| has_subscriptions || !is_for_telemetry(api));
    let supported = FEATURES.map(|(name, level)| {
        let feature = SupportedFeatureKey::default().with_name(StrBytes::from_static_str(name));
        feature.with_min_version(level).with_max_version(level)
    });
    let finalized = FEATURES.map(|(name, level)| {
        let feature = FinalizedFeatureKey::default().with_name(StrBytes::from_static_str(name));
        feature.with_min_version_level(level).with_max_version_level(level)
    });
    Ok(ApiVersionsResponse::default()
        .with_api_keys(told.map(entry).collect())
        .with_supported_features(supported.into())
        .with_finalized_features(finalized.into())
        // Clients take it for newer than what they know, which is −1.
        .with_finalized_features_epoch(0))
}

pub(super) fn error_response(_version: i16, _request: &ApiVersionsRequest, code: ErrorCode) -> ApiVersionsResponse {
    ApiVersionsResponse::default().with_error_code(code.code())
}

/// The answer, in version 0, to a version that is not served.
pub(crate) fn unsupported_version(own: &Api) -> ResponseKind {
    ResponseKind::ApiVersions(
        ApiVersionsResponse::default()
            .with_error_code(ErrorCode::UnsupportedVersion.code())
            .with_api_keys(vec![entry(own)]),
    )
}

fn is_for_telemetry(api: &Api) -> bool {
    [ApiKey::GetTelemetrySubscriptions, ApiKey::PushTelemetry].iter().any(|key| *key as i16 == api.key)
}

fn entry(api: &Api) -> ApiVersion {
    ApiVersion::default().with_api_key(api.key).with_min_version(api.min).with_max_version(api.max)
}

/// Kafka's pattern: `[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?`.
fn is_software_name(text: &str) -> bool {
    let bytes = text.as_bytes();
    let (Some(first), Some(last)) = (bytes.first(), bytes.last()) else {
        return false;
    };
    first.is_ascii_alphanumeric()
        && last.is_ascii_alphanumeric()
        && bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn software_names_follow_kafkas_pattern() {
        for good in ["librdkafka", "apache-kafka-java", "4.1.0", "a", "1"] {
            assert!(is_software_name(good), "{good}");
        }
        for bad in ["", "-a", "a-", ".", "a b", "a_b", "é"] {
            assert!(!is_software_name(bad), "{bad}");
        }
    }

    #[test]
    fn an_unsupported_version_lists_only_itself() {
        let own = crate::api::find(ApiKey::ApiVersions as i16).unwrap();
        let ResponseKind::ApiVersions(response) = unsupported_version(own) else { unreachable!() };
        assert_eq!(response.error_code, 35);
        assert_eq!(response.api_keys.len(), 1);
        assert_eq!((response.api_keys[0].api_key, response.api_keys[0].max_version), (18, 4));
    }
}
