//! AlterClientQuotas: sets and removes quotas of users, client ids and addresses (KIP-546; Kafka: `ClientQuotaControlManager`).
//!
//! Deliberate difference: the name of an `ip` entity must be an address. Kafka also resolves host names.

use std::{collections::BTreeMap, net::IpAddr};

use kafka_protocol::{
    messages::{
        AlterClientQuotasRequest, AlterClientQuotasResponse,
        alter_client_quotas_request::{self, OpData},
        alter_client_quotas_response::{EntityData, EntryData},
    },
    protocol::StrBytes,
};
use store::QuotaEntity;
use tracing::info;
use wire::ErrorCode;

use crate::{
    acl::{Operation, Resource},
    api::RequestContext,
    error::{ApiError, Refusal},
    quotas::Quota,
};

pub(super) async fn handle(
    ctx: &RequestContext,
    _version: i16,
    request: &AlterClientQuotasRequest,
) -> Result<AlterClientQuotasResponse, ApiError> {
    ctx.client().authorize(Operation::AlterConfigs, Resource::Cluster)?;
    let mut entries = Vec::with_capacity(request.entries.len());
    let mut seen = Vec::with_capacity(request.entries.len());
    for entry in &request.entries {
        let result = match Alteration::new(entry) {
            Ok(alteration) if seen.contains(&alteration.entity) => {
                Err(Refusal::invalid_request("the quota entity appears more than once in the request".to_owned()))
            }
            Ok(alteration) => {
                let altered = alter(ctx, &alteration, request.validate_only).await;
                seen.push(alteration.entity);
                altered
            }
            Err(refusal) => Err(refusal),
        };
        entries.push(answered(entry, result));
    }
    if !request.validate_only {
        // This gateway applies the change before it responds. The others poll for it.
        ctx.shared.reload_client_settings().await?;
    }
    Ok(AlterClientQuotasResponse::default().with_entries(entries))
}

pub(super) fn error_response(
    _version: i16,
    request: &AlterClientQuotasRequest,
    code: ErrorCode,
) -> AlterClientQuotasResponse {
    let entries = request.entries.iter().map(|entry| answered(entry, Err(Refusal::from(code))));
    AlterClientQuotasResponse::default().with_entries(entries.collect())
}

fn answered(entry: &alter_client_quotas_request::EntryData, result: Result<(), Refusal>) -> EntryData {
    let (code, message) = Refusal::told(result);
    let entity = entry.entity.iter().map(|part| {
        EntityData::default().with_entity_type(part.entity_type.clone()).with_entity_name(part.entity_name.clone())
    });
    EntryData::default().with_error_code(code).with_error_message(message).with_entity(entity.collect())
}

struct Alteration {
    entity: QuotaEntity,
    set: BTreeMap<String, f64>,
    remove: Vec<String>,
}

async fn alter(ctx: &RequestContext, alteration: &Alteration, validate_only: bool) -> Result<(), Refusal> {
    if validate_only {
        return Ok(());
    }
    let Alteration { entity, set, remove } = alteration;
    let altered = ctx.shared.store.catalog.alter_client_quota(entity, set, remove).await;
    altered.map_err(|error| ctx.caller().refusal(&error))?;
    let (peer, principal) = (ctx.session.peer, ctx.session.principal());
    info!(?entity, ?set, ?remove, %peer, %principal, "client quotas changed");
    Ok(())
}

