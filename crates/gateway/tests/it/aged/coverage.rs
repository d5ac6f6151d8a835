//! Finds the SQL that the workload did not run and that `exceptions.txt` does not list.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use regex::Regex;
use testkit::PATIENCE;

use super::{
    Deployment,
    costs::Costs,
    exceptions::{entries, lists, matches},
};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const EXEMPT: [&str; 2] = ["not on a request path", "not measured"];

pub(super) async fn omissions(deployment: Deployment, passes: [&Costs; 2]) -> Vec<String> {
    let (statements, other_files, functions) = (statements(), files_with_other_sql(), functions());
    assert!(statements.len() > 200 && functions.len() > 100, "the patterns no longer match the source");
    let mut omissions = unexecuted_functions(deployment, &functions).await;
    omissions.extend(statements.iter().filter(|name| !passes.iter().any(|costs| costs.contains(name))).cloned());
    omissions.extend(other_files.iter().cloned());
    omissions.retain(|name| !is_exempt(name));
    let advice = "add it to the workload, or list it in exceptions.txt";
    let mut problems: Vec<String> = omissions.iter().map(|name| format!("{name} is not measured; {advice}")).collect();
    let names = || statements.iter().chain(&other_files).chain(&functions);
    let is_stale = |entry: &&str| entry.contains("::") && !names().any(|name| matches(entry, name));
    problems
        .extend(EXEMPT.into_iter().flat_map(entries).filter(is_stale).map(|entry| format!("{entry} does not exist")));
    problems
}

fn is_exempt(name: &str) -> bool {
    EXEMPT.iter().any(|section| lists(section, name))
}

/// A session reports its function calls when it ends.
async fn unexecuted_functions(mut deployment: Deployment, functions: &[String]) -> Vec<String> {
    let (_database, _) = deployment.gateway.stop().await;
    drop(deployment.workload);
    let started = Instant::now();
    loop {
        let query = sqlx::query_scalar("SELECT funcname::text FROM pg_stat_user_functions");
        let called: BTreeSet<String> = query.fetch_all(&mut deployment.sql).await.unwrap().into_iter().collect();
        let was_called = |name: &str| called.contains(&format!("metadata_queue_{}", name.rsplit("::").next().unwrap()));
        let missing: Vec<String> =
            functions.iter().filter(|name| !was_called(name) && !is_exempt(name)).cloned().collect();
        if missing.is_empty() || started.elapsed() > PATIENCE {
            return missing;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

/// `module::name` for each entry of a `statements!` block.
fn statements() -> Vec<String> {
    let (block, entry) = (Regex::new(r"(?ms)^statements! \{.*?^\}").unwrap(), Regex::new(r"(?m)^    (\w+): ").unwrap());
    let mut names = Vec::new();
    for (module, text) in store_modules() {
        let entries = block.find_iter(&text).flat_map(|block| entry.captures_iter(block.as_str()));
        names.extend(entries.map(|entry| format!("{module}::{}", &entry[1])));
    }
    names
}

/// `module::<sql>` for each module that runs SQL without a `statements!` block.
fn files_with_other_sql() -> Vec<String> {
    let call = Regex::new(r"sqlx::(query|raw_sql)|\bprepared\(&").unwrap();
    let modules =
        store_modules().into_iter().filter(|(_, text)| call.is_match(text.split("#[cfg(test)]").next().unwrap()));
    modules.map(|(module, _)| format!("{module}::<sql>")).collect()
}

/// `script::name` for each PL/pgSQL function. SQL functions are part of the statements that call them.
fn functions() -> Vec<String> {
    let function =
        Regex::new(r"(?s)CREATE OR REPLACE FUNCTION __SCHEMA__\.__PREFIX___(\w+)\(.*?LANGUAGE (\w+)").unwrap();
    let mut names = Vec::new();
    for path in files(&Path::new(ROOT).join("sql")) {
        let (script, text) = (path.file_stem().unwrap().to_string_lossy(), fs::read_to_string(&path).unwrap());
        let found = function.captures_iter(&text).filter(|found| &found[2] == "plpgsql" && script.starts_with("R__"));
        names.extend(found.map(|found| format!("{script}::{}", &found[1])));
    }
    names
}

fn store_modules() -> Vec<(String, String)> {
    let source = Path::new(ROOT).join("crates/store/src");
    let module = |path: PathBuf| {
        let name = path.strip_prefix(&source).unwrap().to_str()?.strip_suffix(".rs")?.trim_end_matches("/mod");
        Some((name.replace('/', "::"), fs::read_to_string(&path).unwrap()))
    };
    files(&source).into_iter().filter_map(module).collect()
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}
