//! Completes `listeners` and `advertised.listeners` as Kafka and its images do, and removes controller listeners.

use super::{
    options::Options,
    settings::{Setting, Settings},
};

const LISTENERS: &str = "listeners";
const ADVERTISED: &str = "advertised.listeners";
const PROTOCOLS: &str = "listener.security.protocol.map";

/// The settings that determine the listeners' names, addresses and protocols.
pub(super) const SETTINGS: [&str; 3] = [LISTENERS, ADVERTISED, PROTOCOLS];

/// An upper-case name and `HOST:PORT`.
type Listener = (String, String);

/// The listener of a configuration that defines none.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Fallback {
    /// The gateway's default, so that an incomplete file does not open `serve` to the network.
    Loopback,
    /// All interfaces, advertised as `localhost`, as in Apache's image.
    Localhost,
    /// All interfaces, advertised under the host name, as in Bitnami's image.
    HostName,
}

/// Returns the names that the settings mention but that do not become listeners.
pub(super) fn complete(settings: &mut Settings, options: &Options, fallback: Fallback) -> Result<Vec<String>, String> {
    let mut inactive: Vec<String> = Vec::new();
    if let Some(map) = settings.get(PROTOCOLS) {
        inactive.extend(map.items().filter_map(|item| Some(item.split_once(':')?.0.to_uppercase())));
        settings.set(PROTOCOLS, map.with(map.items().collect::<Vec<_>>().join(",")));
    }
    // The default of confluentinc/confluent-local.
    settings.set_default(PROTOCOLS, Setting::new("PLAINTEXT_HOST:PLAINTEXT", PROTOCOLS));
    apply_host_and_port(settings);
    let own_listen = options.own_value("listen").map(|value| parse(value.split(',')));
    let advertised = match options.own_value("advertise") {
        Some(value) => Some(Setting::new(value, "--advertise")),
        None => settings.take(ADVERTISED),
    };
    let mut advertised_list = advertised.iter().flat_map(|setting| parse(setting.items())).collect::<Vec<_>>();
    let controllers = controller_names(settings, &advertised_list);
    advertised_list.retain(|(name, _)| !controllers.contains(name));

    let (listen, mut list) = match (settings.take(LISTENERS), &advertised) {
        (Some(setting), _) => (setting.clone(), parse(setting.items())),
        // Our own --advertise is often a published port, which says nothing about the port to bind.
        (None, Some(setting)) if options.own_value("advertise").is_none() => {
            let on_all_interfaces = |(name, address): &Listener| (name.clone(), format!(":{}", port(address)));
            (setting.clone(), advertised_list.iter().map(on_all_interfaces).collect())
        }
        (None, _) if fallback == Fallback::Loopback => return Ok(inactive),
        (None, _) => {
            if fallback == Fallback::Localhost && own_listen.is_none() && advertised.is_none() {
                settings.set(ADVERTISED, Setting::new("PLAINTEXT://localhost:9092", ADVERTISED));
            }
            (Setting::new("PLAINTEXT://:9092", LISTENERS), parse(["PLAINTEXT://:9092"]))
        }
    };
    inactive.extend(list.iter().chain(&advertised_list).map(|(name, _)| name.clone()).chain(controllers.clone()));
    list.retain(|(name, _)| !controllers.contains(name));
    match &own_listen {
        Some(own) => advertised_list.retain(|(name, _)| own.iter().any(|(own_name, _)| own_name == name)),
        None if list.is_empty() => return Err(listen.invalid("a broker needs a listener that is not a controller's")),
        None => settings.set(LISTENERS, listen.with(join(&list))),
    }
    if let Some(advertised) = advertised.filter(|_| !advertised_list.is_empty()) {
        settings.set(ADVERTISED, advertised.with(join(&advertised_list)));
    }
    Ok(inactive)
}

/// The settings that preceded `listeners`, which wurstmeister's image still uses.
fn apply_host_and_port(settings: &mut Settings) {
    let value = |setting: &Option<Setting>, default: &str| setting.as_ref().map_or(default, |s| &s.value).to_owned();
    if settings.get(LISTENERS).is_some() || settings.get(ADVERTISED).is_some() {
        return;
    }
    let (host, port) = (settings.take("host.name"), settings.take("port"));
    let (advertised_host, advertised_port) = (settings.take("advertised.host.name"), settings.take("advertised.port"));
    let (host_text, port_text) = (value(&host, ""), value(&port, "9092"));
    let advertised = advertised_host.as_ref().or(advertised_port.as_ref());
    if let Some(origin) = port.as_ref().or(host.as_ref()).or(advertised) {
        settings.set(LISTENERS, origin.with(format!("PLAINTEXT://{host_text}:{port_text}")));
    }
    if let Some(origin) = advertised {
        let (host, port) = (value(&advertised_host, &host_text), value(&advertised_port, &port_text));
        settings.set(ADVERTISED, origin.with(format!("PLAINTEXT://{host}:{port}")));
    }
}

/// The images' default configurations call the controller listener `CONTROLLER`.
fn controller_names(settings: &Settings, advertised: &[Listener]) -> Vec<String> {
    let is_kraft = settings.get("process.roles").is_some();
    match settings.get("controller.listener.names") {
        Some(names) => names.items().map(str::to_uppercase).collect(),
        None if !is_kraft && advertised.iter().any(|(name, _)| name == "CONTROLLER") => Vec::new(),
        None => vec!["CONTROLLER".to_owned()],
    }
}

fn parse<'i>(items: impl IntoIterator<Item = &'i str>) -> Vec<Listener> {
    let listener = |item: &str| {
        let (name, address) = item.trim().split_once("://").unwrap_or(("PLAINTEXT", item.trim()));
        (name.to_uppercase(), address.to_owned())
    };
    items.into_iter().map(listener).collect()
}

fn port(address: &str) -> &str {
    address.rsplit(':').next().unwrap_or_default()
}

fn join(listeners: &[Listener]) -> String {
    listeners.iter().map(|(name, address)| format!("{name}://{address}")).collect::<Vec<_>>().join(",")
}
