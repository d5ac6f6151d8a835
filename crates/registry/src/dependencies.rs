//! Resolves a schema's references and parses it with them.

use std::{collections::HashMap, sync::Arc};

use futures::future::BoxFuture;
use schemas::{Dependency, Format, Schema};
use store::{SchemaKey, SchemaVersion, Visibility};

use crate::{
    cache::Registered,
    definition::{Definition, Reference},
    error::{Code, Error, Result},
    handle::Registry,
    limits::{MAX_REFERENCE_DEPTH, MAX_REFERENCED_BYTES, MAX_REFERENCES},
    name::quoted,
    workers::Workers,
};

/// The estimated size of a parsed schema, relative to its texts.
const PARSED_SIZE_FACTOR: usize = 10;

/// The schemas that a schema references directly or indirectly, each after its own dependencies.
#[derive(Debug, Default)]
pub(crate) struct Dependencies {
    schemas: Vec<(String, Arc<Registered>)>,
    bytes: usize,
}

impl Dependencies {
    /// Call this on a worker thread.
    pub(crate) fn parse(&self, definition: &Definition) -> Result<Schema> {
        let schemas = self.schemas.iter().map(|(name, schema)| Dependency { name, text: &schema.definition.text });
        Ok(Schema::parse(definition.format, &definition.text, &schemas.collect::<Vec<_>>())?)
    }
}

/// A depth-first traversal. Each reference name is resolved once, and the root's own references take precedence.
struct Traversal<'r> {
    registry: &'r Registry,
    format: Format,
    direct: HashMap<String, SchemaKey>,
    /// The length of the longest chain that starts with each visited name.
    heights: HashMap<String, usize>,
    found: Dependencies,
}

impl Traversal<'_> {
    /// `depth` is the number of references that lead here. Returns the height.
    fn visit<'t>(&'t mut self, name: &'t str, key: &'t SchemaKey, depth: usize) -> BoxFuture<'t, Result<usize>> {
        Box::pin(async move {
            let known = self.heights.get(name).copied();
            if depth - 1 + known.unwrap_or(1) > MAX_REFERENCE_DEPTH {
                return Err(invalid(format!("its references are nested more than {MAX_REFERENCE_DEPTH} levels deep")));
            }
            if let Some(height) = known {
                return Ok(height);
            }
            self.heights.insert(name.to_owned(), 1);
            let schema = self.registry.content(self.direct.get(name).unwrap_or(key)).await?;
            let definition = &schema.definition;
            if definition.format != self.format {
                return Err(invalid(format!("reference {} has the type {}", quoted(name), definition.format.name())));
            }
            self.found.bytes += definition.text.len();
            if self.heights.len() > MAX_REFERENCES || self.found.bytes > MAX_REFERENCED_BYTES {
                return Err(invalid(format!(
                    "it references more than {MAX_REFERENCES} schemas or {MAX_REFERENCED_BYTES} bytes"
                )));
            }
            let mut height = 1;
            let targets = self.registry.targets(&schema.key.context, definition, Visibility::All).await?;
            for (reference, target) in definition.references.iter().zip(&targets) {
                height = height.max(1 + self.visit(&reference.name, &target.schema, depth + 1).await?);
            }
            self.heights.insert(name.to_owned(), height);
            self.found.schemas.push((name.to_owned(), schema));
            Ok(height)
        })
    }
}

impl Registry {
    /// Replaces the version -1 in references with the latest version.
    pub(crate) async fn pin_references(&self, context: &str, definition: &mut Definition) -> Result<()> {
        for reference in definition.references.iter_mut().filter(|reference| reference.version == -1) {
            let (subject, _) = reference.target(context)?;
            let latest = self.tables.reader().await?.queries().latest(&subject, Visibility::Live).await?;
            reference.version = latest.ok_or_else(|| missing(reference))?.version;
        }
        Ok(())
    }

    /// The version that each reference names.
    pub(crate) async fn targets(
        &self,
        context: &str,
        definition: &Definition,
        visibility: Visibility,
    ) -> Result<Vec<SchemaVersion>> {
        let wanted = definition.targets(context)?;
        if wanted.is_empty() {
            return Ok(Vec::new());
        }
        let found = self.tables.reader().await?.queries().versions_at(&wanted).await?;
        for (index, ((subject, version), reference)) in wanted.iter().zip(&definition.references).enumerate() {
            let is_target = |one: &&SchemaVersion| one.subject == *subject && one.version == *version;
            if !found.get(index).filter(is_target).is_some_and(|one| visibility.includes(one.deleted)) {
                return Err(missing(reference));
            }
        }
        self.remember(&found);
        Ok(found)
    }

    pub(crate) async fn dependencies(
        &self,
        definition: &Definition,
        targets: &[SchemaVersion],
    ) -> Result<Dependencies> {
        let mut direct = HashMap::new();
        for (Reference { name, .. }, target) in definition.references.iter().zip(targets) {
            if direct.insert(name.clone(), target.schema.clone()).is_some_and(|earlier| earlier != target.schema) {
                return Err(invalid(format!("two references have the name {}", quoted(name))));
            }
        }
        let (heights, found) = Default::default();
        let mut traversal = Traversal { registry: self, format: definition.format, direct, heights, found };
        for (reference, target) in definition.references.iter().zip(targets) {
            traversal.visit(&reference.name, &target.schema, 1).await?;
        }
        Ok(traversal.found)
    }

    /// A stored schema, parsed for validating records.
    pub async fn parsed_for_records(&self, key: &SchemaKey) -> Result<Arc<Schema>> {
        self.parsed(key, &self.record_workers).await
    }

    pub(crate) async fn parsed(&self, key: &SchemaKey, workers: &Workers) -> Result<Arc<Schema>> {
        if let Some((schema, _)) = self.caches.parsed.get(key) {
            return Ok(schema);
        }
        let stored = self.content(key).await?;
        let targets = self.targets(&key.context, &stored.definition, Visibility::All).await?;
        let dependencies = self.dependencies(&stored.definition, &targets).await?;
        let bytes = PARSED_SIZE_FACTOR * (stored.definition.text.len() + dependencies.bytes);
        let parse = move || {
            let id = stored.key.id;
            let unusable =
                |error: Error| error.code().error(format!("The stored schema {id} cannot be parsed. {error}"));
            dependencies.parse(&stored.definition).map(Arc::new).map_err(unusable)
        };
        let schema = workers.run(parse).await?;
        self.caches.parsed.insert(key.clone(), (schema.clone(), bytes));
        Ok(schema)
    }

    /// The text in one of the API's formats, or `None` if the format does not apply to this schema.
    pub async fn formatted(&self, schema: &Registered, format: &str) -> Result<Option<String>> {
        match (schema.definition.format, format) {
            (Format::Avro, "resolved") | (Format::Protobuf, "serialized" | "ignore_extensions") => {
                let (parsed, format) = (self.parsed(&schema.key, &self.api_workers).await?, format.to_owned());
                self.api_workers.run(move || Ok(parsed.formatted(&format))).await
            }
            _ => Ok(None),
        }
    }
}

fn invalid(reason: String) -> Error {
    Code::InvalidSchema.error(format!("Invalid schema: {reason}"))
}

fn missing(Reference { name, subject, version }: &Reference) -> Error {
    invalid(format!(
        "reference {} names version {version} of subject {}, which does not exist",
        quoted(name),
        quoted(subject)
    ))
}
