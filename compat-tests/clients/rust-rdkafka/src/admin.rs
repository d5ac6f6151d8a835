//! The verb admin: rdkafka's AdminClient, and what its inner client can be asked. Its `describe_configs` and `alter_configs`
//! take every refusal for a success.

use std::error::Error;

use pollster::block_on;
use rdkafka::admin::{AdminClient, AdminOptions, NewPartitions, NewTopic, TopicReplication};
use rdkafka::client::DefaultClientContext;
use rdkafka::config::ClientConfig;
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::{Offset, TopicPartitionList};
use serde_json::{Value, json};

use crate::{Outcome, PATIENCE};

type Admin = AdminClient<DefaultClientContext>;

pub fn run(bootstrap: &str) -> Outcome {
    let admin: Admin = ClientConfig::new()
        .set("bootstrap.servers", bootstrap)
        // Whoever looks at a topic would make it.
        .set("allow.auto.create.topics", "false")
        .create()?;
    for line in std::io::stdin().lines() {
        let answer = match operate(&admin, &serde_json::from_str(&line?)?) {
            Ok(result) => json!({"result": result}),
            Err(error) => json!({"error": error.downcast_ref().and_then(code_of).ok_or(error)?}),
        };
        println!("{answer}");
    }
    Ok(())
}

/// Kafka's code, null where librdkafka refuses bad input by itself.
fn code_of(error: &KafkaError) -> Option<Value> {
    let code = match error {
        KafkaError::AdminOp(code) => *code,
        other => other.rdkafka_error_code()?,
    };
    match code {
        RDKafkaErrorCode::InvalidArgument | RDKafkaErrorCode::NoEnt => Some(Value::Null),
        refused => (refused as i32 > 0).then(|| json!(refused as i32)),
    }
}

fn operate(admin: &Admin, question: &Value) -> Result<Value, Box<dyn Error>> {
    let text = |name: &str| question[name].as_str().ok_or_else(|| format!("no {name} in {question}"));
    let number = |name: &str| question[name].as_i64().ok_or_else(|| format!("no {name} in {question}"));
    let options = AdminOptions::new().operation_timeout(Some(PATIENCE));
    let metadata = |topic| admin.inner().fetch_metadata(topic, PATIENCE);
    Ok(match text("do")? {
        "describe_cluster" => {
            metadata(None)?.brokers().iter().map(|broker| format!("{}:{}", broker.host(), broker.port())).collect()
        }
        "create_topic" => {
            let mut topic =
                NewTopic::new(text("topic")?, number("partitions")?.try_into()?, TopicReplication::Fixed(1));
            let configs = question["configs"].as_object().into_iter().flatten();
            topic.config = configs.filter_map(|(name, value)| Some((name.as_str(), value.as_str()?))).collect();
            done(block_on(admin.create_topics([&topic], &options))?)?
        }
        "delete_topic" => done(block_on(admin.delete_topics(&[text("topic")?], &options))?)?,
        "list_topics" => metadata(None)?.topics().iter().map(|topic| topic.name()).collect(),
        "describe_topic" => {
            let metadata = metadata(Some(text("topic")?))?;
            let topic = metadata.topics().first().ok_or("no topic in the answer")?;
            topic.error().map_or(Ok(()), |error| Err(KafkaError::MetadataFetch(error.into())))?;
            topic.partitions().len().into()
        }
        "create_partitions" => {
            let wanted = NewPartitions::new(text("topic")?, number("partitions")?.try_into()?);
            done(block_on(admin.create_partitions([&wanted], &options))?)?
        }
        "delete_records" => {
            let mut asked = TopicPartitionList::new();
            let first_left = Offset::Offset(number("offset")?);
            asked.add_partition_offset(text("topic")?, number("partition")?.try_into()?, first_left)?;
            let answer = block_on(admin.delete_records(&asked, &options))?;
            let partition = answer.elements().remove(0);
            partition.error()?;
            partition.offset().to_raw().into()
        }
        "list_groups" => {
            admin.inner().fetch_group_list(None, PATIENCE)?.groups().iter().map(|group| group.name()).collect()
        }
        "describe_group" => {
            let found = admin.inner().fetch_group_list(Some(text("group")?), PATIENCE)?;
            let group = found.groups().first().ok_or(KafkaError::GroupListFetch(RDKafkaErrorCode::NoEnt))?;
            json!({"state": group.state(), "members": group.members().len()})
        }
        "delete_group" => done(block_on(admin.delete_groups(&[text("group")?], &options))?)?,
        _ => return Err(format!("no such operation: {question}").into()),
    })
}

/// Each thing that was asked for has an outcome of its own.
fn done(outcomes: Vec<Result<String, (String, RDKafkaErrorCode)>>) -> KafkaResult<Value> {
    for outcome in outcomes {
        outcome.map_err(|(_name, code)| KafkaError::AdminOp(code))?;
    }
    Ok(Value::Null)
}
