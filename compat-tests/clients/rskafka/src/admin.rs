//! The verb admin: what can be asked of a partition. Its `create_topic` takes no configs.

use std::error::Error;

use rskafka::chrono::DateTime;
use rskafka::client::Client;
use rskafka::client::error::{Error as ClientError, ProtocolError};
use rskafka::client::partition::OffsetAt;
use serde_json::{Value, json};

use crate::{Outcome, PATIENCE, connect, partition};

const OFFSET_OUT_OF_RANGE: i16 = 1;
const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;

pub async fn run(bootstrap: &str) -> Outcome {
    let client = connect(bootstrap).await?;
    for line in std::io::stdin().lines() {
        println!("{}", answer(&client, &serde_json::from_str(&line?)?).await?);
    }
    Ok(())
}

async fn answer(client: &Client, question: &Value) -> Result<Value, Box<dyn Error>> {
    let number = |name: &str| question[name].as_i64().ok_or_else(|| format!("no {name} in {question}"));
    let topic = question["topic"].as_str().ok_or_else(|| format!("no topic in {question}"))?;
    // Whoever asks for the leader of a topic with rskafka makes the topic.
    if !client.list_topics().await?.iter().any(|found| found.name == topic) {
        return Ok(json!({"error": UNKNOWN_TOPIC_OR_PARTITION}));
    }
    let partition = partition(client, topic, number("partition")?.try_into()?).await?;
    let offset = match question["do"].as_str() {
        Some("list_offsets") => partition.get_offset(moment(&question["at"])?).await,
        Some("delete_records") => {
            match partition.delete_records(number("offset")?, PATIENCE.as_millis().try_into()?).await {
                // It keeps the server's answer to itself.
                Ok(()) => partition.get_offset(OffsetAt::Earliest).await,
                Err(error) => Err(error),
            }
        }
        _ => return Err(format!("no such operation: {question}").into()),
    };
    match offset {
        Ok(offset) => Ok(json!({"result": offset})),
        Err(ClientError::ServerError { protocol_error: ProtocolError::OffsetOutOfRange, .. }) => {
            Ok(json!({"error": OFFSET_OUT_OF_RANGE}))
        }
        Err(error) => Err(error.into()),
    }
}

fn moment(at: &Value) -> Result<OffsetAt, String> {
    let time = at.as_i64().and_then(DateTime::from_timestamp_millis).map(OffsetAt::Timestamp);
    match at.as_str() {
        Some("earliest") => Ok(OffsetAt::Earliest),
        Some("latest") => Ok(OffsetAt::Latest),
        _ => time.ok_or_else(|| format!("no such time: {at}")),
    }
}
