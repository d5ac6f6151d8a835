//! Priority bands in DataHub's JSON format (`datahub/pgqueue/priority_bands.py`).

use std::{fmt, str::FromStr};

use serde_json::Value;

const PRIORITIES: usize = store::MAX_PRIORITY as usize + 1;

/// Validated JSON text. The queue functions in SQL interpret it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PriorityBands(String);

impl PriorityBands {
    /// The topic configuration that holds them.
    pub(crate) const CONFIG: &str = "pgqueue.priority.bands";
    pub(crate) const DEFAULT: &str = store::defaults::PRIORITY_BANDS;
}

impl FromStr for PriorityBands {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let bands: Vec<Value> = crate::parsing::untrusted_json::from_slice(text.as_bytes())
            .map_err(|error| format!("expected a JSON array such as {} ({error})", Self::DEFAULT))?;
        // jsonb cannot hold every escape, and the database's encoding may not hold other characters.
        if !text.is_ascii() || text.contains(r"\u") {
            return Err("the JSON must contain only ASCII characters and no Unicode escapes".to_owned());
        }
        let mut is_covered = [false; PRIORITIES];
        for (number, band) in (1..).zip(&bands) {
            let Some((first, last)) = range(&band["range"]) else {
                return Err(format!(
                    "band {number} needs a \"range\" of two integers from 0 to 9, the lower one first"
                ));
            };
            if !band["weight"].as_i64().is_some_and(|weight| (1..=i32::MAX.into()).contains(&weight)) {
                return Err(format!("band {number} needs an integer \"weight\" from 1 to {}", i32::MAX));
            }
            for (priority, is_covered) in is_covered.iter_mut().enumerate().take(last + 1).skip(first) {
                if std::mem::replace(is_covered, true) {
                    return Err(format!("priority {priority} is in more than one band"));
                }
            }
        }
        match is_covered.iter().position(|is_covered| !is_covered) {
            Some(priority) => Err(format!("priority {priority} is in no band; the bands must cover 0 to 9")),
            None => Ok(Self(text.trim().to_owned())),
        }
    }
}

fn range(value: &Value) -> Option<(usize, usize)> {
    let priority = |value: &Value| usize::try_from(value.as_u64()?).ok().filter(|priority| *priority < PRIORITIES);
    let [first, last] = value.as_array()?.as_slice() else { return None };
    priority(first).zip(priority(last)).filter(|(first, last)| first <= last)
}

impl fmt::Display for PriorityBands {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_name_the_band_or_the_priority() {
        assert!(PriorityBands::DEFAULT.parse::<PriorityBands>().is_ok());
        for (bands, expected) in [
            ("70/20/10", "expected a JSON array"),
            ("[]", "priority 0 is in no band"),
            ("[1]", "band 1 needs a \"range\""),
            (r#"[{"range":[0,10],"weight":1}]"#, "band 1 needs a \"range\""),
            (r#"[{"range":[0,4],"weight":1},{"range":[5,9],"weight":0}]"#, "band 2 needs an integer \"weight\""),
            (r#"[{"range":[0,4],"weight":1},{"range":[4,9],"weight":1}]"#, "priority 4 is in more than one band"),
            (r#"[{"range":[0,4],"weight":1},{"range":[6,9],"weight":1}]"#, "priority 5 is in no band"),
        ] {
            let error = bands.parse::<PriorityBands>().unwrap_err();
            assert!(error.contains(expected), "{bands}: {error}");
        }
    }
}
