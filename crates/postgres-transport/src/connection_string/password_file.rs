//! The password file, `.pgpass`.

use std::{fs, os::unix::fs::PermissionsExt, path::Path};

/// Returns the password on the first line that matches one of `hosts` and the port, database and user.
pub(super) fn find(path: &Path, hosts: &[&str], others: [&str; 3]) -> Result<String, String> {
    let in_file = |reason: &dyn std::fmt::Display| format!("password file {}: {reason}", path.display());
    if fs::metadata(path).map_err(|error| in_file(&error))?.permissions().mode() & 0o077 != 0 {
        return Err(in_file(&"other users can access it; run chmod 600"));
    }
    let bytes = fs::read(path).map_err(|error| in_file(&error))?;
    if bytes.contains(&0) {
        return Err(in_file(&"unsupported encoding; save it as UTF-8"));
    }
    let text = String::from_utf8_lossy(&bytes);
    let password = |line: &str| {
        let fields = fields(line);
        let matches = |index: usize, value: &str| fields[index] == "*" || fields[index] == value;
        let found = fields.len() >= 5
            && hosts.iter().any(|host| matches(0, host))
            && (1..).zip(others).all(|(index, value)| matches(index, value));
        found.then(|| fields[4..].join(":"))
    };
    text.trim_start_matches('\u{feff}')
        .split(['\r', '\n'])
        .find_map(password)
        .ok_or_else(|| in_file(&"no entry matches the host, port, database and user"))
}

fn fields(line: &str) -> Vec<String> {
    let (mut fields, mut field) = (Vec::new(), String::new());
    let mut characters = line.chars();
    while let Some(character) = characters.next() {
        match character {
            ':' => fields.push(std::mem::take(&mut field)),
            '\\' => field.push(characters.next().unwrap_or('\\')),
            _ => field.push(character),
        }
    }
    fields.push(field);
    fields
}