impl Alteration {
    fn new(entry: &alter_client_quotas_request::EntryData) -> Result<Self, Refusal> {
        let mut entity = QuotaEntity::new();
        for part in &entry.entity {
            let (kind, name) = (part.entity_type.as_str(), part.entity_name.as_ref().map(StrBytes::as_str));
            if let Some(name) = name.filter(|name| kind == "ip" && name.parse::<IpAddr>().is_err()) {
                return Err(Refusal::invalid_request(format!("{name} is not a valid IP address")));
            }
            if !["user", "client-id", "ip"].contains(&kind) {
                return Err(Refusal::invalid_request(format!(
                    "unsupported quota entity type {kind}; use user, client-id or ip"
                )));
            }
            if name == Some("") {
                return Err(Refusal::invalid_request(format!("the {kind} name of a quota entity must not be empty")));
            }
            if entity.insert(kind.to_owned(), name.map(str::to_owned)).is_some() {
                return Err(Refusal::invalid_request(format!(
                    "entity type {kind} appears more than once in the quota entity"
                )));
            }
        }
        if entity.is_empty() {
            return Err(Refusal::invalid_request(
                "the quota entity is empty; specify a user, a client-id, both or an ip".to_owned(),
            ));
        }
        if entity.contains_key("ip") && entity.len() > 1 {
            return Err(Refusal::invalid_request("entity type ip cannot be combined with user or client-id"));
        }
        let mut alteration = Self { entity, set: BTreeMap::new(), remove: Vec::new() };
        for op in &entry.ops {
            alteration.add(op)?;
        }
        Ok(alteration)
    }

    fn add(&mut self, op: &OpData) -> Result<(), Refusal> {
        let name = op.key.as_str();
        if self.set.contains_key(name) || self.remove.iter().any(|removed| removed == name) {
            return Err(Refusal::invalid_request(format!("quota {name} appears more than once for the same entity")));
        }
        if op.remove {
            self.remove.push(name.to_owned());
            return Ok(());
        }
        let supported =
            || Quota::ALL.into_iter().filter(|quota| quota.is_for_addresses() == self.entity.contains_key("ip"));
        let Some(quota) = supported().find(|quota| quota.name == name) else {
            let known = supported().map(|quota| quota.name).collect::<Vec<_>>().join(", ");
            return Err(Refusal::invalid_request(format!(
                "quota {name} is not supported; the supported quotas for this entity are {known}"
            )));
        };
        if !op.value.is_finite() || op.value <= 0.0 {
            return Err(Refusal::invalid_request(format!("quota {name} must be greater than 0")));
        }
        if quota.is_integral && op.value.fract() != 0.0 {
            return Err(Refusal::invalid_request(format!("quota {name} must be an integer")));
        }
        self.set.insert(name.to_owned(), op.value);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use kafka_protocol::messages::alter_client_quotas_request::EntityData;

    use super::*;

    fn refusal(entity: &[(&'static str, Option<&'static str>)], ops: &[(&'static str, f64)]) -> Option<String> {
        let entity = entity.iter().map(|(kind, name)| {
            EntityData::default()
                .with_entity_type(StrBytes::from_static_str(kind))
                .with_entity_name(name.map(StrBytes::from_static_str))
        });
        let ops = ops
            .iter()
            .map(|(key, value)| OpData::default().with_key(StrBytes::from_static_str(key)).with_value(*value));
        let entry =
            alter_client_quotas_request::EntryData::default().with_entity(entity.collect()).with_ops(ops.collect());
        Alteration::new(&entry).err().map(|refusal| refusal.message)
    }

    #[test]
    fn only_what_is_seen_to_can_be_set() {
        let (user, fine) = (("user", Some("u")), ("producer_byte_rate", 1.0));
        assert_eq!(refusal(&[user, ("client-id", None)], &[fine, ("request_percentage", 0.5)]), None);
        for (entity, ops) in [
            (&[][..], &[fine][..]),
            (&[("ip", Some("127.0.0.1"))], &[fine]),
            (&[("ip", Some("a host"))], &[("connection_creation_rate", 1.0)]),
            (&[user, ("ip", None)], &[]),
            (&[("group", Some("g"))], &[fine]),
            (&[("user", Some(""))], &[fine]),
            (&[user, user], &[fine]),
            (&[user], &[fine, fine]),
            (&[user], &[("connection_creation_rate", 1.0)]),
            (&[user], &[("producer_byte_rate", 1.5)]),
            (&[user], &[("producer_byte_rate", 0.0)]),
            (&[user], &[("request_percentage", f64::NAN)]),
        ] {
            assert!(refusal(entity, ops).is_some(), "{entity:?} {ops:?}");
        }
    }
}
