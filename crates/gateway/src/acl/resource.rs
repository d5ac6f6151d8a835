use wire::ErrorCode;

use self::Operation::{
    Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe, DescribeConfigs, DescribeTokens,
    IdempotentWrite, Read, TwoPhaseCommit, Write,
};

/// Kafka's `AclOperation`, by its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operation {
    Read = 3,
    Write = 4,
    Create = 5,
    Delete = 6,
    Alter = 7,
    Describe = 8,
    ClusterAction = 9,
    DescribeConfigs = 10,
    AlterConfigs = 11,
    IdempotentWrite = 12,
    CreateTokens = 13,
    DescribeTokens = 14,
    TwoPhaseCommit = 15,
}

/// Their names in ACLs, by number; what has none is unknown (0) or any (1).
pub(crate) const OPERATIONS: &[&str] = &[
    "",
    "",
    "ALL",
    "READ",
    "WRITE",
    "CREATE",
    "DELETE",
    "ALTER",
    "DESCRIBE",
    "CLUSTER_ACTION",
    "DESCRIBE_CONFIGS",
    "ALTER_CONFIGS",
    "IDEMPOTENT_WRITE",
    "CREATE_TOKENS",
    "DESCRIBE_TOKENS",
    "TWO_PHASE_COMMIT",
];

// By number (Kafka: `ResourceType`, `PatternType`, `AclPermissionType`). What begins with 0 is unknown, 1 any.
pub(crate) const RESOURCE_TYPES: &[&str] =
    &["", "", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"];
pub(crate) const PATTERN_TYPES: &[&str] = &["", "", "", "LITERAL", "PREFIXED"];
pub(crate) const PERMISSIONS: &[&str] = &["", "", "DENY", "ALLOW"];

impl Operation {
    const EACH: [Self; 13] = [
        Read,
        Write,
        Create,
        Delete,
        Alter,
        Describe,
        ClusterAction,
        DescribeConfigs,
        AlterConfigs,
        IdempotentWrite,
        CreateTokens,
        DescribeTokens,
        TwoPhaseCommit,
    ];

    pub(super) fn named(name: &str) -> Option<Self> {
        Self::EACH.into_iter().find(|operation| OPERATIONS[*operation as usize] == name)
    }
}

/// What an operation is done with.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Resource<'r> {
    Topic(&'r str),
    Group(&'r str),
    Cluster,
    TransactionalId(&'r str),
    /// By its id.
    DelegationToken(&'r str),
    /// Such as `User:alice`
    User(&'r str),
}

impl Resource<'_> {
    /// Kafka: `AclEntry.supportedOperations`.
    pub(super) const fn operations(self) -> &'static [Operation] {
        match self {
            Self::Topic(_) => &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs],
            Self::Group(_) => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            Self::Cluster => &[Create, Alter, Describe, ClusterAction, DescribeConfigs, AlterConfigs, IdempotentWrite],
            Self::TransactionalId(_) => &[Write, Describe, TwoPhaseCommit],
            Self::DelegationToken(_) => &[Describe],
            Self::User(_) => &[CreateTokens, DescribeTokens],
        }
    }

    /// As ACLs call its type.
    pub(crate) const fn kind(self) -> &'static str {
        match self {
            Self::Topic(_) => "TOPIC",
            Self::Group(_) => "GROUP",
            Self::Cluster => "CLUSTER",
            Self::TransactionalId(_) => "TRANSACTIONAL_ID",
            Self::DelegationToken(_) => "DELEGATION_TOKEN",
            Self::User(_) => "USER",
        }
    }

    pub(crate) const fn name(&self) -> &str {
        match self {
            Self::Cluster => CLUSTER_NAME,
            Self::Topic(name)
            | Self::Group(name)
            | Self::TransactionalId(name)
            | Self::DelegationToken(name)
            | Self::User(name) => name,
        }
    }

    /// What a client is told who may not.
    pub(crate) const fn refusal(self) -> ErrorCode {
        match self {
            Self::Topic(_) => ErrorCode::TopicAuthorizationFailed,
            Self::Group(_) => ErrorCode::GroupAuthorizationFailed,
            Self::Cluster => ErrorCode::ClusterAuthorizationFailed,
            Self::TransactionalId(_) => ErrorCode::TransactionalIdAuthorizationFailed,
            Self::DelegationToken(_) | Self::User(_) => ErrorCode::DelegationTokenAuthorizationFailed,
        }
    }
}

/// The one resource of the type CLUSTER (Kafka: `Resource.CLUSTER_NAME`).
pub(crate) const CLUSTER_NAME: &str = "kafka-cluster";
