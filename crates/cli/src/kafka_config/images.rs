//! Variables that a Kafka image's start script interprets, rather than passing them on as properties.

pub(super) mod bitnami;
pub(super) mod confluent;
pub(super) mod wurstmeister;

use std::{fs, path::Path};

use super::settings::Setting;

/// Reads a secret from the file that `setting` names. Errors omit the path, in case it is the secret itself.
fn read_secret(setting: &Setting, path: &Path) -> Result<Setting, String> {
    let text = fs::read_to_string(path)
        .map_err(|error| setting.unenforceable(format_args!("cannot read the file that it names: {error}")))?;
    Ok(setting.with(text.trim_start_matches('\u{feff}').trim()))
}
