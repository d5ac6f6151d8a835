//! ACL resources and entries, with their protocol codes (KIP-140, KIP-290) and Kafka's notation.

use std::fmt;

/// Each list holds the names of an enumeration, indexed by protocol code.
pub(super) struct Names(&'static [&'static str]);

pub(super) const RESOURCE_TYPES: Names =
    Names(&["UNKNOWN", "ANY", "TOPIC", "GROUP", "CLUSTER", "TRANSACTIONAL_ID", "DELEGATION_TOKEN", "USER"]);
pub(super) const PATTERN_TYPES: Names = Names(&["UNKNOWN", "ANY", "MATCH", "LITERAL", "PREFIXED"]);
pub(super) const PERMISSIONS: Names = Names(&["UNKNOWN", "ANY", "DENY", "ALLOW"]);
pub(super) const OPERATIONS: Names = Names(&[
    "UNKNOWN",
    "ANY",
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
]);

/// The code that matches every value in a filter.
pub(super) const ANY: i8 = 1;

impl Names {
    pub(super) fn name(&self, code: i8) -> &'static str {
        usize::try_from(code).ok().and_then(|index| self.0.get(index)).unwrap_or(&"UNKNOWN")
    }

    pub(super) fn code(&self, name: &str) -> i8 {
        self.0.iter().position(|known| *known == name).unwrap_or(0) as i8
    }

    /// Finds a name regardless of case and underscores, so `DescribeConfigs` gives `DESCRIBE_CONFIGS`.
    pub(super) fn parse(&self, text: &str) -> Option<&'static str> {
        let text = text.trim().replace('_', "");
        self.0.iter().skip(1).copied().find(|name| name.replace('_', "").eq_ignore_ascii_case(&text))
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Resource {
    pub(super) kind: &'static str,
    pub(super) name: String,
    pub(super) pattern: &'static str,
}

impl Resource {
    /// `false` for a pattern type that only filters use.
    pub(super) fn is_specific(&self) -> bool {
        matches!(self.pattern, "LITERAL" | "PREFIXED")
    }

    /// Kafka: `AclEntry.supportedOperations`.
    pub(super) fn operations(&self) -> &'static [&'static str] {
        match self.kind {
            "TOPIC" => &["READ", "WRITE", "CREATE", "DESCRIBE", "DELETE", "ALTER", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"],
            "GROUP" => &["READ", "DESCRIBE", "DELETE", "DESCRIBE_CONFIGS", "ALTER_CONFIGS"],
            "CLUSTER" => &[
                "CREATE",
                "CLUSTER_ACTION",
                "DESCRIBE_CONFIGS",
                "ALTER_CONFIGS",
                "IDEMPOTENT_WRITE",
                "ALTER",
                "DESCRIBE",
            ],
            "TRANSACTIONAL_ID" => &["DESCRIBE", "WRITE", "TWO_PHASE_COMMIT"],
            "DELEGATION_TOKEN" => &["DESCRIBE"],
            _ => &["CREATE_TOKENS", "DESCRIBE_TOKENS"],
        }
    }
}

impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Resource { kind, name, pattern } = self;
        write!(f, "ResourcePattern(resourceType={kind}, name={name}, patternType={pattern})")
    }
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Entry {
    pub(super) principal: String,
    pub(super) host: String,
    pub(super) operation: &'static str,
    pub(super) permission: &'static str,
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Entry { principal, host, operation, permission } = self;
        write!(f, "(principal={principal}, host={host}, operation={operation}, permissionType={permission})")
    }
}
