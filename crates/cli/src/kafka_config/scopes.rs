//! Settings for one listener, which have the prefix `listener.name.NAME.`.

use std::collections::{BTreeMap, BTreeSet};

use gateway::config::ListenerConfig;

use super::settings::{Setting, Settings, fold};

const PREFIX: &str = "listener.name.";
const MECHANISMS: [&str; 5] = ["plain.", "scram.sha.256.", "scram.sha.512.", "oauthbearer.", "gssapi."];
/// How a listener's settings begin, other than with a mechanism.
const FAMILIES: [&str; 6] = ["ssl.", "sasl.", "max.", "connections.", "principal.", "num."];

/// Each listener's settings, without the prefix.
#[derive(Clone, Default)]
pub(super) struct Scopes {
    by_listener: BTreeMap<String, Settings>,
    /// The settings of listeners that the gateway does not open, such as a controller's.
    inactive: Vec<Setting>,
}

/// Whether listeners can have different values for this setting.
pub(super) fn is_per_listener(name: &str) -> bool {
    name.starts_with("ssl.") || name == "sasl.enabled.mechanisms"
}

impl Scopes {
    /// Takes the settings of known listeners, and moves those that the gateway has only once back to `global`.
    pub(super) fn take(
        global: &mut Settings,
        listeners: &[ListenerConfig],
        inactive: &[String],
    ) -> Result<Self, String> {
        let mut scopes = Self::default();
        let names: Vec<&String> = listeners.iter().map(|listener| &listener.name).chain(inactive).collect();
        for (name, setting) in global.take_matching(|name| name.starts_with(PREFIX)) {
            match split(&name[PREFIX.len()..], &names) {
                Some((listener, name)) if listeners.iter().any(|active| active.name == *listener) => {
                    scopes.insert(listener, &name, setting)?;
                }
                Some(_) => scopes.inactive.push(setting),
                None => global.set(&name, setting),
            }
        }
        scopes.share_sasl_settings(global, listeners)?;
        scopes.collect_connection_limits(global);
        Ok(scopes)
    }

    pub(super) fn of(&mut self, listener: &str) -> &mut Settings {
        self.by_listener.entry(listener.to_owned()).or_default()
    }

    /// `global` with a listener's own settings applied.
    pub(super) fn effective(mut self, listener: &str, mut global: Settings) -> Settings {
        for (name, setting) in self.by_listener.remove(listener).unwrap_or_default().into_entries() {
            global.set(&name, setting);
        }
        global
    }

    /// The settings that nothing has taken.
    pub(super) fn into_entries(self) -> impl Iterator<Item = (String, Setting)> {
        let inactive = self.inactive.into_iter().map(|setting| ("controller.listener".to_owned(), setting));
        self.by_listener.into_values().flat_map(Settings::into_entries).chain(inactive)
    }

    /// Only JAAS configurations keep the name of their mechanism.
    fn insert(&mut self, listener: &str, name: &str, setting: Setting) -> Result<(), String> {
        let (mechanism, bare) = split_mechanism(name);
        let keeps_mechanism = bare == "sasl.jaas.config" || bare.ends_with(".class");
        let name = if keeps_mechanism { format!("{mechanism}{bare}") } else { bare.to_owned() };
        let scope = self.of(listener);
        if let Some(other) = scope.get(&name).filter(|other| !mechanism.is_empty() && other.value != setting.value) {
            return Err(setting.unenforceable(format_args!("it conflicts with {}", other.origin)));
        }
        scope.set(&name, setting);
        Ok(())
    }

    /// The gateway has one OAuth configuration and one reauthentication interval for all listeners.
    fn share_sasl_settings(&mut self, global: &mut Settings, listeners: &[ListenerConfig]) -> Result<(), String> {
        let is_oauth = |name: &str| name.starts_with("sasl.oauthbearer.");
        let is_shared = |name: &&str| is_oauth(name) || *name == "connections.max.reauth.ms";
        let names: BTreeSet<String> =
            self.by_listener.values().flat_map(Settings::names).filter(is_shared).map(str::to_owned).collect();
        for name in names {
            let mut values = Vec::new();
            for listener in listeners {
                let scope = self.of(&listener.name);
                let own = scope.take(&name);
                let mechanisms = scope.get("sasl.enabled.mechanisms").or(global.get("sasl.enabled.mechanisms"));
                let has_oauth = mechanisms.is_some_and(|list| list.value.to_uppercase().contains("OAUTHBEARER"));
                if listener.protocol.has_sasl() && (own.is_some() || has_oauth || !is_oauth(&name)) {
                    values.push(own.or_else(|| global.get(&name).cloned()));
                }
            }
            let Some(first) = values.iter().flatten().next() else { continue };
            if values.iter().any(|value| value.as_ref().is_none_or(|value| value.value != first.value)) {
                return Err(first.unenforceable(format_args!("{name} must be the same on all SASL listeners")));
            }
            global.set(&name, first.clone());
        }
        Ok(())
    }

    fn collect_connection_limits(&mut self, global: &mut Settings) {
        let limit = |(listener, scope): (&String, &mut Settings)| {
            scope.take("max.connections").map(|limit| (format!("{listener}:{}", limit.value), limit.origin))
        };
        let (limits, origins): (Vec<String>, Vec<String>) = self.by_listener.iter_mut().filter_map(limit).unzip();
        if !limits.is_empty() {
            global.set("listener.name.NAME.max.connections", Setting::new(limits.join(","), origins.join(", ")));
        }
    }
}

/// Splits a folded name into a SASL mechanism prefix, which can be empty, and the rest.
pub(super) fn split_mechanism(name: &str) -> (&str, &str) {
    name.split_at(MECHANISMS.iter().find(|prefix| name.starts_with(**prefix)).map_or(0, |prefix| prefix.len()))
}

/// Splits a name into a listener and a folded setting. A listener that is spelled exactly is preferred, as in Kafka.
/// Otherwise a period can stand for an underscore, which is how most people write `SASL_SSL` in a variable's name.
fn split<'l>(name: &str, listeners: &[&'l String]) -> Option<(&'l String, String)> {
    let folded = fold(name);
    let candidate = |listener: &&'l String| {
        let rest = folded.strip_prefix(&fold(listener))?.strip_prefix('.')?;
        let is_setting = FAMILIES.iter().any(|family| split_mechanism(rest).1.starts_with(family));
        is_setting.then(|| (*listener, rest.to_owned()))
    };
    let rank = |(listener, rest): &(&String, String)| (!name.starts_with(&listener.to_lowercase()), rest.len());
    listeners.iter().filter_map(candidate).min_by_key(rank)
}
