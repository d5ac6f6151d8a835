//! Files in the syntax of `java.util.Properties`, such as `server.properties`.

use std::{collections::BTreeMap, path::Path};

use java_properties::{LineContent, PropertiesIter};

use crate::{Error, text};

/// Reads a properties file.
///
/// # Errors
/// The file cannot be read, or [`parse`] fails.
pub fn read(path: &Path) -> Result<BTreeMap<String, String>, Error> {
    text::parse_file(path, parse)
}

/// Returns the last value of each key. Values are trimmed, as Kafka trims them.
///
/// # Errors
/// The input is not text or has an invalid Unicode escape.
pub fn parse(bytes: &[u8]) -> Result<BTreeMap<String, String>, Error> {
    // The library drops a last line that ends with a backslash unless another line follows.
    let text = text::decode(bytes).replace("\r\n", "\n").replace('\r', "\n") + "\n";
    if let Some(index) = text.lines().position(|line| line.contains('\0')) {
        let reason = "found a NUL character; save the file as UTF-8 text".to_owned();
        return Err(Error::Syntax { line: index + 1, reason });
    }
    let mut properties = BTreeMap::new();
    for line in PropertiesIter::new_with_encoding(text.as_bytes(), encoding_rs::UTF_8) {
        match line.map(java_properties::Line::consume_content) {
            Ok(LineContent::KVPair(key, value)) => {
                properties.insert(key.trim_matches(is_invisible).to_owned(), value.trim().to_owned());
            }
            Ok(LineContent::Comment(_)) => {}
            Err(error) => {
                let line = error.line_number().unwrap_or(1);
                // Unlike Java, the library interprets escapes in comments, where `C:\users` is harmless.
                let source = text.lines().nth(line.saturating_sub(1)).unwrap_or_default();
                if !source.trim_start().starts_with(['#', '!']) {
                    let reason = r"invalid \u escape; write \\ for a backslash".to_owned();
                    return Err(Error::Syntax { line, reason });
                }
            }
        }
    }
    // Comments and blank lines that start with an invisible character were parsed as keys.
    properties.retain(|key: &String, _| !key.is_empty() && !key.starts_with(['#', '!']));
    Ok(properties)
}

/// Characters that copying from a web page or concatenating files can leave around a key.
fn is_invisible(character: char) -> bool {
    character.is_whitespace() || ['\u{200b}', '\u{feff}'].contains(&character)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(bytes: impl AsRef<[u8]>) -> Vec<String> {
        parse(bytes.as_ref()).unwrap().iter().map(|(key, value)| format!("{key}={value}")).collect()
    }

    #[test]
    fn java_syntax_is_understood() {
        let text = "# C:\\users\\me \\\n! note\na=1\n  b : 2  \nc 3\nd=x,\\\n    y\ne=PLAINTEXT\\://\\:9092\nf\na=4\n\
                    g=\\u00e4#\nh=last\\";
        assert_eq!(pairs(text), ["a=4", "b=2", "c=3", "d=x,y", "e=PLAINTEXT://:9092", "f=", "g=ä#", "h=last"]);
    }

    #[test]
    fn encodings_and_line_endings_do_not_change_the_result() {
        let text = "a=ä\\\n b\nc=2\n";
        let utf16 = |bytes: fn(u16) -> [u8; 2]| format!("\u{feff}{text}").encode_utf16().flat_map(bytes).collect();
        let variants: [Vec<u8>; 7] = [
            format!("\u{feff}{text}").into(),
            text.replace('\n', "\r\n").into(),
            text.replace('\n', "\r").into(),
            text.replace("c=2", "\u{a0}# note\n\u{a0}\n\u{a0}c\u{a0}=\u{a0}2").into(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
            b"a=\xe4b\nc=2".into(),
        ];
        for variant in variants {
            assert_eq!(pairs(&variant), ["a=äb", "c=2"], "{variant:?}");
        }
    }

    #[test]
    fn errors_name_the_line_but_not_its_contents() {
        for text in ["a=1\npassword=secret\\user", "a=1\np\0a\0secret"] {
            let error = parse(text.as_bytes()).unwrap_err().to_string();
            assert!(error.starts_with("line 2: ") && !error.contains("secret"), "{error}");
        }
    }
}
