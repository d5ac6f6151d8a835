//! Reads the schema registry's subjects, and serializes records with them.

use std::{collections::BTreeMap, sync::Arc};

use registry::{
    Code, Config, Error, Registered, VersionId,
    name::{DEFAULT_CONTEXT, parse_subject, qualified},
};
use store::{Page, SchemaVersion, Subject, VersionFilter, Visibility};
use wire::ErrorCode;

use super::{
    caller::Caller,
    listing::{ListRequest, Listing},
    schema_id::{Part, with_id},
};
use crate::{
    acl::{Operation, Resource},
    error::Refusal,
};

/// The subjects `T-key` and `T-value` have the ACLs of topic `T`. Any other has those of a topic with its own name.
pub(crate) fn topic_of(subject: &Subject) -> String {
    let name = qualified(subject);
    name.strip_suffix("-value").or_else(|| name.strip_suffix("-key")).unwrap_or(&name).to_owned()
}

#[derive(Debug)]
pub(crate) struct SubjectSummary {
    pub(crate) name: String,
    pub(crate) versions: usize,
    pub(crate) latest_version: i32,
    pub(crate) format: &'static str,
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        match error {
            Error::Store(error) => error.into(),
            Error::Rejected { code, message } => match code.status() {
                403 => Self::new(ErrorCode::TopicAuthorizationFailed, message),
                404 => Self::new(ErrorCode::ResourceNotFound, message),
                500.. => Self::new(Self::UNAVAILABLE, message),
                _ => Self::invalid_request(message),
            },
        }
    }
}

/// The subjects of all contexts whose topic the caller may describe, by name.
pub(crate) async fn list(caller: Caller<'_>, request: &ListRequest) -> Result<Listing<SubjectSummary>, Refusal> {
    let registry = &caller.shared.registry;
    let mut subjects: BTreeMap<String, Vec<SchemaVersion>> = BTreeMap::new();
    for version in registry.list_versions(&VersionFilter::default(), Page::default()).await? {
        subjects.entry(qualified(&version.subject)).or_default().push(version);
    }
    let visible = subjects.into_iter().filter_map(|(name, versions)| {
        let (count, latest) = (versions.len(), versions.into_iter().max_by_key(|one| one.version)?);
        (request.matches(&name) && caller.may_describe_topic(&topic_of(&latest.subject)))
            .then_some((name, count, latest))
    });
    let Listing { total, items: page } = request.page(visible);
    let mut items = Vec::with_capacity(page.len());
    for (name, versions, latest) in page {
        let format = registry.content(&latest.schema).await?.definition.format.name();
        items.push(SubjectSummary { name, versions, latest_version: latest.version, format });
    }
    Ok(Listing { total, items })
}

/// A subject's effective configuration and its live versions in ascending order. Needs DESCRIBE on its topic.
pub(crate) async fn describe(caller: Caller<'_>, name: &str) -> Result<(Config, Vec<SchemaVersion>), Refusal> {
    let (registry, subject) = (&caller.shared.registry, authorized_subject(caller, name)?);
    Ok((registry.config(&subject, true).await?, registry.versions(&subject, Visibility::Live).await?))
}

/// Needs DESCRIBE on the subject's topic.
pub(crate) async fn version(caller: Caller<'_>, name: &str, number: i32) -> Result<Arc<Registered>, Refusal> {
    let (registry, subject) = (&caller.shared.registry, authorized_subject(caller, name)?);
    let version = registry.version(&subject, VersionId::Number(number), Visibility::Live).await?;
    Ok(registry.content(&version.schema).await?)
}

fn authorized_subject(caller: Caller<'_>, name: &str) -> Result<Subject, Refusal> {
    let subject = parse_subject(name, DEFAULT_CONTEXT)?;
    caller.require(Operation::Describe, Resource::Topic(&topic_of(&subject)))?;
    Ok(subject)
}

/// The subject of a topic's keys or values under `TopicNameStrategy`.
pub(super) fn subject_of(topic: &str, part: Part) -> Subject {
    Subject { context: DEFAULT_CONTEXT.to_owned(), name: format!("{topic}-{}", part.name()) }
}

/// Serializes JSON in Confluent's wire format with the latest version of the topic's subject.
pub(super) async fn encode(caller: Caller<'_>, topic: &str, part: Part, json: String) -> Result<Vec<u8>, Refusal> {
    let registry = &caller.shared.registry;
    let subject = registry.resolve_alias(subject_of(topic, part)).await?;
    caller.require(Operation::Describe, Resource::Topic(&topic_of(&subject)))?;
    let latest = registry.version(&subject, VersionId::Latest, Visibility::Live).await?;
    let schema = registry.parsed_for_records(&latest.schema).await?;
    let encode = move || {
        let (part, version, subject) = (part.name(), latest.version, qualified(&subject));
        let mismatch = |error| format!("the {part} does not match version {version} of subject {subject}: {error}");
        let payload = schema.encode(&json).map_err(|error| Code::InvalidRequest.error(mismatch(error)))?;
        Ok(with_id(latest.schema.id, &payload))
    };
    Ok(registry.run_for_api(encode).await?)
}
