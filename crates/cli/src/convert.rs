//! `convert`: stores a topic in another format, with all that it has.

use clap::Args;
use store::{PostgresConfig, STORAGE_FORMAT, StorageFormat};

use crate::{failure::Failure, migrate, output};

#[derive(Debug, Args)]
pub(crate) struct ConvertOptions {
    /// Topic to convert
    #[arg(value_name = "TOPIC")]
    topic: String,

    /// Target storage format, which becomes the topic's `pgqueue.storage.format`
    #[arg(long, value_enum, value_name = "FORMAT")]
    to: StorageFormat,

    #[command(flatten)]
    postgres: PostgresConfig,
}

pub(crate) async fn run(options: ConvertOptions) -> Result<(), Failure> {
    let ConvertOptions { topic: name, to, postgres } = options;
    let store = migrate::connect(&postgres)?;
    let missing = || Failure::failed(format!("topic {name} does not exist"));
    let topic = store.catalog.topic(&name).await.map_err(Failure::failed)?.ok_or_else(missing)?;
    if topic.config.compacted && to == StorageFormat::Batches {
        return Err(Failure::failed(format!(
            "cannot convert topic {name} to batches: compacted topics must be stored as rows"
        )));
    }
    store.conversion.check(topic.id, to).await.map_err(Failure::failed)?;
    let changed = store.catalog.alter_topic(&name, |configs| {
        let mut configs = configs.clone();
        configs.insert(STORAGE_FORMAT.to_owned(), to.name().to_owned());
        Ok::<_, Failure>(configs)
    });
    let topic = changed.await.map_err(Failure::failed)?.ok_or_else(missing)??;
    let records = store.conversion.convert(topic.id, to, topic.config.compression).await.map_err(Failure::failed)?;
    store.close().await;
    output::print(&[format!("topic {name} is stored as {}; records rewritten: {records}", to.name())])
}
