//! Merges the sources of parameters: the string, then its service, then the environment.

use std::{collections::HashMap, path::PathBuf, str::FromStr};

use super::{keywords, service_file, syntax};

pub(super) struct Parameters {
    values: HashMap<String, String>,
    home: Option<PathBuf>,
}

impl Parameters {
    pub(super) fn resolve(text: &str, environment: &dyn Fn(&str) -> Option<String>) -> Result<Parameters, String> {
        let variable = |name: &str| environment(name).filter(|value| !value.is_empty());
        let home = variable("HOME").map(PathBuf::from).or_else(std::env::home_dir);
        let mut values = HashMap::<String, String>::new();
        for (name, value) in syntax::parse(text)? {
            let (name, mut value) = keywords::canonical(&name, &value)?;
            if let Some(earlier) = values.get(&name).filter(|_| name == "options") {
                value = format!("{earlier} {value}");
            }
            values.insert(name, value);
        }
        if let Some(service) = values.get("service").cloned().or_else(|| variable("PGSERVICE")) {
            let personal = variable("PGSERVICEFILE")
                .map(PathBuf::from)
                .or_else(|| Some(home.as_ref()?.join(".pg_service.conf")).filter(|path| path.exists()));
            let directory = variable("PGSYSCONFDIR").unwrap_or_else(|| "/etc/postgresql-common".to_owned());
            let system = Some(PathBuf::from(directory).join("pg_service.conf")).filter(|path| path.exists());
            for (name, value) in service_file::find(&service, personal.into_iter().chain(system))? {
                values.entry(name).or_insert(value);
            }
        }
        for (name, source) in keywords::WITH_VARIABLE {
            if let Some(value) = variable(source) {
                values.entry((*name).to_owned()).or_insert(value);
            }
        }
        if variable("PGREQUIRESSL").is_some_and(|value| value.starts_with('1')) {
            values.entry("sslmode".to_owned()).or_insert_with(|| "require".to_owned());
        }
        Ok(Parameters { values, home })
    }

    /// An empty value selects the built-in default.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    pub(super) fn owned(&self, name: &str) -> Option<String> {
        self.get(name).map(str::to_owned)
    }

    pub(super) fn list(&self, name: &str) -> Vec<&str> {
        self.get(name).map_or_else(Vec::new, |value| value.split(',').collect())
    }

    pub(super) fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>, String> {
        let parse =
            |value: &str| value.trim().parse().map_err(|_| format!("invalid {name}={value}: must be an integer"));
        self.get(name).map(parse).transpose()
    }

    /// An empty value is an error here: `sslmode=$UNSET` must not select a weaker default.
    pub(super) fn choice<T: Copy>(&self, name: &str, choices: &[(&str, T)]) -> Result<Option<T>, String> {
        let Some(value) = self.values.get(name) else { return Ok(None) };
        let chosen = choices.iter().find(|(choice, _)| choice.eq_ignore_ascii_case(value));
        chosen.map(|(_, meaning)| Some(*meaning)).ok_or_else(|| {
            let valid: Vec<String> = choices.iter().map(|(choice, _)| format!("{name}={choice}")).collect();
            format!("{name}={value} is not supported; use {}", valid.join(" or "))
        })
    }

    pub(super) fn in_home(&self, name: &str) -> Option<PathBuf> {
        self.home.as_ref().map(|home| home.join(name))
    }
}
