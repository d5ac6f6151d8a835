use clap::{Args, ValueEnum};

/// Who may do what.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Authorization")]
pub struct AuthorizerConfig {
    /// Authorizer that enforces ACLs (Kafka: `authorizer.class.name`)
    ///
    /// ACLs are stored in the database. Manage them with `kafka-acls`.
    #[arg(long, default_value = "none", value_name = "AUTHORIZER")]
    pub authorizer: Authorizer,

    /// Semicolon-separated principals that bypass ACLs (Kafka: `super.users`)
    #[arg(long, value_delimiter = ';', value_name = "User:NAME", value_parser = principal)]
    pub super_users: Vec<String>,

    /// Allow all operations on resources that have no ACL (Kafka: `allow.everyone.if.no.acl.found`)
    #[arg(long, default_value_t = false, value_name = "BOOL", action = clap::ArgAction::Set)]
    pub allow_everyone_if_no_acl_found: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Authorizer {
    /// Allow all operations
    None,
    /// Enforce ACLs like Kafka's `StandardAuthorizer`
    Standard,
}

/// Kafka: `SecurityUtils.parseKafkaPrincipal`.
fn principal(text: &str) -> Result<String, String> {
    match text.trim().split_once(':') {
        Some((kind, name)) if !kind.is_empty() && !name.is_empty() => Ok(text.trim().to_owned()),
        _ => Err(format!("{text:?} is not a valid principal; expected User:NAME")),
    }
}
