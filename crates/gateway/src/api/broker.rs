//! Brokers as clients are told of them, the same by Metadata, FindCoordinator and DescribeCluster.

use std::{collections::BTreeMap, sync::Arc};

use kafka_protocol::{messages::BrokerId, protocol::StrBytes};
use store::Leadership;

use crate::{api::RequestContext, config::HostPort};

#[derive(Debug, Clone)]
pub(crate) struct Broker {
    pub(crate) id: BrokerId,
    pub(crate) host: StrBytes,
    pub(crate) port: i32,
    pub(crate) rack: Option<StrBytes>,
}

impl Broker {
    /// As the clients of this request's listener reach it; `None`: it has no such listener.
    pub(crate) fn new(ctx: &RequestContext, node: &store::Node) -> Option<Self> {
        // The registration has the addresses from startup.
        if ctx.shared.config.can_alter_advertised_listeners && node.node_id == ctx.shared.config.node_id {
            return Some(own(ctx));
        }
        let HostPort { host, port } = match node.listeners.get(&ctx.session.listener.name) {
            Some(address) => address.parse().ok()?,
            // Of a version that had one listener.
            None if node.listeners.is_empty() => {
                HostPort { host: node.host.clone(), port: u16::try_from(node.port).ok()? }
            }
            None => return None,
        };
        let rack = node.rack.clone().map(StrBytes::from_string);
        Some(Self { id: BrokerId(node.node_id), host: StrBytes::from_string(host), port: port.into(), rack })
    }
}

/// The gateways among which the leaders are, for the clients of this request's listener: those that have it.
pub(crate) fn leadership(ctx: &RequestContext) -> Option<Arc<Leadership>> {
    let known = ctx.shared.store.cluster.leadership()?;
    let is_reached = |node: &store::Node| Broker::new(ctx, node).is_some();
    if known.leaders.iter().all(is_reached) {
        return Some(known);
    }
    let leaders: Vec<_> = known.leaders.iter().filter(|node| is_reached(node)).cloned().collect();
    (!leaders.is_empty()).then(|| Arc::new(Leadership { epoch: known.epoch, leaders, slots: known.slots.clone() }))
}

/// This gateway, under the address of the listener that the client has come by.
pub(crate) fn own(ctx: &RequestContext) -> Broker {
    let advertised = ctx.session.listener.advertised();
    Broker {
        id: BrokerId(ctx.shared.config.node_id),
        host: StrBytes::from_string(advertised.host),
        port: i32::from(advertised.port),
        rack: ctx.shared.config.broker_rack.clone().map(StrBytes::from_string),
    }
}

/// The gateways that lead, by node id, and this one whether it leads or not, unless it leaves the others.
pub(crate) fn all(ctx: &RequestContext, leadership: Option<&Leadership>) -> Vec<Broker> {
    let leaders = leadership.into_iter().flat_map(|leadership| &leadership.leaders);
    let mut brokers: BTreeMap<i32, Broker> =
        leaders.filter_map(|node| Some((node.node_id, Broker::new(ctx, node)?))).collect();
    if brokers.is_empty() || !ctx.shared.shutdown.is_leaving() {
        brokers.insert(ctx.shared.config.node_id, own(ctx));
    }
    brokers.into_values().collect()
}

/// The one that clients ask for what only a controller does, which any gateway does: this one if it is among them.
pub(crate) fn controller(ctx: &RequestContext, brokers: &[Broker]) -> BrokerId {
    let own = BrokerId(ctx.shared.config.node_id);
    let others = brokers.first().map_or(own, |broker| broker.id);
    if brokers.iter().any(|broker| broker.id == own) { own } else { others }
}
