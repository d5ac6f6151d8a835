//! The connection service file, `pg_service.conf`.

use std::{fs, path::PathBuf};

use super::keywords;

/// Returns the parameters of `service` from the first file that defines it.
pub(super) fn find(service: &str, files: impl Iterator<Item = PathBuf>) -> Result<Vec<(String, String)>, String> {
    for path in files {
        let in_file = |reason: String| format!("service file {}: {reason}", path.display());
        let bytes = fs::read(&path).map_err(|error| in_file(error.to_string()))?;
        if bytes.contains(&0) {
            return Err(in_file("unsupported encoding; save it as UTF-8".to_owned()));
        }
        if let Some(parameters) = section(&String::from_utf8_lossy(&bytes), service).map_err(in_file)? {
            return Ok(parameters);
        }
    }
    Err(format!("service {service} is not defined; set PGSERVICEFILE to a file with the section [{service}]"))
}

fn section(text: &str, service: &str) -> Result<Option<Vec<(String, String)>>, String> {
    let header = format!("[{service}]");
    let mut lines = text.trim_start_matches('\u{feff}').lines().map(str::trim).zip(1..);
    let Some((line, _)) = lines.find(|(line, _)| line.starts_with(&header)) else { return Ok(None) };
    if line.contains('\r') {
        return Err("lines must end with LF or CRLF".to_owned());
    }
    lines
        .take_while(|(line, _)| !line.starts_with('['))
        .filter(|(line, _)| !line.is_empty() && !line.starts_with('#'))
        .map(|(line, number)| parameter(line).map_err(|reason| format!("line {number}: {reason}")))
        .collect::<Result<_, _>>()
        .map(Some)
}

fn parameter(line: &str) -> Result<(String, String), String> {
    let (name, value) = line.split_once('=').ok_or("expected keyword=value")?;
    match name.trim_end() {
        "service" => Err("a service cannot refer to another service".to_owned()),
        name => keywords::canonical(name, value.trim_start()),
    }
}
