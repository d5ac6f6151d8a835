//! The columns, keys and indexes that the migration scripts declare.

use serde::Serialize;

/// The words that end the type in a column definition.
const AFTER_TYPE: [&str; 9] =
    ["NOT", "NULL", "DEFAULT", "GENERATED", "PRIMARY", "UNIQUE", "CHECK", "REFERENCES", "COLLATE"];

#[derive(Debug, Default, Serialize)]
pub(super) struct Layout {
    columns: Vec<Column>,
    /// Primary keys and unique constraints.
    keys: Vec<Key>,
    foreign_keys: Vec<ForeignKey>,
    indexes: Vec<Index>,
}

#[derive(Debug, Serialize)]
struct Column {
    relation: String,
    name: String,
    /// `None` if another program may have chosen it.
    data_type: Option<String>,
    is_nullable: bool,
    has_default: bool,
    definition: String,
}

#[derive(Debug, Serialize)]
struct Key {
    relation: String,
    columns: Vec<String>,
    is_primary: bool,
}

#[derive(Debug, Serialize)]
struct ForeignKey {
    relation: String,
    target: String,
    definition: String,
}

#[derive(Debug, Serialize)]
struct Index {
    relation: String,
    /// Unqualified.
    name: String,
    is_unique: bool,
    definition: String,
}

impl Layout {
    /// `words` are those of `statement` without `IF NOT EXISTS` and the like.
    pub(super) fn apply(&mut self, statement: &str, words: &[&str]) {
        match words {
            ["CREATE", "TABLE", _, "PARTITION", "OF", ..] => {}
            ["CREATE", "VIEW", relation, ..] => self.remove(relation),
            ["CREATE", "TABLE", relation, ..] => {
                for element in split_list(parenthesized(statement)) {
                    self.add_element(relation, element);
                }
            }
            ["ALTER", "TABLE", relation, ..] => {
                for action in split_list(statement) {
                    if let Some((_, column)) = action.split_once("ADD COLUMN ") {
                        self.add_element(relation, column.trim_start_matches("IF NOT EXISTS "));
                    } else if let Some((_, column)) = action.split_once("DROP COLUMN ") {
                        let name = column.trim_start_matches("IF EXISTS ").split_whitespace().next();
                        self.columns.retain(|column| column.relation != *relation || Some(&*column.name) != name);
                    }
                }
            }
            ["CREATE", "INDEX", name, "ON", relation, ..] | ["CREATE", "UNIQUE", "INDEX", name, "ON", relation, ..] => {
                let [relation, name, definition] = [*relation, *name, statement].map(str::to_owned);
                self.indexes.push(Index { relation, name, is_unique: words[1] == "UNIQUE", definition });
            }
            ["DROP", "INDEX", name] => self.indexes.retain(|index| !name.ends_with(&format!(".{}", index.name))),
            _ => {}
        }
    }

    /// Forgets a table that a view has replaced.
    fn remove(&mut self, relation: &str) {
        self.columns.retain(|column| column.relation != relation);
        self.keys.retain(|key| key.relation != relation);
        self.indexes.retain(|index| index.relation != relation);
    }

    /// Keeps only the parts of pgQueue's tables that the gateway needs, whichever program created them.
    pub(super) fn keep_common_parts(&mut self) {
        self.columns.iter_mut().for_each(|column| column.data_type = None);
        self.foreign_keys.retain(|key| key.definition.contains("CASCADE"));
        self.indexes.retain(|index| index.name.ends_with("_dequeue"));
    }

    /// A column or a table constraint.
    fn add_element(&mut self, relation: &str, element: &str) {
        let words: Vec<&str> = element.split_whitespace().collect();
        let (definition, relation) = (words.join(" "), relation.to_owned());
        let is_primary = definition.contains("PRIMARY KEY");
        let (columns, is_column) = match words[..] {
            [] => return,
            ["CONSTRAINT" | "PRIMARY" | "UNIQUE" | "FOREIGN" | "CHECK", ..] => (parenthesized(&definition), false),
            [name, ..] => (name, true),
        };
        let names: Vec<String> = columns.split(',').map(|name| name.trim().replace('"', "")).collect();
        if let Some((_, clause)) = definition.split_once("REFERENCES ") {
            let target = clause.split([' ', '(']).next().unwrap_or_default().to_owned();
            let definition = format!("FOREIGN KEY ({columns}) REFERENCES {clause}");
            self.foreign_keys.push(ForeignKey { relation: relation.clone(), target, definition });
        }
        if is_column {
            let data_type: Vec<&str> =
                words[1..].iter().copied().take_while(|word| !AFTER_TYPE.contains(word)).collect();
            let is_generated = words.contains(&"GENERATED");
            self.columns.push(Column {
                relation: relation.clone(),
                name: names.concat(),
                data_type: Some(data_type.join(" ")),
                is_nullable: !(is_primary || is_generated || definition.contains("NOT NULL")),
                has_default: is_generated || words.contains(&"DEFAULT"),
                definition: definition.clone(),
            });
        }
        if is_primary || words.contains(&"UNIQUE") {
            self.keys.push(Key { relation, columns: names, is_primary });
        }
    }
}

/// The text in the first pair of parentheses.
fn parenthesized(text: &str) -> &str {
    let inner = text.split_once('(').map_or("", |(_, inner)| inner);
    top_level(inner, ')').next().map_or(inner, |end| &inner[..end])
}

fn split_list(list: &str) -> Vec<&str> {
    let mut start = 0;
    let ends = top_level(list, ',').chain([list.len()]);
    ends.map(|end| list[std::mem::replace(&mut start, end + 1)..end].trim()).collect()
}

/// The positions of `wanted` outside parentheses and string literals.
fn top_level(text: &str, wanted: char) -> impl Iterator<Item = usize> {
    let (mut depth, mut in_literal) = (0, false);
    text.char_indices().filter_map(move |(position, character)| {
        let is_match = character == wanted && depth == 0 && !in_literal;
        match character {
            '\'' => in_literal = !in_literal,
            '(' if !in_literal => depth += 1,
            ')' if !in_literal => depth -= 1,
            _ => {}
        }
        is_match.then_some(position)
    })
}
