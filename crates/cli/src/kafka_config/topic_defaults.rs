//! Broker settings that are the defaults of topic configurations, such as `log.retention.hours`.

use std::collections::BTreeMap;

use super::settings::Settings;

/// Coarser spellings in Kafka's order of precedence: name, the setting in milliseconds, and milliseconds per unit.
const SYNONYMS: [(&str, &str, i64); 4] = [
    ("log.retention.ms", "log.retention.ms", 1),
    ("log.retention.minutes", "log.retention.ms", 60_000),
    ("log.retention.hours", "log.retention.ms", 3_600_000),
    ("log.message.timestamp.difference.max.ms", "log.message.timestamp.after.max.ms", 1),
];

/// Takes the defaults that have an effect, and returns them under their topic-level names.
pub(super) fn take(settings: &mut Settings) -> Result<BTreeMap<String, String>, String> {
    if let Some(difference) = settings.get("log.message.timestamp.difference.max.ms") {
        settings.set_default("log.message.timestamp.before.max.ms", difference.clone());
    }
    for (name, in_milliseconds, unit) in SYNONYMS {
        if let Some(setting) = settings.take(name) {
            let count: i64 = setting.value.parse().map_err(|_| setting.invalid("expected an integer"))?;
            // Any negative retention means no limit.
            settings.set_default(in_milliseconds, setting.with(count.saturating_mul(unit).max(-1).to_string()));
        }
    }
    let mut defaults = BTreeMap::new();
    // message.max.bytes has an option of its own.
    let is_default = |name: &str| name != "message.max.bytes" && gateway::TopicDefault::find(name).is_some();
    for (name, setting) in settings.take_matching(is_default) {
        if let Some(default) = gateway::TopicDefault::find(&name) {
            let value = default.parse(&setting.value).map_err(|reason| format!("{}: {reason}", setting.origin))?;
            defaults.insert(default.topic_config().to_owned(), value);
        }
    }
    Ok(defaults)
}
