//! DescribeClientQuotas: the quotas that are set, by user and client id (KIP-546; Kafka: `ClientQuotasImage.describe`).
//!
//! Each component of the filter asks for one type of entity: with that name, with the default, or with any of both.
//! `strict` leaves out what is also for a type that no component names. There are none for addresses.

use std::collections::HashMap;

use kafka_protocol::{
    messages::{
        DescribeClientQuotasRequest, DescribeClientQuotasResponse,
        describe_client_quotas_request::ComponentData,
        describe_client_quotas_response::{EntityData, EntryData, ValueData},
    },
    protocol::StrBytes,
};
use store::{ClientQuota, QuotaEntity};
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::{ApiError, Refusal},
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &DescribeClientQuotasRequest,
) -> Result<DescribeClientQuotasResponse, ApiError> {
    ctx.client().authorize(Operation::DescribeConfigs, Resource::Cluster)?;
    let filter = match Filter::new(request) {
        Ok(filter) => filter,
        Err(refusal) => return Ok(failed(refusal)),
    };
    let quotas = ctx.shared.store.catalog.client_settings().await?.quotas;
    let entries = quotas.into_iter().filter(|quota| filter.passes(&quota.entity)).map(entry);
    Ok(DescribeClientQuotasResponse::default().with_error_message(None).with_entries(Some(entries.collect())))
}

pub(super) fn error_response(
    _version: i16,
    _request: &DescribeClientQuotasRequest,
    code: ErrorCode,
) -> DescribeClientQuotasResponse {
    failed(Refusal::from(code))
}

fn failed(refusal: Refusal) -> DescribeClientQuotasResponse {
    DescribeClientQuotasResponse::default()
        .with_error_code(refusal.code.code())
        .with_error_message(Some(StrBytes::from_string(refusal.message)))
        .with_entries(None)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Match<'r> {
    Name(&'r str),
    Default,
    Any,
}

impl<'r> Match<'r> {
    fn new(component: &'r ComponentData) -> Option<Self> {
        match (component.match_type, component._match.as_deref()) {
            (0, Some(name)) => Some(Self::Name(name)),
            (1, None) => Some(Self::Default),
            (2, None) => Some(Self::Any),
            _ => None,
        }
    }

    fn passes(self, name: Option<&str>) -> bool {
        match self {
            Self::Name(wanted) => name == Some(wanted),
            Self::Default => name.is_none(),
            Self::Any => true,
        }
    }
}

struct Filter<'r> {
    by_type: HashMap<&'r str, Match<'r>>,
    strict: bool,
}

impl<'r> Filter<'r> {
    fn new(request: &'r DescribeClientQuotasRequest) -> Result<Self, Refusal> {
        let refuse = |code, message: String| Err(Refusal::new(code, message));
        let mut by_type = HashMap::new();
        for component in &request.components {
            let kind = component.entity_type.as_str();
            if kind.is_empty() || by_type.contains_key(kind) {
                return refuse(
                    ErrorCode::InvalidRequest,
                    format!("entity type {kind:?} is empty or appears more than once in the filter"),
                );
            }
            if !["user", "client-id", "ip"].contains(&kind) {
                return refuse(
                    ErrorCode::UnsupportedVersion,
                    format!("unsupported quota entity type {kind}; use user, client-id or ip"),
                );
            }
            let Some(wanted) = Match::new(component) else {
                let reason = format!(
                    "invalid filter for {kind} with match type {}: type 0 (exact) requires a name, and types 1 \
                     (default) and 2 (any) must not have one",
                    component.match_type
                );
                return refuse(ErrorCode::InvalidRequest, reason);
            };
            by_type.insert(kind, wanted);
        }
        if by_type.contains_key("ip") && by_type.len() > 1 {
            return refuse(
                ErrorCode::InvalidRequest,
                "entity type ip cannot be combined with user or client-id".to_owned(),
            );
        }
        Ok(Self { by_type, strict: request.strict })
    }

    fn passes(&self, entity: &QuotaEntity) -> bool {
        let all = self.by_type.iter().all(|(kind, wanted)| {
            let named = entity.get(*kind);
            named.is_some_and(|name| wanted.passes(name.as_deref()))
        });
        all && (!self.strict || entity.len() == self.by_type.len())
    }
}

fn entry(quota: ClientQuota) -> EntryData {
    let entity = quota.entity.into_iter().map(|(kind, name)| {
        EntityData::default()
            .with_entity_type(StrBytes::from_string(kind))
            .with_entity_name(name.map(StrBytes::from_string))
    });
    let values = quota
        .quotas
        .into_iter()
        .map(|(name, value)| ValueData::default().with_key(StrBytes::from_string(name)).with_value(value));
    EntryData::default().with_entity(entity.collect()).with_values(values.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn component(kind: &'static str, match_type: i8, name: Option<&'static str>) -> ComponentData {
        ComponentData::default()
            .with_entity_type(kind.into())
            .with_match_type(match_type)
            .with_match(name.map(StrBytes::from_static_str))
    }

    fn passing(components: Vec<ComponentData>, strict: bool) -> Result<String, ErrorCode> {
        let entity = |user: Option<Option<&str>>, client: Option<Option<&str>>| {
            let parts = [("user", user), ("client-id", client)].into_iter();
            parts.filter_map(|(kind, name)| Some((kind.to_owned(), name?.map(str::to_owned)))).collect::<QuotaEntity>()
        };
        let entities = [
            ('a', entity(Some(Some("u")), None)),
            ('b', entity(Some(None), None)),
            ('c', entity(Some(Some("u")), Some(Some("c")))),
            ('d', entity(None, Some(None))),
        ];
        let request = DescribeClientQuotasRequest::default().with_components(components).with_strict(strict);
        let filter = Filter::new(&request).map_err(|refusal| refusal.code)?;
        Ok(entities.iter().filter(|(_, entity)| filter.passes(entity)).map(|(name, _)| name).collect())
    }

    #[test]
    fn filters_are_kafkas() {
        for (components, lenient, strict) in [
            (vec![], "abcd", ""),
            (vec![component("user", 0, Some("u"))], "ac", "a"),
            (vec![component("user", 1, None)], "b", "b"),
            (vec![component("user", 2, None)], "abc", "ab"),
            (vec![component("user", 0, Some("u")), component("client-id", 2, None)], "c", "c"),
            (vec![component("ip", 2, None)], "", ""),
        ] {
            assert_eq!(passing(components.clone(), false).unwrap(), lenient, "{components:?}");
            assert_eq!(passing(components.clone(), true).unwrap(), strict, "{components:?}");
        }
        for (components, code) in [
            (vec![component("", 2, None)], ErrorCode::InvalidRequest),
            (vec![component("group", 2, None)], ErrorCode::UnsupportedVersion),
            (vec![component("user", 2, None), component("user", 2, None)], ErrorCode::InvalidRequest),
            (vec![component("user", 0, None)], ErrorCode::InvalidRequest),
            (vec![component("user", 1, Some("u"))], ErrorCode::InvalidRequest),
            (vec![component("user", 3, None)], ErrorCode::InvalidRequest),
            (vec![component("user", 2, None), component("ip", 2, None)], ErrorCode::InvalidRequest),
        ] {
            assert_eq!(passing(components.clone(), false), Err(code), "{components:?}");
        }
    }
}
