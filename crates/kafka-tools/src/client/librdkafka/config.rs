//! Translates Java client properties to librdkafka's.

use std::ops::RangeInclusive;

use openssl::x509::X509;
use rdkafka::{
    ClientConfig, ClientContext,
    config::FromClientConfigAndContext,
    error::KafkaError::{self, ClientConfig as InvalidProperty},
};

use crate::{
    client::{Address, Client, Properties, millis, sasl::Sasl, tls::Tls},
    error::{Error, Result},
    output::join,
};

/// Does not implement `Debug`, because it contains the password and the private key.
pub(crate) struct Config(ClientConfig);

impl Config {
    /// The settings that producers and consumers share. The security settings are those that `client` has parsed.
    pub(crate) fn new(client: &Client, properties: &Properties) -> Result<Config> {
        let mut config = Config(ClientConfig::new());
        let bracketed = |address: &Address| match address {
            Address { host, port } if host.contains(':') => format!("[{host}]:{port}"),
            _ => address.to_string(),
        };
        config.set("bootstrap.servers", join(client.bootstrap.iter().map(bracketed), ","));
        config.set("client.id", &client.client_id);
        config.set("socket.timeout.ms", millis(client.request_timeout).clamp(10, 300_000));
        config.set("retry.backoff.ms", millis(client.backoff).clamp(1, 300_000));
        config.set("retry.backoff.max.ms", millis(client.backoff).clamp(1000, 300_000));
        // Java's defaults. librdkafka would wait up to 10 seconds after a broker has restarted.
        config.set("reconnect.backoff.ms", 50);
        config.set("reconnect.backoff.max.ms", 1000);
        config.set("enable.metrics.push", false);
        let transport = if client.tls.is_some() { "SSL" } else { "PLAINTEXT" };
        config.set("security.protocol", format!("{}{transport}", if client.sasl.is_some() { "SASL_" } else { "" }));
        if let Some(sasl) = &client.sasl {
            config.set_sasl(sasl)?;
        }
        if let Some(tls) = &client.tls {
            config.set_tls(tls, properties)?;
        }
        Ok(config)
    }

    pub(crate) fn set(&mut self, key: &str, value: impl ToString) {
        self.0.set(key, value.to_string());
    }

    /// Limits `value` to librdkafka's range for `key`, which is often narrower than Java's.
    pub(crate) fn set_within(&mut self, key: &str, value: u64, range: RangeInclusive<u64>) {
        self.set(key, value.clamp(*range.start(), *range.end()));
    }

    /// Starts a producer or consumer for the cluster whose metadata `client` has read.
    pub(crate) fn create<C: ClientContext, T: FromClientConfigAndContext<C>>(
        &mut self,
        client: &Client,
        context: C,
    ) -> Result<T> {
        // librdkafka tries one address of a host per connection attempt, and reports each failure. For `localhost`, it
        // would often start with ::1, on which the broker does not listen.
        self.set("broker.address.family", if client.is_reachable_over_ipv4() { "v4" } else { "any" });
        self.0.create_with_context(context).map_err(creation_error)
    }

    fn set_sasl(&mut self, sasl: &Sasl) -> Result<()> {
        if sasl.is_token {
            let remedy = "use a username and password with the console producer and consumer";
            return Err(Error::Invalid(format!("the JAAS option tokenauth=true is not supported: {remedy}")));
        }
        self.set("sasl.mechanism", sasl.mechanism);
        self.set("sasl.username", &sasl.username);
        self.set("sasl.password", &sasl.password);
        Ok(())
    }

    /// librdkafka cannot restrict the protocol version or the cipher suites of TLS 1.3.
    fn set_tls(&mut self, tls: &Tls, properties: &Properties) -> Result<()> {
        if properties.get("ssl.cipher.suites").is_some() {
            let reason = "the console producer and consumer use OpenSSL's default cipher suites";
            return Err(properties.unsupported("ssl.cipher.suites", reason));
        }
        if !tls.allows_tls12 {
            let reason = "the console producer and consumer cannot disable TLSv1.2";
            return Err(properties.unsupported("ssl.enabled.protocols", reason));
        }
        self.set("ssl.endpoint.identification.algorithm", if tls.verify_hostname { "https" } else { "none" });
        if let Some(certificates) = &tls.trusted {
            self.set("ssl.ca.pem", pem(certificates)?);
        }
        if let Some(identity) = &tls.identity {
            self.set("ssl.certificate.pem", pem(&identity.chain)?);
            self.set("ssl.key.pem", String::from_utf8_lossy(&identity.key.private_key_to_pem_pkcs8()?));
        }
        Ok(())
    }
}

fn pem(certificates: &[X509]) -> Result<String> {
    certificates.iter().map(|certificate| Ok(String::from_utf8_lossy(&certificate.to_pem()?).into_owned())).collect()
}

/// The rdkafka crate's own message contains the property's value, which can be a secret.
fn creation_error(error: KafkaError) -> Error {
    Error::Invalid(match error {
        InvalidProperty(_, reason, key, _) => format!("librdkafka rejected {key}: {reason}"),
        other => format!("cannot start librdkafka: {other}"),
    })
}
