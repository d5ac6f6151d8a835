//! Prints every record of a topic, up to the end offsets asked at the start.

use std::io::Write;

use rskafka::client::error::{Error, RequestError};
use rskafka::client::partition::{OffsetAt, PartitionClient};
use rskafka::record::RecordAndOffset;

use crate::record::Record;
use crate::{Outcome, PATIENCE, connect, partition};

const FETCH_BYTES: i32 = 1 << 20;

pub async fn run(bootstrap: &str, topic: &str) -> Outcome {
    let client = connect(bootstrap).await?;
    let topics = client.list_topics().await?;
    let found = topics.iter().find(|found| found.name == topic).ok_or("the server knows nothing of the topic")?;
    for &number in &found.partitions {
        read(&partition(&client, topic, number).await?).await?;
    }
    Ok(())
}

async fn read(partition: &PartitionClient) -> Outcome {
    let mut next = partition.get_offset(OffsetAt::Earliest).await?;
    let end = partition.get_offset(OffsetAt::Latest).await?;
    let wait = i32::try_from(PATIENCE.as_millis())?;
    let mut out = std::io::stdout().lock();
    while next < end {
        let records = match partition.fetch_records(next, 1..FETCH_BYTES, wait).await {
            Ok((records, _high_watermark)) => records,
            // See `past_null_header_values` in the capabilities: the other partitions can be read all the same.
            Err(Error::Request(RequestError::ReadVersionedError(error))) => {
                eprintln!("partition {} from offset {next} on: {error}", partition.partition());
                return Ok(());
            }
            Err(error) => return Err(error.into()),
        };
        let last = records.last().ok_or_else(|| format!("no record at offset {next}, the end is {end}"))?;
        next = last.offset + 1;
        for record in records.into_iter().filter(|record| record.offset < end) {
            writeln!(out, "{}", to_line(partition.partition(), record))?;
        }
    }
    Ok(())
}

fn to_line(partition: i32, RecordAndOffset { record, offset }: RecordAndOffset) -> String {
    let record = Record {
        partition,
        key: record.key,
        value: record.value,
        headers: record.headers.into_iter().map(|(name, value)| (name, Some(value))).collect(),
        timestamp: record.timestamp.timestamp_millis(),
    };
    record.to_line(offset)
}
