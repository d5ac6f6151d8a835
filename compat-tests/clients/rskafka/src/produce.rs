//! Sends a file of records and waits for every acknowledgement.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::File;
use std::io::{BufRead, BufReader};

use rskafka::chrono::DateTime;
use rskafka::client::partition::{Compression, PartitionClient};

use crate::record::Record;
use crate::{Outcome, connect, partition};

/// rskafka makes one batch of whatever it is given. So much stays below the server's limit for a batch; a record larger
/// than this goes alone.
const SEND_BYTES: usize = 256 * 1024;

pub async fn run(bootstrap: &str, topic: &str, codec: &str, file: &str) -> Outcome {
    let compression = match codec {
        "none" => Compression::NoCompression,
        "gzip" => Compression::Gzip,
        "snappy" => Compression::Snappy,
        "lz4" => Compression::Lz4,
        "zstd" => Compression::Zstd,
        _ => return Err(format!("no such codec: {codec}").into()),
    };
    let client = connect(bootstrap).await?;
    let mut sends: BTreeMap<i32, Send> = BTreeMap::new();
    for line in BufReader::new(File::open(file)?).lines() {
        let line = line?;
        let record = Record::parse(&line).ok_or_else(|| format!("not a record: {line:.200}"))?;
        let send = match sends.entry(record.partition) {
            Entry::Occupied(send) => send.into_mut(),
            Entry::Vacant(place) => place.insert(Send::to(partition(&client, topic, record.partition).await?)),
        };
        send.add(to_rskafka(record)?, compression).await?;
    }
    for send in sends.into_values() {
        send.partition.produce(send.records, compression).await?;
    }
    Ok(())
}

/// The next batch of a partition.
struct Send {
    partition: PartitionClient,
    records: Vec<rskafka::record::Record>,
    bytes: usize,
}

impl Send {
    fn to(partition: PartitionClient) -> Self {
        Self { partition, records: Vec::new(), bytes: 0 }
    }

    async fn add(&mut self, record: rskafka::record::Record, compression: Compression) -> Outcome {
        let size = record.approximate_size();
        if self.bytes + size > SEND_BYTES {
            self.bytes = 0;
            self.partition.produce(std::mem::take(&mut self.records), compression).await?;
        }
        self.bytes += size;
        self.records.push(record);
        Ok(())
    }
}

fn to_rskafka(record: Record) -> Result<rskafka::record::Record, &'static str> {
    let header = |(name, value): (String, Option<Vec<u8>>)| Some((name, value?));
    Ok(rskafka::record::Record {
        key: record.key,
        value: record.value,
        headers: record.headers.into_iter().map(header).collect::<Option<_>>().ok_or("a header value is null")?,
        timestamp: DateTime::from_timestamp_millis(record.timestamp).ok_or("a timestamp is out of range")?,
    })
}
