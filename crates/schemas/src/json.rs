//! JSON Schema.
//!
//! Parsing resolves every `$ref` and turns the documents of any draft into one [`Graph`]. Compatibility checks and
//! payload validation both use that graph, so they agree on what a schema means.

mod compatibility;
mod dialect;
mod draft;
mod export;
mod graph;
mod keyword;
mod loader;
mod meter;
mod number;
mod pattern;
mod payload;
mod references;
mod types;
mod validator;
mod values;

use std::sync::OnceLock;

use serde_json::Value;

use self::{graph::Graph, pattern::Patterns, validator::Validator};
use crate::{
    error::{Incompatibility, InvalidPayload, InvalidSchema, TooComplex, abbreviate},
    json_text::Json,
    limits::Budget,
    schema::Dependency,
    transcode,
};

#[derive(Debug)]
pub(crate) struct JsonSchema {
    canonical: String,
    title: Option<String>,
    graph: Graph,
    /// The first violation of a rule that applies only to new schemas.
    violation: Option<InvalidSchema>,
    patterns: OnceLock<Patterns>,
    validator: OnceLock<Result<Validator, InvalidSchema>>,
}

impl JsonSchema {
    pub(crate) fn parse(text: &str, dependencies: &[Dependency<'_>]) -> Result<Self, InvalidSchema> {
        let json = Json::parse(text)?;
        let root = json.to_value();
        let dependencies = dependencies.iter().map(parse_dependency).collect::<Result<Vec<_>, _>>()?;
        let (graph, violation) = loader::load(&root, &dependencies)?;
        Ok(Self {
            canonical: json.to_string(),
            title: root.get("title").and_then(Value::as_str).map(str::to_owned),
            graph,
            violation,
            patterns: OnceLock::new(),
            validator: OnceLock::new(),
        })
    }

    pub(crate) fn canonical(&self) -> String {
        self.canonical.clone()
    }

    pub(crate) fn normalized(&self) -> String {
        let Ok(mut json) = Json::parse(&self.canonical) else { return self.canonical() };
        json.sort_keys();
        json.to_string()
    }

    pub(crate) fn formatted(&self, _name: &str) -> Option<String> {
        None
    }

    pub(crate) fn check_strictly(&self) -> Result<(), InvalidSchema> {
        match &self.violation {
            Some(violation) => Err(violation.clone()),
            None => self.patterns().check(),
        }
    }

    pub(crate) fn incompatibilities(
        &self,
        writer: &Self,
        budget: &mut Budget,
    ) -> Result<Vec<Incompatibility>, TooComplex> {
        compatibility::check(self, writer, budget)
    }

    pub(crate) fn validate(&self, payload: &[u8]) -> Result<(), InvalidPayload> {
        let validator = self.validator().map_err(|error| InvalidPayload(error.0.clone()))?;
        validator.validate(self.graph.root, payload::parse(payload)?, payload.len())
    }

    pub(crate) fn decode(&self, payload: &[u8]) -> Result<String, InvalidPayload> {
        transcode::check_size(payload.len()).map_err(|error| error.into_invalid("decode the JSON data"))?;
        payload::text(payload).map(str::to_owned)
    }

    pub(crate) fn encode(&self, json: &str) -> Result<Vec<u8>, InvalidPayload> {
        transcode::check_size(json.len()).map_err(|error| error.into_invalid("encode the value as JSON"))?;
        self.validate(json.as_bytes()).map(|()| json.into())
    }

    pub(crate) fn field_names(&self) -> Vec<String> {
        let root = Json::parse(&self.canonical).map(|json| json.to_value()).unwrap_or_default();
        root["properties"].as_object().into_iter().flat_map(|properties| properties.keys().cloned()).collect()
    }

    pub(crate) fn record_name(&self, _payload: &[u8]) -> Option<String> {
        self.title.clone()
    }

    fn patterns(&self) -> &Patterns {
        self.patterns.get_or_init(|| Patterns::compile(&self.graph))
    }

    fn validator(&self) -> Result<&Validator, &InvalidSchema> {
        self.validator.get_or_init(|| Validator::build(&self.graph, self.patterns())).as_ref()
    }
}

fn parse_dependency<'a>(dependency: &Dependency<'a>) -> Result<(&'a str, Value), InvalidSchema> {
    match Json::parse(dependency.text) {
        Ok(json) => Ok((dependency.name, json.to_value())),
        Err(error) => Err(InvalidSchema(format!("reference \"{}\": {error}", excerpt(dependency.name)))),
    }
}

/// The start of `text`, for a message.
fn excerpt(text: &str) -> String {
    abbreviate(text, 160)
}

/// Appends a segment to a JSON Pointer that is used only in messages.
fn join_path(path: &str, segment: &str) -> String {
    excerpt(&format!("{path}/{}", excerpt(segment).replace('~', "~0").replace('/', "~1")))
}
