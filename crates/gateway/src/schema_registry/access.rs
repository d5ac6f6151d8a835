//! Authorizes registry requests with Kafka ACLs.

use registry::{
    Code, Result,
    name::{parse_subject, quoted},
};
use store::Subject;

use super::request::Call;
use crate::{
    acl::{Client, OPERATIONS, Operation, Resource},
    operations::schemas::topic_of,
};

impl Call<'_> {
    fn client(&self) -> Client<'_> {
        Client { authorizer: &self.shared.authorizer, session: &self.session, api: "SchemaRegistry" }
    }

    /// For filtering lists, so a denial is not logged.
    pub(super) fn may_read(&self, subject: &Subject) -> bool {
        !self.shared.authorizer.is_on()
            || self.client().is_allowed(Operation::Describe, Resource::Topic(&topic_of(subject)))
    }

    /// A scope with an empty name, which is a context, has the ACLs of the cluster.
    pub(super) fn authorize(&self, operation: Operation, scope: &Subject) -> Result<()> {
        let topic = topic_of(scope);
        let (resource, name) = match scope.name.is_empty() {
            true => (Resource::Cluster, "the cluster".to_owned()),
            false => (Resource::Topic(&topic), format!("topic {}", quoted(&topic))),
        };
        self.client().authorize(operation, resource).map_err(|_| {
            let (principal, operation) = (self.session.principal(), OPERATIONS[operation as usize]);
            Code::Forbidden.error(format!("Access denied: {principal} needs {operation} on {name}"))
        })
    }

    /// Parses a subject from the path and follows its alias. The operation must be allowed on both.
    pub(super) async fn subject(&self, name: &str, operation: Operation) -> Result<Subject> {
        let named = parse_subject(name, self.context())?;
        self.authorize(operation, &named)?;
        let subject = self.registry.resolve_alias(named).await?;
        self.authorize(operation, &subject)?;
        Ok(subject)
    }
}
