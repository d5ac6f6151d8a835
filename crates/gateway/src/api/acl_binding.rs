//! ACLs as numbers and names: requests and answers have numbers, the table has the names that Kafka's tools print.

use kafka_protocol::protocol::StrBytes;
use store::Acl;

use crate::{
    acl::{OPERATIONS, PATTERN_TYPES, PERMISSIONS, RESOURCE_TYPES},
    error::Refusal,
    operations::acls::validate,
};

const ANY: i8 = 1;
const MATCH: i8 = 2;

/// An ACL, or a filter for some, as requests name them.
pub(super) struct Named<'r> {
    pub(super) resource_type: i8,
    pub(super) resource_name: Option<&'r StrBytes>,
    pub(super) pattern_type: i8,
    pub(super) principal: Option<&'r StrBytes>,
    pub(super) host: Option<&'r StrBytes>,
    pub(super) operation: i8,
    pub(super) permission_type: i8,
}

/// The numbers of an ACL.
pub(super) struct Numbers {
    pub(super) resource_type: i8,
    pub(super) pattern_type: i8,
    pub(super) operation: i8,
    pub(super) permission_type: i8,
}

impl Named<'_> {
    /// The ACL to make (Kafka: `AclControlManager.validateNewAcl`).
    ///
    /// # Errors
    /// INVALID_REQUEST for what no ACL can be.
    pub(super) fn acl(&self) -> Result<Acl, Refusal> {
        let text = |text: Option<&StrBytes>| text.map(ToString::to_string).unwrap_or_default();
        let named = |names, number, what: &str| {
            let name: Option<&str> = name(names, number);
            name.map(str::to_owned).ok_or_else(|| Refusal::invalid_request(format!("Invalid {what} {number}")))
        };
        let acl = Acl {
            resource_type: named(RESOURCE_TYPES, self.resource_type, "resourceType")?,
            resource_name: text(self.resource_name),
            pattern_type: named(PATTERN_TYPES, self.pattern_type, "patternType")?,
            principal: text(self.principal),
            host: text(self.host),
            operation: named(OPERATIONS, self.operation, "operation")?,
            permission_type: named(PERMISSIONS, self.permission_type, "permissionType")?,
        };
        validate(&acl)?;
        Ok(acl)
    }

    /// # Errors
    /// INVALID_REQUEST for a filter with a number that has no name.
    pub(super) fn check_filter(&self) -> Result<(), Refusal> {
        let is_known = |names, number| number == ANY || name(names, number).is_some();
        let are_known = is_known(RESOURCE_TYPES, self.resource_type)
            && (self.pattern_type == MATCH || is_known(PATTERN_TYPES, self.pattern_type))
            && is_known(OPERATIONS, self.operation)
            && is_known(PERMISSIONS, self.permission_type);
        if are_known {
            Ok(())
        } else {
            Err(Refusal::invalid_request(
                "the ACL filter has an unknown resource type, pattern type, operation or permission type",
            ))
        }
    }

    /// Whether the filter lets it pass (Kafka: `AclBindingFilter.matches`). The pattern type MATCH asks for all that are about
    /// a resource of this name.
    pub(super) fn passes(&self, acl: &Acl) -> bool {
        let is = |names, number, value: &str| number == ANY || name(names, number) == Some(value);
        let is_text = |wanted: Option<&StrBytes>, value: &str| wanted.is_none_or(|wanted| wanted.as_str() == value);
        let is_about = match (self.pattern_type, self.resource_name) {
            (MATCH, Some(name)) if acl.pattern_type == "PREFIXED" => name.starts_with(&acl.resource_name),
            (MATCH, Some(name)) => acl.resource_name == name.as_str() || acl.resource_name == "*",
            (MATCH, None) => true,
            (number, name) => is(PATTERN_TYPES, number, &acl.pattern_type) && is_text(name, &acl.resource_name),
        };
        is_about
            && is(RESOURCE_TYPES, self.resource_type, &acl.resource_type)
            && is(OPERATIONS, self.operation, &acl.operation)
            && is(PERMISSIONS, self.permission_type, &acl.permission_type)
            && is_text(self.principal, &acl.principal)
            && is_text(self.host, &acl.host)
    }
}

impl From<&Acl> for Numbers {
    fn from(acl: &Acl) -> Self {
        let number = |names: &[&str], value: &str| names.iter().position(|name| *name == value).unwrap_or(0) as i8;
        Self {
            resource_type: number(RESOURCE_TYPES, &acl.resource_type),
            pattern_type: number(PATTERN_TYPES, &acl.pattern_type),
            operation: number(OPERATIONS, &acl.operation),
            permission_type: number(PERMISSIONS, &acl.permission_type),
        }
    }
}

fn name(names: &'static [&'static str], number: i8) -> Option<&'static str> {
    let name = names.get(usize::try_from(number).ok()?)?;
    (!name.is_empty()).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn acl(name: &str, pattern_type: &str) -> Acl {
        let [resource_type, principal, host, operation, permission_type] =
            ["TOPIC", "User:a", "*", "READ", "ALLOW"].map(str::to_owned);
        let (resource_name, pattern_type) = (name.to_owned(), pattern_type.to_owned());
        Acl { resource_type, resource_name, pattern_type, principal, host, operation, permission_type }
    }

    #[test]
    fn filters_are_kafkas() {
        let name = StrBytes::from_static_str("orders");
        let about = |pattern_type| Named {
            resource_type: 2,
            resource_name: Some(&name),
            pattern_type,
            principal: None,
            host: None,
            operation: ANY,
            permission_type: ANY,
        };
        let acls = [acl("orders", "LITERAL"), acl("*", "LITERAL"), acl("ord", "PREFIXED"), acl("orders", "PREFIXED")];
        let passed = |pattern_type| acls.iter().map(|acl| about(pattern_type).passes(acl)).collect::<Vec<_>>();
        assert_eq!(passed(ANY), [true, false, false, true]);
        assert_eq!(passed(MATCH), [true, true, true, true]);
        assert_eq!(passed(3), [true, false, false, false]);
        assert_eq!(passed(4), [false, false, false, true]);
        assert!(about(0).check_filter().is_err() && about(MATCH).check_filter().is_ok());
    }
}
