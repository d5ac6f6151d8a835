//! Translates security settings whose values name Java classes, providers or obsolete protocols.

use super::{
    options::{Defaults, Options},
    scopes::split_mechanism,
    settings::{Settings, fold},
};

const AUTHORIZER: &str = "authorizer.class.name";
const ACL_AUTHORIZERS: [&str; 3] = [
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "kafka.security.authorizer.AclAuthorizer",
    "kafka.security.auth.SimpleAclAuthorizer",
];

/// Settings that have no option, with the values that describe what the gateway does anyway.
const BUILT_IN: [(&str, &[&str]); 5] = [
    ("principal.builder.class", &["org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder"]),
    (
        "sasl.server.callback.handler.class",
        &[
            "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler",
            "org.apache.kafka.common.security.oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
            "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler",
        ],
    ),
    ("ssl.keystore.type", &["JKS", "PKCS12", "PEM"]),
    ("ssl.protocol", &["TLS", "TLSv1.2", "TLSv1.3"]),
    ("ssl.truststore.type", &["JKS", "PKCS12", "PEM"]),
];

/// Options that supply the same thing as a file or as PEM text.
const ALTERNATIVES: [&[&str]; 2] = [
    &["ssl_keystore_location", "ssl_keystore_key", "ssl_keystore_certificate_chain"],
    &["ssl_truststore_location", "ssl_truststore_certificates"],
];

pub(super) fn translate(settings: &mut Settings, options: &Options) -> Result<(), String> {
    if let Some(class) = settings.get(AUTHORIZER).filter(|_| !options.overrides(AUTHORIZER)) {
        if !ACL_AUTHORIZERS.contains(&class.value.as_str()) {
            let supported = ACL_AUTHORIZERS.join(", ");
            return Err(class.unenforceable(format_args!("{} is not supported; use one of {supported}", class.value)));
        }
        settings.set(AUTHORIZER, class.with("standard"));
    }
    for (name, supported) in BUILT_IN {
        for (_, setting) in settings.take_matching(|other| split_mechanism(&fold(other)).1 == name) {
            if !supported.iter().any(|value| value.eq_ignore_ascii_case(&setting.value)) {
                let (value, supported) = (&setting.value, supported.join(", "));
                return Err(setting.unenforceable(format_args!("{value} is not supported; use one of {supported}")));
            }
        }
    }
    // Current JDKs disable these versions too, whatever the setting says.
    if let Some(versions) = settings.get("ssl.enabled.protocols") {
        let current: Vec<_> = versions.items().filter(|version| !["TLSv1", "TLSv1.1"].contains(version)).collect();
        if !current.is_empty() {
            settings.set("ssl.enabled.protocols", versions.with(current.join(",")));
        }
    }
    Ok(())
}

/// A listener's own keystore or truststore replaces the global one, even if the two are given in different forms.
pub(super) fn drop_replaced_stores(global: &mut Defaults, listener: &Defaults) {
    for options in ALTERNATIVES {
        if options.iter().any(|option| listener.contains_key(*option)) {
            global.retain(|option, _| !options.contains(&option.as_str()));
        }
    }
}
