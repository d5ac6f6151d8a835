//! Command-line parsing with the rules of JOpt Simple, which Kafka's tools use: one or two dashes, `--flag value` or
//! `--flag=value`, and unambiguous prefixes. Clap cannot parse long options with one dash.

use std::str::FromStr;

use crate::{
    error::{Error, Result},
    output::join,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Switch,
    Value,
    /// Takes a value and may be repeated.
    List,
    /// Takes the next word as its value unless that word is an option.
    OptionalValue,
    /// An option of Kafka's tool that is rejected. Its help text gives the reason.
    Unsupported,
}

/// The spellings of an option (separated by `|`, the current one first), its kind and its help text.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Flag(pub(crate) &'static str, pub(crate) Kind, pub(crate) &'static str);

const COMMON: &[Flag] =
    &[Flag("help|h", Kind::Switch, "Print this help."), Flag("version", Kind::Switch, "Print the version.")];

impl Flag {
    fn spellings(&self) -> impl Iterator<Item = &'static str> {
        self.0.split('|')
    }

    fn name(&self) -> &'static str {
        self.spellings().next().unwrap_or_default()
    }
}

#[derive(Debug, Default)]
pub(crate) struct Args {
    options: Vec<(&'static str, Option<String>)>,
    /// Words that belong to no option. Most of Kafka's tools ignore them.
    pub(crate) positional: Vec<String>,
}

impl Args {
    pub(crate) fn parse(flags: &[Flag], words: &[String]) -> Result<Args> {
        let mut args = Args::default();
        let mut words = words.iter().peekable();
        while let Some(word) = words.next() {
            if word == "--" {
                args.positional.extend(words.by_ref().cloned());
            } else if is_option(word) {
                let option = word.strip_prefix("--").unwrap_or(&word[1..]);
                let (spelling, inline) = option.split_once('=').map_or((option, None), |(l, r)| (l, Some(r)));
                let (flag, inline) = match find(flags, spelling) {
                    Ok(flag) => (flag, inline),
                    Err(error) => attached(flags, word).map(|(flag, value)| (flag, Some(value))).ok_or(error)?,
                };
                let value = match flag.1 {
                    Kind::Switch => None,
                    Kind::OptionalValue => inline.or_else(|| words.next_if(|w| !is_option(w)).map(String::as_str)),
                    Kind::Value | Kind::List => {
                        let missing = || Error::Usage(format!("--{} requires a value", flag.name()));
                        Some(inline.or_else(|| words.next().map(String::as_str)).ok_or_else(missing)?)
                    }
                    Kind::Unsupported => {
                        return Err(Error::Usage(format!("--{} is not supported: {}", flag.name(), flag.2)));
                    }
                };
                if flag.1 == Kind::Value && args.has(flag.name()) {
                    return Err(Error::Usage(format!("--{} may be specified only once", flag.name())));
                }
                args.options.push((flag.name(), value.map(str::to_owned)));
            } else {
                args.positional.push(word.clone());
            }
        }
        Ok(args)
    }

    /// All options in command-line order.
    pub(crate) fn options(&self) -> impl Iterator<Item = (&'static str, Option<&str>)> {
        self.options.iter().map(|(name, value)| (*name, value.as_deref()))
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.options().any(|(option, _)| option == name)
    }

    pub(crate) fn values(&self, name: &str) -> Vec<&str> {
        self.options().filter(|(option, _)| *option == name).filter_map(|(_, value)| value).collect()
    }

    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        self.values(name).pop()
    }

    pub(crate) fn required(&self, name: &str) -> Result<&str> {
        self.value(name).ok_or_else(|| Error::Usage(format!("--{name} is required")))
    }

    pub(crate) fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>> {
        let invalid = |value| Error::Usage(format!("'{value}' is not a valid number for --{name}"));
        self.value(name).map(|value| value.parse().map_err(|_| invalid(value))).transpose()
    }

