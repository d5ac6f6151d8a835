//! The quotas of users and clients (KIP-546).

use kafka_protocol::messages::{
    AlterClientQuotasRequest, DescribeClientQuotasRequest,
    alter_client_quotas_request::{EntityData, EntryData, OpData},
    describe_client_quotas_request::ComponentData,
    describe_client_quotas_response,
};

use super::{
    changes::Changes,
    entity::{Entity, EntityType},
};
use crate::{
    client::{Client, text},
    error::{Error, Result, check_message, single},
    output::join,
    tools::shared::java_float,
};

const MATCH_EXACT: i8 = 0;
const MATCH_DEFAULT: i8 = 1;
const MATCH_ANY: i8 = 2;

pub(super) fn describe(client: &mut Client, entities: &[Entity<'_>]) -> Result<()> {
    for entry in fetch(client, entities)? {
        let parts = [("user", "user-principal"), ("client-id", "client-id"), ("ip", "ip")].into_iter().filter_map(
            |(kind, noun)| {
                let name = &entry.entity.iter().find(|part| part.entity_type.as_str() == kind)?.entity_name;
                Some(name.as_ref().map_or_else(|| format!("the default {noun}"), |name| format!("{noun} '{name}'")))
            },
        );
        let values = entry.values.iter().map(|quota| format!("{}={}", quota.key, java_float(quota.value)));
        outln!("Quota configs for {} are {}", join(parts, ", "), join(values, ", "));
    }
    Ok(())
}

pub(super) fn alter(client: &mut Client, entities: &[Entity<'_>], changes: &Changes) -> Result<()> {
    let ops = changes.0.iter().map(|(key, value)| {
        let op = OpData::default().with_key(text(key));
        let Some(value) = value else { return Ok(op.with_remove(true)) };
        Ok(op.with_value(value.parse().map_err(|_| Error::Invalid(format!("the quota {key} must be a number")))?))
    });
    let parts = entities.iter().map(|entity| {
        let name = entity.name.filter(|name| !name.is_empty());
        EntityData::default().with_entity_type(type_name(entity).into()).with_entity_name(name.map(text))
    });
    let entry = EntryData::default().with_entity(parts.collect()).with_ops(ops.collect::<Result<_>>()?);
    let request = AlterClientQuotasRequest::default().with_entries(vec![entry]);
    client.retry(|client| {
        let result = single(client.call_any(&request)?.entries)?;
        check_message(result.error_code, &result.error_message)
    })
}

fn fetch(client: &mut Client, entities: &[Entity<'_>]) -> Result<Vec<describe_client_quotas_response::EntryData>> {
    let components = entities.iter().map(|entity| {
        let (match_type, name) = match entity.name {
            None => (MATCH_ANY, None),
            Some("") => (MATCH_DEFAULT, None),
            Some(name) => (MATCH_EXACT, Some(text(name))),
        };
        ComponentData::default().with_entity_type(type_name(entity).into()).with_match_type(match_type).with_match(name)
    });
    let request = DescribeClientQuotasRequest::default().with_components(components.collect()).with_strict(true);
    client.retry(|client| {
        let response = client.call_any(&request)?;
        check_message(response.error_code, &response.error_message).map(|()| response.entries.unwrap_or_default())
    })
}

fn type_name(entity: &Entity<'_>) -> &'static str {
    if entity.kind == EntityType::Client { "client-id" } else { entity.kind.name() }
}
