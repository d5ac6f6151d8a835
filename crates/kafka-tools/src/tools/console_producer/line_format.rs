//! The input format `[HEADERS\t][KEY\t]VALUE` (Kafka: `LineMessageReader`, KIP-798, KIP-810).

use regex::Regex;

use crate::{
    client::Properties,
    error::{Error, Result},
    tools::shared::now_ms,
};

type Header = (String, Option<String>);

#[derive(Debug)]
pub(super) struct Record {
    pub(super) timestamp: i64,
    pub(super) key: Option<String>,
    pub(super) value: Option<String>,
    pub(super) headers: Vec<Header>,
}

impl Record {
    /// An estimate of the encoded size in bytes.
    pub(super) fn size(&self) -> usize {
        let length = |field: &Option<String>| field.as_ref().map_or(0, String::len);
        let headers: usize = self.headers.iter().map(|(key, value)| key.len() + length(value) + 2).sum();
        length(&self.key) + length(&self.value) + headers + 8
    }
}

pub(super) struct LineFormat {
    /// Present if lines contain a key.
    key_separator: Option<String>,
    /// Present if lines contain headers.
    headers_delimiter: Option<String>,
    headers_separator: Regex,
    headers_key_separator: String,
    null_marker: Option<String>,
    ignore_error: bool,
}

impl LineFormat {
    pub(super) fn new(properties: &Properties) -> Result<LineFormat> {
        let setting = |key, default| (key, properties.raw(key).unwrap_or(default));
        let key = setting("key.separator", "\t");
        let delimiter = setting("headers.delimiter", "\t");
        let separator = setting("headers.separator", ",");
        let header_key = setting("headers.key.separator", ":");
        let null_marker = properties.raw("null.marker");
        let mut distinct = vec![(delimiter, separator), (delimiter, header_key), (separator, header_key)];
        if let Some(marker) = null_marker {
            distinct.extend([key, delimiter, separator, header_key].map(|other| (("null.marker", marker), other)));
        }
        if let Some((first, second)) = distinct.iter().find(|(first, second)| first.1 == second.1) {
            return Err(Error::Invalid(format!("{} and {} must differ", first.0, second.0)));
        }
        Ok(LineFormat {
            key_separator: properties.switch("parse.key", false).then(|| key.1.to_owned()),
            headers_delimiter: properties.switch("parse.headers", false).then(|| delimiter.1.to_owned()),
            headers_separator: Regex::new(separator.1)
                .map_err(|error| Error::Invalid(format!("headers.separator is an invalid regex: {error}")))?,
            headers_key_separator: header_key.1.to_owned(),
            null_marker: null_marker.map(str::to_owned),
            ignore_error: properties.switch("ignore.error", false),
        })
    }

    pub(super) fn parse(&self, line: &str, number: u64) -> Result<Record> {
        let missing = |name| Error::Invalid(format!("No {name} found on line number {number}: '{line}'"));
        let mut rest = line;
        let mut take = |separator: &Option<String>, name| match separator.as_deref().map(|s| rest.split_once(s)) {
            Some(Some((field, after))) => {
                rest = after;
                Ok(self.nullable(field))
            }
            Some(None) if !self.ignore_error => Err(missing(name)),
            _ => Ok(None),
        };
        let headers = take(&self.headers_delimiter, "headers delimiter")?;
        let key = take(&self.key_separator, "key separator")?;
        let headers = headers.map_or(Ok(Vec::new()), |headers| self.parse_headers(&headers, number))?;
        Ok(Record { timestamp: now_ms(), key, value: self.nullable(rest), headers })
    }

    fn parse_headers(&self, headers: &str, number: u64) -> Result<Vec<Header>> {
        let mut pairs: Vec<_> = self.headers_separator.split(headers).collect();
        // Java's `split` drops trailing empty strings.
        while !headers.is_empty() && pairs.last() == Some(&"") {
            pairs.pop();
        }
        let parse = |pair: &str| match pair.split_once(&self.headers_key_separator) {
            Some((key, value)) => match self.nullable(key) {
                Some(key) => Ok((key, self.nullable(value))),
                None => Err(Error::Invalid(format!("a header key on line number {number} equals null.marker"))),
            },
            None if self.ignore_error => Ok((pair.to_owned(), None)),
            None => {
                Err(Error::Invalid(format!("No header key separator found in pair '{pair}' on line number {number}")))
            }
        };
        pairs.into_iter().map(parse).collect()
    }

    fn nullable(&self, field: &str) -> Option<String> {
        (self.null_marker.as_deref() != Some(field)).then(|| field.to_owned())
    }
}
