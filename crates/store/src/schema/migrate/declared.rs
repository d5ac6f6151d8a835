//! The functions, triggers, tables and views that the migration scripts declare.
//!
//! Reading them from the scripts covers every new object without a second list, and excludes other programs' objects whatever
//! their names. Only statements that start in the first column count, so objects created conditionally in a DO block do not.

use serde::Serialize;

use super::script::{REPEATABLE, VERSIONED};
use crate::database::Tables;

/// The parameter of `drift.sql`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Declared {
    functions: Vec<Function>,
    triggers: Vec<Trigger>,
    /// The gateway's own tables and sequences, without the six tables of pgQueue.
    tables: Vec<String>,
    /// In script order, in which a view follows the views that it reads.
    views: Vec<View>,
}

#[derive(Debug, Serialize)]
struct View {
    name: String,
    definition: String,
}

#[derive(Debug, Serialize)]
struct Function {
    /// Qualified name and input types.
    signature: String,
    is_definer: bool,
    allows_public: bool,
    search_path: Option<String>,
}

#[derive(Debug, Serialize)]
struct Trigger {
    name: String,
    relation: String,
    definition: String,
    /// Also fires with `session_replication_role = replica`.
    is_always: bool,
}

impl Declared {
    pub(super) fn from_scripts(tables: &Tables) -> Declared {
        let mut declared = Declared { tables: vec![tables.kafka_migration.clone()], ..Declared::default() };
        for step in VERSIONED.iter().chain(&REPEATABLE).flat_map(|script| script.steps(tables)) {
            for statement in statements(&step.sql) {
                declared.apply(&statement);
            }
        }
        declared
    }

    /// A later statement replaces an earlier one for the same object.
    fn apply(&mut self, statement: &str) {
        let optional = ["OR", "REPLACE", "CONSTRAINT", "UNLOGGED", "IF", "NOT", "EXISTS"];
        let words: Vec<&str> = statement.split_whitespace().filter(|word| !optional.contains(word)).collect();
        let relation = words.iter().skip_while(|word| **word != "ON").nth(1).copied().unwrap_or_default();
        match words[..] {
            ["CREATE", "FUNCTION", ..] => {
                if let Some(function) = Function::parse(statement) {
                    self.functions.retain(|earlier| earlier.signature != function.signature);
                    self.functions.push(function);
                }
            }
            [verb @ ("CREATE" | "DROP"), "TRIGGER", name, ..] => {
                self.triggers.retain(|earlier| earlier.name != name || earlier.relation != relation);
                if verb == "CREATE" {
                    let [name, relation, definition] = [name, relation, statement].map(str::to_owned);
                    self.triggers.push(Trigger { name, relation, definition, is_always: false });
                }
            }
            ["ALTER", "TABLE", relation, "ENABLE", "ALWAYS", "TRIGGER", name] => {
                for trigger in &mut self.triggers {
                    trigger.is_always |= trigger.name == name && trigger.relation == relation;
                }
            }
            ["CREATE", "TABLE" | "SEQUENCE", name, ..] => self.tables.push(name.to_owned()),
            ["CREATE", "VIEW", name, ..] => {
                self.views.push(View { name: name.to_owned(), definition: statement.to_owned() });
            }
            _ => {}
        }
    }
}

/// The signatures of the functions that `sql` creates and that every role may execute.
pub(super) fn public_functions(sql: &str) -> Vec<String> {
    let mut declared = Declared::default();
    statements(sql).iter().for_each(|statement| declared.apply(statement));
    declared
        .functions
        .into_iter()
        .filter(|function| function.allows_public)
        .map(|function| function.signature)
        .collect()
}

impl Function {
    fn parse(statement: &str) -> Option<Function> {
        let (name, rest) = statement.split_once("FUNCTION ")?.1.split_once('(')?;
        let mut depth = 0;
        let mut parameters = String::new();
        // Drops nested parentheses, as in `DEFAULT now()`.
        for character in rest.chars() {
            match (character, depth) {
                (')', 0) => break,
                (')', _) => depth -= 1,
                ('(', _) => depth += 1,
                (_, 0) => parameters.push(character),
                _ => {}
            }
        }
        let types: Vec<String> = parameters.split(',').filter_map(input_type).collect();
        let is_definer = rest.contains("SECURITY DEFINER");
        let search_path = rest.lines().find_map(|line| line.strip_prefix("SET search_path = "));
        Some(Function {
            signature: format!("{name}({})", types.join(", ")),
            is_definer,
            allows_public: !is_definer,
            search_path: search_path.map(|path| path.trim().to_owned()),
        })
    }
}

/// The type in `[mode] name type [DEFAULT value]`; `None` for an output parameter.
fn input_type(parameter: &str) -> Option<String> {
    let words: Vec<&str> = parameter.split_whitespace().take_while(|word| *word != "DEFAULT").collect();
    match &words[..] {
        [] | [_] | ["OUT", ..] => None,
        ["IN" | "INOUT" | "VARIADIC", _, data_type @ ..] | [_, data_type @ ..] => Some(data_type.join(" ")),
    }
}

/// The DDL statements without comments; a function up to its body.
fn statements(sql: &str) -> Vec<String> {
    let mut statements = Vec::new();
    let mut lines = sql.lines().map(|line| line.split_once("--").map_or(line, |(code, _)| code));
    while let Some(first) = lines.find(|line| ["CREATE ", "ALTER ", "DROP "].iter().any(|verb| line.starts_with(verb)))
    {
        let mut statement = Vec::new();
        for line in std::iter::once(first).chain(&mut lines) {
            let end = line.find("AS $").or_else(|| line.find(';'));
            statement.push(&line[..end.unwrap_or(line.len())]);
            if end.is_some() {
                break;
            }
        }
        statements.push(statement.join("\n"));
    }
    statements
}