    /// The option among `names` that is present, if any. Fails if several are present.
    pub(crate) fn at_most_one(&self, names: &[&'static str]) -> Result<Option<&'static str>> {
        let mut present = names.iter().copied().filter(|name| self.has(name));
        match (present.next(), present.next()) {
            (Some(first), Some(second)) => Err(Error::Usage(format!("--{first} cannot be used with --{second}"))),
            (first, _) => Ok(first),
        }
    }

    pub(crate) fn exactly_one(&self, names: &[&'static str]) -> Result<&'static str> {
        self.at_most_one(names)?.ok_or_else(|| Error::Usage(format!("one of {} is required", dashed(names, ", "))))
    }

    /// Fails if `name` is present without any of `others`.
    pub(crate) fn only_with(&self, name: &str, others: &[&str]) -> Result<()> {
        if self.has(name) && !others.iter().any(|other| self.has(other)) {
            return Err(Error::Usage(format!("--{name} requires {}", dashed(others, " or "))));
        }
        Ok(())
    }
}

fn is_option(word: &str) -> bool {
    word.len() > 1 && word.starts_with('-')
}

fn dashed(names: &[&str], separator: &str) -> String {
    join(names.iter().map(|name| format!("{}{name}", if name.len() == 1 { "-" } else { "--" })), separator)
}

fn find<'a>(flags: &'a [Flag], spelling: &str) -> Result<&'a Flag> {
    let all = || flags.iter().chain(COMMON);
    if let Some(exact) = all().find(|flag| flag.spellings().any(|name| name == spelling)) {
        return Ok(exact);
    }
    let candidates: Vec<_> = all().filter(|flag| flag.spellings().any(|name| name.starts_with(spelling))).collect();
    match candidates[..] {
        [flag] => Ok(flag),
        [] => Err(Error::Usage(format!("--{spelling} is not a recognized option"))),
        _ => {
            let names: Vec<_> = candidates.iter().map(|flag| flag.name()).collect();
            Err(Error::Usage(format!("--{spelling} is ambiguous: it matches {}", dashed(&names, ", "))))
        }
    }
}

/// A one-letter option with its value in the same word, such as `-n1`.
fn attached<'f, 'w>(flags: &'f [Flag], word: &'w str) -> Option<(&'f Flag, &'w str)> {
    let (letter, value) = word[1..].split_at_checked(1)?;
    let takes_value = |flag: &&Flag| matches!(flag.1, Kind::Value | Kind::List);
    Some((flags.iter().filter(takes_value).find(|flag| flag.spellings().any(|name| name == letter))?, value))
}

pub(crate) fn help(flags: &[Flag]) -> String {
    let entries = flags.iter().chain(COMMON).filter_map(|flag| {
        let value = match flag.1 {
            Kind::Switch => "",
            Kind::Value => " VALUE",
            Kind::List => " VALUE (repeatable)",
            Kind::OptionalValue => " [VALUE]",
            Kind::Unsupported => return None,
        };
        Some(format!("  {}{value}\n      {}", dashed(&flag.spellings().collect::<Vec<_>>(), ", "), flag.2))
    });
    format!("Options:\n{}", join(entries, "\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const FLAGS: &[Flag] = &[
        Flag("topic", Kind::Value, ""),
        Flag("topic-id", Kind::Value, ""),
        Flag("reader-property|property", Kind::List, ""),
        Flag("state", Kind::OptionalValue, ""),
        Flag("list", Kind::Switch, ""),
        Flag("zookeeper", Kind::Unsupported, "use --bootstrap-server"),
    ];

    fn parse(line: &str) -> Result<Args> {
        Args::parse(FLAGS, &line.split(' ').map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn accepts_the_spellings_of_jopt_simple() {
        let args = parse("-topic=a=b --topic-i -1 --prop x --reader-property=y --state --li true -- --list").unwrap();
        assert_eq!(args.value("topic"), Some("a=b"));
        assert_eq!(args.number::<i32>("topic-id").unwrap(), Some(-1));
        assert_eq!(args.values("reader-property"), ["x", "y"]);
        assert!(args.has("state") && args.has("list"));
        assert_eq!(args.value("state"), None);
        assert_eq!(args.positional, ["true", "--list"]);
        assert_eq!(parse("--state stable").unwrap().value("state"), Some("stable"));
    }

    #[test]
    fn errors_name_the_option() {
        for (line, expected) in [
            ("--top a", "--top is ambiguous: it matches --topic, --topic-id"),
            ("--tópic a", "--tópic is not a recognized option"),
            ("--topic", "--topic requires a value"),
            ("--topic a --topic b", "--topic may be specified only once"),
            ("--zoo z:2181", "--zookeeper is not supported: use --bootstrap-server"),
        ] {
            assert_eq!(parse(line).unwrap_err().to_string(), expected);
        }
    }
}
