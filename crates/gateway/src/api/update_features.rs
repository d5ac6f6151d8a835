//! UpdateFeatures: each feature stays at its level (KIP-584; Kafka: `FeatureControlManager.updateFeature`).
//!
//! So a request is right that asks for what is, or for nothing. As in Kafka, there are results per feature in versions below 2
//! alone, and only where all is well.

use kafka_protocol::{
    messages::{
        UpdateFeaturesRequest, UpdateFeaturesResponse, update_features_request::FeatureUpdateKey,
        update_features_response::UpdatableFeatureResult,
    },
    protocol::StrBytes,
};
use wire::ErrorCode;

use super::api_versions::FEATURES;
use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::ApiError,
};

/// First version that tells nothing of each feature.
const WITHOUT_RESULTS: i16 = 2;

pub(super) async fn handle(
    ctx: &RequestContext,
    version: i16,
    request: &UpdateFeaturesRequest,
) -> Result<UpdateFeaturesResponse, ApiError> {
    ctx.client().authorize(Operation::Alter, Resource::Cluster)?;
    let refused = request.feature_updates.iter().find_map(|update| Some((update, reason(update)?)));
    let Some((update, reason)) = refused else {
        let done = |update: &FeatureUpdateKey| {
            UpdatableFeatureResult::default().with_feature(update.feature.clone()).with_error_message(None)
        };
        let updates = request.feature_updates.iter().filter(|_| version < WITHOUT_RESULTS);
        return Ok(UpdateFeaturesResponse::default()
            .with_error_message(None)
            .with_results(updates.map(done).collect()));
    };
    let (level, feature) = (update.max_version_level, update.feature.as_str());
    let message = format!("Invalid update version {level} for feature {feature}. {reason}");
    Ok(UpdateFeaturesResponse::default()
        .with_error_code(ErrorCode::InvalidUpdateVersion.code())
        .with_error_message(Some(StrBytes::from_string(message))))
}

/// Why a feature cannot be set so.
fn reason(update: &FeatureUpdateKey) -> Option<String> {
    match FEATURES.iter().find(|(name, _)| *name == update.feature.as_str()) {
        Some((_, level)) if *level == update.max_version_level => None,
        Some((_, level)) => Some(format!("The gateway supports only version {level}.")),
        None => Some("This broker does not support this feature.".to_owned()),
    }
}

pub(super) fn error_response(
    _version: i16,
    _request: &UpdateFeaturesRequest,
    code: ErrorCode,
) -> UpdateFeaturesResponse {
    UpdateFeaturesResponse::default()
        .with_error_code(code.code())
        .with_error_message(Some(StrBytes::from_static_str(code.message())))
}
