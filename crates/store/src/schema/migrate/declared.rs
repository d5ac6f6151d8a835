//! The functions, triggers, tables and views that the migration scripts declare.
//!
//! Reading them from the scripts covers every new object without a second list, and excludes other programs' objects whatever
//! their names. Only statements that start in the first column count, so objects created conditionally in a DO block do not.

use serde::Serialize;

use super::{
    layout::Layout,
    script::{REPEATABLE, SchemaProfile, Script, VERSIONED},
};
use crate::database::Tables;

/// The parameter of `drift.sql` and `layout.sql`.
#[derive(Debug, Default, Serialize)]
pub(super) struct Declared {
    functions: Vec<Function>,
    triggers: Vec<Trigger>,
    /// The gateway's own tables and sequences, without the six tables of pgQueue.
    tables: Vec<String>,
    /// In script order, in which a view follows the views that it reads.
    views: Vec<View>,
    #[serde(flatten)]
    layout: Layout,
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
    /// The names of the other settings in its SET clauses.
    settings: Vec<String>,
    /// As in `pg_proc.provolatile`.
    volatility: char,
    is_strict: bool,
    /// The CREATE statement up to the body.
    header: String,
    body: String,
}

/// A DDL statement without comments.
struct Statement {
    /// For a function, up to its body.
    text: String,
    /// A function's body as PostgreSQL stores it.
    body: String,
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
        let mut pgqueue = Declared::default();
        pgqueue.apply_script(SchemaProfile::Lean.first_script(), tables);
        declared.layout = pgqueue.layout;
        declared.layout.keep_common_parts();
        VERSIONED.iter().chain(&REPEATABLE).for_each(|script| declared.apply_script(script, tables));
        declared
    }

    fn apply_script(&mut self, script: &Script, tables: &Tables) {
        for step in script.steps(tables) {
            statements(&step.sql).iter().for_each(|statement| self.apply(statement));
        }
    }

    /// A later statement replaces an earlier one for the same object.
    fn apply(&mut self, Statement { text, body }: &Statement) {
        let statement = text.as_str();
        let optional = ["OR", "REPLACE", "CONSTRAINT", "UNLOGGED", "IF", "NOT", "EXISTS"];
        let words: Vec<&str> = statement.split_whitespace().filter(|word| !optional.contains(word)).collect();
        let relation = words.iter().skip_while(|word| **word != "ON").nth(1).copied().unwrap_or_default();
        self.layout.apply(statement, &words);
        match words[..] {
            ["CREATE", "FUNCTION", ..] => {
                if let Some(function) = Function::parse(statement, body) {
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
                self.tables.retain(|table| table != name);
                self.views.push(View { name: name.to_owned(), definition: statement.to_owned() });
            }
            _ => {}
        }
    }
}

/// The signatures of the functions that `sql` creates: those that every role may execute, and the others.
pub(super) fn functions_by_access(sql: &str) -> (Vec<String>, Vec<String>) {
    let mut declared = Declared::default();
    statements(sql).iter().for_each(|statement| declared.apply(statement));
    let (mut public, mut restricted) = (Vec::new(), Vec::new());
    for function in declared.functions {
        if function.allows_public { &mut public } else { &mut restricted }.push(function.signature);
    }
    (public, restricted)
}

impl Function {
    fn parse(statement: &str, body: &str) -> Option<Function> {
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
        let words: Vec<&str> = rest.split_whitespace().collect();
        let settings = words.windows(2).filter(|pair| pair[0] == "SET" && pair[1] != "search_path");
        let volatility = [("IMMUTABLE", 'i'), ("STABLE", 's')].into_iter().find(|(word, _)| words.contains(word));
        Some(Function {
            settings: settings.map(|pair| pair[1].to_lowercase()).collect(),
            volatility: volatility.map_or('v', |(_, code)| code),
            is_strict: words.contains(&"STRICT"),
            header: statement.to_owned(),
            body: body.to_owned(),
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

fn statements(sql: &str) -> Vec<Statement> {
    let mut statements = Vec::new();
    // A step ends without a semicolon.
    let sql = format!("{sql}\n;");
    let mut rest = sql.as_str();
    let mut text: Vec<&str> = Vec::new();
    while !rest.is_empty() {
        let (line, next) = rest.split_once('\n').unwrap_or((rest, ""));
        let start = std::mem::replace(&mut rest, next);
        if text.is_empty() && !["CREATE ", "ALTER ", "DROP "].iter().any(|verb| line.starts_with(verb)) {
            continue;
        }
        let code = line.split_once("--").map_or(line, |(code, _)| code);
        let is_unquoted = |at: &usize| code[..*at].matches('\'').count().is_multiple_of(2);
        let end = code.find("AS $$").or_else(|| code.match_indices(';').map(|(at, _)| at).find(is_unquoted));
        text.push(&code[..end.unwrap_or(code.len())]);
        if let Some(end) = end {
            let quoted = start[end..].strip_prefix("AS $$").and_then(|quoted| quoted.split_once("$$"));
            let body;
            (body, rest) = quoted.unwrap_or(("", rest));
            statements.push(Statement {
                text: std::mem::take(&mut text).join("\n").trim_end().to_owned(),
                body: body.to_owned(),
            });
        }
    }
    statements
}
