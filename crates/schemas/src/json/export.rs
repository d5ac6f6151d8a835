//! Writes a graph as one 2020-12 document for the validation library.
//!
//! Each node is a property of the document, named by its index, so `{"7": value}` validates a value against node 7. The
//! document refers to nothing outside itself and has no annotations.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::{
    graph::{Graph, NodeId},
    keyword::{Contains, Items, Keyword, Properties},
    pattern::Patterns,
    types::Types,
};

/// The prefix of the custom keywords. Without it, each is named like the keyword that an error should report.
pub(super) const CUSTOM: &str = "x-";
/// Spends the steps for the node with the given index.
pub(super) const METER: &str = "x-meter";
pub(super) const ENUM: &str = "x-enum";
pub(super) const PATTERN: &str = "x-pattern";
pub(super) const UNIQUE_ITEMS: &str = "x-uniqueItems";
/// These three always fail.
pub(super) const CONTAINS: &str = "x-contains";
pub(super) const ANY_OF: &str = "x-anyOf";
pub(super) const ONE_OF: &str = "x-oneOf";

pub(super) fn export(graph: &Graph, patterns: &Patterns) -> Value {
    let exporter = Exporter { graph, patterns };
    let nodes = graph.ids().map(|id| (id.0.to_string(), exporter.node(id)));
    object([("properties", nodes.collect())])
}

struct Exporter<'a> {
    graph: &'a Graph,
    patterns: &'a Patterns,
}

impl Exporter<'_> {
    fn node(&self, id: NodeId) -> Value {
        if self.is_trivial(id) {
            return self.keywords(id);
        }
        object([("if", json!({ METER: id.0 })), ("then", self.keywords(id))])
    }

    /// Whether the node takes constant time, so that it needs neither a meter nor a `$ref`.
    fn is_trivial(&self, id: NodeId) -> bool {
        self.graph[id].keywords.iter().all(|keyword| matches!(keyword, Keyword::Type(_) | Keyword::Bound(_)))
    }

    fn subschema(&self, id: NodeId) -> Value {
        if self.is_trivial(id) { self.keywords(id) } else { json!({ "$ref": format!("#/properties/{}", id.0) }) }
    }

    fn list(&self, ids: &[NodeId]) -> Value {
        ids.iter().map(|id| self.subschema(*id)).collect()
    }

    fn map<'k>(&self, members: impl IntoIterator<Item = (&'k String, &'k NodeId)>) -> Value {
        members.into_iter().map(|(name, id)| (name.clone(), self.subschema(*id))).collect()
    }

    fn keywords(&self, id: NodeId) -> Value {
        if self.graph[id].types.is_empty() {
            return Value::Bool(false);
        }
        let (mut members, mut all) = (Map::new(), Vec::new());
        for keyword in &self.graph[id].keywords {
            match (keyword, self.keyword(keyword)) {
                (Keyword::AllOf(_), Value::Array(schemas)) => all.extend(schemas),
                (_, Value::Object(own)) if own.keys().all(|name| !members.contains_key(name)) => members.extend(own),
                (_, schema) => all.push(schema),
            }
        }
        if !all.is_empty() {
            members.insert("allOf".to_owned(), all.into());
        }
        members.into()
    }

    /// A schema with only this keyword, or an array of schemas for `allOf`.
    fn keyword(&self, keyword: &Keyword) -> Value {
        let (name, value) = match keyword {
            Keyword::Type(types) => ("type", types.names().into()),
            // The library searches other enumerations linearly.
            Keyword::Values(values) if values.types() == Types::STRING => ("enum", values.iter().cloned().collect()),
            Keyword::Values(values) => (ENUM, values.iter().cloned().collect()),
            Keyword::Bound(bound) => (bound.keyword(), bound.limit.clone().into()),
            Keyword::MultipleOf(divisor) => ("multipleOf", divisor.clone().into()),
            Keyword::MinCount(counted, min) => (counted.keywords().0, (*min).into()),
            Keyword::MaxCount(counted, max) => (counted.keywords().1, (*max).into()),
            Keyword::Pattern(source) => (PATTERN, source.as_str().into()),
            Keyword::UniqueItems => (UNIQUE_ITEMS, true.into()),
            Keyword::UnevaluatedItems(id) => ("unevaluatedItems", self.subschema(*id)),
            Keyword::Required(names) => ("required", json!(names)),
            Keyword::PropertyNames(id) => ("propertyNames", self.subschema(*id)),
            Keyword::DependentRequired(names) => ("dependentRequired", json!(names)),
            Keyword::DependentSchemas(schemas) => ("dependentSchemas", self.map(schemas)),
            Keyword::UnevaluatedProperties(id) => ("unevaluatedProperties", self.subschema(*id)),
            Keyword::Not(id) => ("not", self.subschema(*id)),
            Keyword::Items(items) => return self.items(items),
            Keyword::Contains(contains) => return self.contains(contains),
            Keyword::Properties(properties) => return self.properties(properties),
            Keyword::AllOf(ids) => return self.list(ids),
            Keyword::AnyOf(ids) => return self.union("anyOf", ANY_OF, ids),
            Keyword::OneOf(ids) => return self.union("oneOf", ONE_OF, ids),
            Keyword::Condition(condition) => {
                let parts = [("if", condition.test), ("then", condition.then), ("else", condition.otherwise)];
                return object(parts.map(|(name, id)| (name, self.subschema(id))));
            }
        };
        object([(name, value)])
    }

    /// Inside `if`, a union does not collect the errors of all its branches, which could take any amount of memory.
    fn union(&self, name: &str, failure: &str, branches: &[NodeId]) -> Value {
        object([("if", object([(name, self.list(branches))])), ("else", json!({ failure: true }))])
    }

    fn items(&self, items: &Items) -> Value {
        let prefix = (!items.prefix.is_empty()).then(|| ("prefixItems", self.list(&items.prefix)));
        object(prefix.into_iter().chain(items.rest.map(|id| ("items", self.subschema(id)))))
    }

    fn contains(&self, contains: &Contains) -> Value {
        let min = (contains.min != 1).then(|| ("minContains", contains.min.into()));
        let max = contains.max.map(|max| ("maxContains", max.into()));
        let schema = object([("contains", self.subschema(contains.schema))].into_iter().chain(min).chain(max));
        // Negation discards the record of evaluated items.
        if contains.evaluates { schema } else { json!({ "if": { "not": schema }, "then": { CONTAINS: true } }) }
    }

    fn properties(&self, properties: &Properties) -> Value {
        // The meter interrupts a validation that needs one of the other patterns.
        let is_supported = |source: &str| self.patterns.get(source).is_some();
        let patterns: BTreeMap<_, _> = properties.patterns.iter().filter(|(source, _)| is_supported(source)).collect();
        let named = (!properties.named.is_empty()).then(|| ("properties", self.map(&properties.named)));
        let patterns = (!patterns.is_empty()).then(|| ("patternProperties", self.map(patterns)));
        let additional = properties.additional.map(|id| ("additionalProperties", self.subschema(id)));
        object([named, patterns, additional].into_iter().flatten())
    }
}

/// Unlike `json!`, this does not copy the values.
fn object<'a>(members: impl IntoIterator<Item = (&'a str, Value)>) -> Value {
    members.into_iter().collect()
}
