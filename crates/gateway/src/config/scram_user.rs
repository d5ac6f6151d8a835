use std::ffi::OsStr;

use clap::{Arg, Command, builder::TypedValueParser, error::ErrorKind};

use super::{Mechanism, Secret};

/// SCRAM credentials that the gateway stores at startup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScramUser {
    pub name: String,
    /// One of the SCRAM mechanisms.
    pub mechanism: Mechanism,
    pub password: Secret,
}

/// Parses the syntax of `kafka-storage format --add-scram`. Unlike clap's own errors, its error omits the value.
#[derive(Clone)]
pub(super) struct ScramUserParser;

impl TypedValueParser for ScramUserParser {
    type Value = ScramUser;

    fn parse_ref(&self, _: &Command, _: Option<&Arg>, value: &OsStr) -> Result<ScramUser, clap::Error> {
        let message = "invalid value for --add-scram: expected SCRAM-SHA-256=[name=NAME,password=PASSWORD], or the \
                       same with SCRAM-SHA-512\n";
        value.to_str().and_then(parse).ok_or_else(|| clap::Error::raw(ErrorKind::ValueValidation, message))
    }
}

fn parse(text: &str) -> Option<ScramUser> {
    let (mechanism, fields) = text.trim().strip_suffix(']')?.split_once("=[")?;
    let mechanism = Mechanism::find(mechanism).filter(|mechanism| mechanism.is_scram())?;
    let (mut name, mut password) = (None, None);
    for field in fields.split(',') {
        let (key, value) = field.split_once('=')?;
        let value = value.strip_prefix('"').and_then(|value| value.strip_suffix('"')).unwrap_or(value);
        match key.trim() {
            _ if value.is_empty() => return None,
            "name" => name = Some(value.to_owned()),
            "password" => password = Some(value.to_owned().into()),
            _ => return None,
        }
    }
    Some(ScramUser { name: name?, mechanism, password: password? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_syntax_is_that_of_kafka_storage() {
        let user = parse(r#"SCRAM-SHA-512=[name="alice",password=a=b]"#).unwrap();
        assert_eq!(
            (user.name.as_str(), user.mechanism, user.password.expose()),
            ("alice", Mechanism::ScramSha512, "a=b")
        );
        for wrong in ["PLAIN=[name=a,password=b]", "SCRAM-SHA-256=[name=a]", "SCRAM-SHA-256=[name=a,password=]", "a"] {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
    }
}
