//! `check`: is the database usable, and if not, what is missing.

use gateway::{
    check_certificates,
    config::{Config, ListenerConfig, ServerConfig},
    declared_topics, diagnostics,
};
use store::{Store, StoreConfig};

use crate::{failure::Failure, output};

pub(crate) async fn run(config: Config) -> Result<(), Failure> {
    let Config { store: StoreConfig { postgres, replicas, .. }, server } = config;
    let declared = declared_topics::read(&server.topics.declared).map_err(Failure::refused)?;
    check_certificates(&server).map_err(Failure::refused)?;
    let store = Store::connect(StoreConfig { postgres: postgres.clone(), replicas, ..StoreConfig::default() });
    let store = store.map_err(Failure::refused)?;
    let setup = diagnostics::check_setup(&store, &server).await.map_err(Failure::failed)?;
    let mut lines = vec![
        format!("gateway     {}", env!("CARGO_PKG_VERSION")),
        format!("PostgreSQL  {}", setup.server_version),
        format!("tables      {}.{}_*", postgres.schema, postgres.table_prefix),
    ];
    lines.extend(of_listeners(&server)?);
    lines.extend(setup.findings.iter().map(ToString::to_string));
    if setup.is_usable {
        // Printed now, because the queries below can fail without the privileges that these lines name.
        output::print(&std::mem::take(&mut lines))?;
        let findings = diagnostics::check_data(&store, &declared).await.map_err(Failure::failed)?;
        lines.extend(findings.iter().map(ToString::to_string));
        lines.push("usable".to_owned());
    }
    store.close().await;
    output::print(&lines)?;
    if setup.is_usable {
        Ok(())
    } else {
        Err(Failure::failed("the database is not usable; fix the items listed as \"missing\" or \"unsafe\""))
    }
}

/// Where clients would come in, and where anybody could.
fn of_listeners(server: &ServerConfig) -> Result<Vec<String>, Failure> {
    let listeners = server.listeners().map_err(Failure::refused)?;
    let line = |listener: &ListenerConfig| {
        let is_open = !listener.listen.resolve().is_ok_and(|address| address.ip().is_loopback())
            && !server.requires_authentication(&listener.name, listener.protocol);
        let warning = if is_open { ", accepts unauthenticated remote clients: see docs/security.md" } else { "" };
        format!("listener    {}://{}{warning}", listener.name, listener.listen)
    };
    Ok(listeners.iter().map(line).collect())
}
