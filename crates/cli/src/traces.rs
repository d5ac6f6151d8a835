//! Traces by OTLP, if the variables of OpenTelemetry name a collector; else nothing of it runs.
//!
//! The SDK reads those variables itself. It sends what has ended from a thread of its own and drops what its queue does
//! not hold, so a collector that is slow or away keeps no request waiting.

use std::{
    env,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use async_trait::async_trait;
use opentelemetry::trace::TracerProvider;
use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use opentelemetry_otlp::{
    OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL,
    OTEL_EXPORTER_OTLP_PROTOCOL_HTTP_PROTOBUF as HTTP_PROTOBUF, OTEL_EXPORTER_OTLP_TIMEOUT,
    OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT, OTEL_EXPORTER_OTLP_TRACES_PROTOCOL,
    OTEL_EXPORTER_OTLP_TRACES_TIMEOUT, SpanExporter, WithHttpConfig,
};
use opentelemetry_sdk::{Resource, trace::SdkTracerProvider};
use tracing::{info, warn};
use tracing_subscriber::{Layer, Registry, filter::filter_fn};
use ureq::Agent;

use crate::failure::Failure;

/// What the last spans may take at the end of the process.
const LAST_SPANS: Duration = Duration::from_secs(2);
/// Crates that have spans.
const TRACED: [&str; 2] = ["gateway", "store"];

/// Where spans go.
pub(crate) struct Traces(SdkTracerProvider);

impl Traces {
    /// `None` where no collector is named.
    ///
    /// # Errors
    /// Variables that ask for what is not there.
    pub(crate) fn configured() -> Result<Option<Self>, Failure> {
        let is_named = of_traces(OTEL_EXPORTER_OTLP_TRACES_ENDPOINT, OTEL_EXPORTER_OTLP_ENDPOINT).is_some();
        let is_off = variable("OTEL_SDK_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true"))
            || variable("OTEL_TRACES_EXPORTER").is_some_and(|exporter| exporter == "none");
        if !is_named || is_off {
            return Ok(None);
        }
        match of_traces(OTEL_EXPORTER_OTLP_TRACES_PROTOCOL, OTEL_EXPORTER_OTLP_PROTOCOL) {
            Some(protocol) if protocol != HTTP_PROTOBUF => {
                return Err(Failure::refused(format!(
                    "OTLP protocol {protocol:?} is not supported; set \
                     {OTEL_EXPORTER_OTLP_TRACES_PROTOCOL}={HTTP_PROTOBUF}"
                )));
            }
            _ => {}
        }
        let exporter = SpanExporter::builder().with_http().with_http_client(Collector::new()).build();
        let exporter =
            exporter.map_err(|error| Failure::refused(format!("invalid OTEL_EXPORTER_OTLP_* setting: {error}")))?;
        Ok(Some(Self(SdkTracerProvider::builder().with_resource(resource()).with_batch_exporter(exporter).build())))
    }

    /// Takes the spans of the gateway, whatever is logged.
    pub(crate) fn layer(&self) -> impl Layer<Registry> + Send + Sync + use<> {
        let is_ours = |target: &str| TRACED.contains(&target.split("::").next().unwrap_or_default());
        tracing_opentelemetry::layer()
            .with_tracer(self.0.tracer(env!("CARGO_BIN_NAME")))
            .with_location(false)
            .with_threads(false)
            .with_target(false)
            .with_filter(filter_fn(move |metadata| metadata.is_span() && is_ours(metadata.target())))
    }

    /// Sends what is left.
    pub(crate) fn finish(self) {
        // If the collector is away, that has been told.
        let _ = self.0.shutdown_with_timeout(LAST_SPANS);
    }
}

/// As the variables have it, with a name for who has given none.
fn resource() -> Resource {
    let named = Resource::builder().build();
    let has_name = variable("OTEL_SERVICE_NAME").is_some()
        || variable("OTEL_RESOURCE_ATTRIBUTES").is_some_and(|attributes| attributes.contains("service.name="));
    if has_name { named } else { Resource::builder().with_service_name(env!("CARGO_BIN_NAME")).build() }
}

/// An empty variable counts as none, as OpenTelemetry has it.
fn variable(name: &str) -> Option<String> {
    env::var(name).ok().filter(|value| !value.is_empty())
}

/// The variable for traces alone goes before the one for all that is exported.
fn of_traces(name: &str, general: &str) -> Option<String> {
    variable(name).or_else(|| variable(general))
}

/// Asked by the thread of the SDK alone, which may wait.
#[derive(Debug)]
struct Collector {
    agent: Agent,
    is_failing: AtomicBool,
}

impl Collector {
    fn new() -> Self {
        let timeout = of_traces(OTEL_EXPORTER_OTLP_TRACES_TIMEOUT, OTEL_EXPORTER_OTLP_TIMEOUT);
        let timeout =
            timeout.and_then(|ms| ms.parse().ok()).map_or(OTEL_EXPORTER_OTLP_TIMEOUT_DEFAULT, Duration::from_millis);
        let agent = gateway::https_client(timeout).http_status_as_error(false).build().into();
        Self { agent, is_failing: AtomicBool::new(false) }
    }

    fn send(&self, request: Request<Bytes>) -> Result<Response<Bytes>, ureq::Error> {
        let (head, body) = request.into_parts();
        let (head, mut body) = self.agent.run(Request::from_parts(head, &body[..]))?.into_parts();
        Ok(Response::from_parts(head, body.read_to_vec()?.into()))
    }

    /// Once for each time that it begins or ends.
    fn tell(&self, failure: Option<String>) {
        match (failure, self.is_failing.load(Ordering::Relaxed)) {
            (Some(reason), false) => {
                warn!(reason, "cannot export traces to the OpenTelemetry collector; dropping spans until it recovers");
            }
            (None, true) => info!("resumed exporting traces to the OpenTelemetry collector"),
            _ => return,
        }
        self.is_failing.fetch_xor(true, Ordering::Relaxed);
    }
}

#[async_trait]
impl HttpClient for Collector {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let answer = self.send(request);
        self.tell(match &answer {
            Ok(answer) if answer.status().is_success() => None,
            Ok(answer) => Some(format!("HTTP {}", answer.status())),
            Err(error) => Some(error.to_string()),
        });
        Ok(answer?)
    }
}
