//! JAAS login configurations: the files of `javax.security.auth.login.Configuration`, and Kafka's `sasl.jaas.config`.

mod tokens;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use self::tokens::Tokens;
use crate::{Error, text};

const CONTROL_FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

/// A login module and its options. It has no `Debug` implementation because the options include passwords.
#[derive(Clone, PartialEq, Eq)]
pub struct Module {
    /// The fully qualified class name.
    pub class: String,
    pub options: BTreeMap<String, String>,
}

/// Returns the file that `-Djava.security.auth.login.config` names in a JVM command line such as `KAFKA_OPTS`.
#[must_use]
pub fn file_in(java_options: &str) -> Option<PathBuf> {
    let (_, rest) = java_options.rsplit_once("-Djava.security.auth.login.config=")?;
    // A second equals sign tells the JVM to use only this file.
    let path = rest.split_whitespace().next()?.trim_start_matches('=').trim_matches(['"', '\'']);
    Some(path.strip_prefix("file:").unwrap_or(path).into())
}

/// Reads a JAAS file and returns the modules of each section, such as `KafkaServer`.
///
/// # Errors
/// The file cannot be read or has a syntax error.
pub fn read(path: &Path) -> Result<BTreeMap<String, Vec<Module>>, Error> {
    text::parse_file(path, |bytes| parse_sections(&text::decode(bytes)))
}

/// Parses the value of `sasl.jaas.config`.
///
/// # Errors
/// The value has a syntax error.
pub fn parse_modules(text: &str) -> Result<Vec<Module>, Error> {
    let mut tokens = Tokens::new(text);
    let mut modules = vec![module(&mut tokens)?];
    while !tokens.is_at_end() {
        modules.push(module(&mut tokens)?);
    }
    Ok(modules)
}

fn parse_sections(text: &str) -> Result<BTreeMap<String, Vec<Module>>, Error> {
    let mut tokens = Tokens::new(text);
    let mut sections = BTreeMap::new();
    while !tokens.is_at_end() {
        let name = tokens.word("a section name")?;
        if sections.contains_key(&name) {
            return Err(tokens.error(format!("section {name} is defined twice")));
        }
        tokens.expect('{', "after the section name")?;
        let mut modules = Vec::new();
        while !tokens.accept('}') {
            modules.push(module(&mut tokens)?);
        }
        tokens.accept(';');
        sections.insert(name, modules);
    }
    Ok(sections)
}

fn module(tokens: &mut Tokens<'_>) -> Result<Module, Error> {
    let class = tokens.word("a login module class")?;
    let expected = "required, requisite, sufficient or optional after the login module class";
    if !CONTROL_FLAGS.contains(&tokens.word(expected)?.to_lowercase().as_str()) {
        return Err(tokens.error(format!("expected {expected}")));
    }
    let mut options = BTreeMap::new();
    while !tokens.accept(';') {
        let name = tokens.word("an option, or ';' after the last option")?;
        tokens.expect('=', "after the option name")?;
        options.insert(name, tokens.word("an option value in double quotes")?);
    }
    Ok(Module { class, options })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_comments_and_quotes_are_parsed() {
        let text = r#"// users
            KafkaServer { a.Plain REQUIRED /* the broker
              itself */ username=admin user_alice = "a \"b\" ;//\\" user_bob='x' "user_c@d"="\101\n";
              a.Scram optional; };
            internal.KafkaServer{}"#;
        let sections = parse_sections(text).unwrap();
        let [plain, scram] = &sections["KafkaServer"][..] else { panic!("expected two modules") };
        let options: Vec<_> = plain.options.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        let expected = [("user_alice", r#"a "b" ;//\"#), ("user_bob", "x"), ("user_c@d", "A\n"), ("username", "admin")];
        assert_eq!(options, expected);
        assert_eq!((scram.class.as_str(), sections["internal.KafkaServer"].len()), ("a.Scram", 0));
    }

    #[test]
    fn syntax_errors_name_the_line_but_not_the_password() {
        for (text, expected) in [
            ("S {\na.B required p=\"secret\" };", "line 2: expected an option, or ';'"),
            ("S {\n\na.B required p=\"secret\n; };", "line 3: the closing quote is missing"),
            ("S { a.B p=\"secret\"; };", "line 1: expected required"),
            ("S { a.B required p=“secret”; };", "line 1: expected an option value"),
            ("S { a.B required p=secret;", "line 1: expected a login module class"),
            ("S {}; S {};", "line 1: section S is defined twice"),
        ] {
            let error = parse_sections(text).err().unwrap().to_string();
            assert!(error.starts_with(expected) && !error.contains("secret"), "{error}");
        }
        assert!(parse_modules("").is_err() && parse_modules("a.B required p=\"x\"").is_err());
        assert_eq!(parse_modules("a.B required \\\n p=\"x\";").unwrap()[0].options["p"], "x");
    }

    #[test]
    fn the_file_is_found_among_other_options() {
        for value in ["/a/b", "=/a/b", "file:/a/b", "\"/a/b\""] {
            let options = format!("-Xmx1g -Djava.security.auth.login.config={value}\n-Dx=y");
            assert_eq!(file_in(&options), Some("/a/b".into()), "{value}");
        }
        assert_eq!(file_in("-Xmx1g"), None);
    }
}
