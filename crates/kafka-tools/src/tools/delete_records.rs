//! `kafka-delete-records` (KIP-107).

use std::{collections::BTreeMap, fs, process::ExitCode};

use kafka_protocol::messages::{
    DeleteRecordsRequest,
    delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic},
};
use serde_json::Value;

use super::shared::{BOOTSTRAP_SERVER, COMMAND_CONFIG, Tool, admin_client};
use crate::{
    args::{Args, Flag, Kind},
    client::{
        Client,
        metadata::{TopicPartition, Topics},
        millis, text,
    },
    error::{Error, Result, check, single},
};

pub(super) const TOOL: Tool = Tool::new("kafka-delete-records", "Delete the records before an offset", FLAGS, run);

const FLAGS: &[Flag] = &[
    BOOTSTRAP_SERVER,
    COMMAND_CONFIG,
    Flag(
        "offset-json-file",
        Kind::Value,
        r#"File such as {"partitions": [{"topic": "a", "partition": 0, "offset": 5}]}. Offset -1 is the log end."#,
    ),
];

/// As in Kafka, the failure of a partition does not affect the exit code.
fn run(args: &Args) -> Result<ExitCode> {
    let path = args.required("offset-json-file")?;
    let contents = fs::read(path).map_err(|error| Error::Invalid(format!("cannot read {path}: {error}")))?;
    let offsets =
        parse(&contents).map_err(|reason| Error::Invalid(format!("{path} is not a valid offset file: {reason}")))?;
    let mut client = admin_client(args)?;
    outln!("Executing records delete operation");
    let results: Vec<_> =
        offsets.iter().map(|(partition, offset)| (partition, delete(&mut client, partition, *offset))).collect();
    outln!("Records delete operation completed:");
    for (partition, result) in results {
        match result {
            Ok(start) => outln!("partition: {partition}\tlow_watermark: {start}"),
            Err(error) => outln!("partition: {partition}\terror: {}", error.with_class()),
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn parse(contents: &[u8]) -> std::result::Result<BTreeMap<TopicPartition, i64>, String> {
    let file: Value = serde_json::from_str(&java_config::text::decode(contents)).map_err(|error| error.to_string())?;
    if file.get("version").is_some_and(|version| version != 1) {
        return Err("the only supported version is 1".to_owned());
    }
    let mut offsets = BTreeMap::new();
    for entry in file["partitions"].as_array().ok_or("it has no array named partitions")? {
        let fields = || {
            let partition =
                TopicPartition::new(entry["topic"].as_str()?, entry["partition"].as_i64()?.try_into().ok()?);
            Some((partition, entry["offset"].as_i64()?))
        };
        let (partition, offset) =
            fields().ok_or_else(|| format!("{entry} needs a topic, and an integer partition and offset"))?;
        if offsets.insert(partition.clone(), offset).is_some() {
            return Err(format!("it lists {partition} twice"));
        }
    }
    Ok(offsets)
}

fn delete(client: &mut Client, partition: &TopicPartition, offset: i64) -> Result<i64> {
    let entry = DeleteRecordsPartition::default().with_partition_index(partition.partition).with_offset(offset);
    let topic = DeleteRecordsTopic::default().with_name(text(&partition.topic)).with_partitions(vec![entry]);
    let request =
        DeleteRecordsRequest::default().with_topics(vec![topic]).with_timeout_ms(millis(client.request_timeout));
    client.retry(|client| {
        let metadata = client.try_metadata(Topics::Named(&[&partition.topic]))?;
        let result = single(single(client.call(metadata.leader(partition)?, &request)?.topics)?.partitions)?;
        check(result.error_code).map(|()| result.low_watermark)
    })
}
