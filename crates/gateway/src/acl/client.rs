use wire::ErrorCode;

use super::{
    authorizer::Authorizer,
    resource::{
        Operation::{self, ClusterAction, Create, Describe, Write},
        Resource,
    },
};
use crate::authentication::Session;

/// Somebody who asks, and by which rules that is judged.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Client<'a> {
    pub(crate) authorizer: &'a Authorizer,
    pub(crate) session: &'a Session,
    /// The API by which he asks.
    pub(crate) api: &'static str,
}

impl Client<'_> {
    /// Whether the client may, where nobody needs to be told that it may not.
    pub(crate) fn is_allowed(self, operation: Operation, resource: Resource<'_>) -> bool {
        self.authorizer.allows(self.session, operation, resource)
    }

    /// # Errors
    /// The code for a client that may not; it is told in the audit log.
    pub(crate) fn authorize(self, operation: Operation, resource: Resource<'_>) -> Result<(), ErrorCode> {
        if self.is_allowed(operation, resource) {
            return Ok(());
        }
        self.authorizer.tell_refusal(self.session, self.api, operation, resource);
        Err(resource.refusal())
    }

    /// The same for a topic. Who may create topics in the cluster needs no ACL for each. `ClusterAction` stands for what the
    /// client was allowed to do with the whole cluster already.
    ///
    /// # Errors
    /// As [`Client::authorize`].
    pub(crate) fn authorize_topic(self, operation: Operation, name: &str) -> Result<(), ErrorCode> {
        match operation {
            ClusterAction => Ok(()),
            Create if self.is_allowed(Create, Resource::Cluster) => Ok(()),
            _ => self.authorize(operation, Resource::Topic(name)),
        }
    }

    /// Whether there may be a topic that the client may write to (Kafka: `Authorizer.authorizeByResourceType`).
    pub(crate) fn may_write_some_topic(self) -> bool {
        self.authorizer.allows_some_topic(self.session, Write)
    }

    /// The field of that name: bit n stands for operation n. A client that does not ask gets `i32::MIN` (KIP-430).
    pub(crate) fn authorized_operations(self, resource: Resource<'_>, is_asked: bool) -> i32 {
        if !is_asked {
            return i32::MIN;
        }
        if resource == Resource::Cluster && !self.is_allowed(Describe, resource) {
            return 0;
        }
        let allowed = resource.operations().iter().filter(|operation| self.is_allowed(**operation, resource));
        bits(allowed)
    }
}

fn bits<'o>(operations: impl Iterator<Item = &'o Operation>) -> i32 {
    operations.fold(0, |bits, operation| bits | 1 << (*operation as i32))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// As Apache Kafka 4.1 without an authorizer tells them.
    #[test]
    fn the_bits_are_kafkas() {
        assert_eq!(bits(Resource::Topic("").operations().iter()), 0b1101_1111_1000);
        assert_eq!(bits(Resource::Group("").operations().iter()), 0b1101_0100_1000);
        assert_eq!(bits(Resource::Cluster.operations().iter()), 0b1_1111_1010_0000);
    }
}
