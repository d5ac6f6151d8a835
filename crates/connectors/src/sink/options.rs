//! The arguments of the SQL function `sink`.

use std::collections::HashMap;

use serde::Deserialize;

use crate::layout::{MICROS, MILLIS, NANOS};

#[derive(Debug, Clone, Deserialize)]
pub(super) struct Options {
    pub(super) dead_letter_topic: Option<String>,
    pub(super) key_column: Option<String>,
    pub(super) value_column: Option<String>,
    pub(super) headers_column: Option<String>,
    pub(super) partition_column: Option<String>,
    pub(super) offset_column: Option<String>,
    pub(super) timestamp_column: Option<String>,
    pub(super) key_format: Option<KeyFormat>,
    pub(super) value_format: Option<ValueFormat>,
    pub(super) time_unit: Option<Format>,
    pub(super) decimal_format: Option<Format>,
    #[serde(default)]
    pub(super) column_formats: HashMap<String, Format>,
    pub(super) partial_updates: Option<bool>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum KeyFormat {
    Json,
    Text,
    /// Big-endian, with 2, 4 or 8 bytes.
    Integer,
    None,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum ValueFormat {
    Json,
    Debezium,
}

/// How to read a value that has no type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(super) enum Format {
    Days,
    PerSecond(i64),
    /// The unit follows the column's precision. Debezium has a variant in which a time of day is always in microseconds.
    Adaptive {
        has_micro_times: bool,
    },
    Text,
    Hex,
    /// A decimal without `scale` has that of its column.
    Base64 {
        scale: Option<i32>,
    },
}

impl TryFrom<String> for Format {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        Ok(match name.as_str() {
            "days" => Self::Days,
            "seconds" => Self::PerSecond(1),
            "milliseconds" => Self::PerSecond(MILLIS),
            "microseconds" => Self::PerSecond(MICROS),
            "nanoseconds" => Self::PerSecond(NANOS),
            "adaptive" => Self::Adaptive { has_micro_times: false },
            "adaptive_time_microseconds" => Self::Adaptive { has_micro_times: true },
            "text" => Self::Text,
            "hex" => Self::Hex,
            "base64" => Self::Base64 { scale: None },
            _ => {
                let scale = name.strip_prefix("base64:").and_then(|scale| scale.parse().ok());
                Self::Base64 { scale: Some(scale.ok_or_else(|| format!("unknown format {name}"))?) }
            }
        })
    }
}
