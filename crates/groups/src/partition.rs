//! Partitions, identified by topic ID.

use std::collections::BTreeMap;

use uuid::Uuid;

/// A partition of a topic. A topic that is deleted and created again has different partitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Partition {
    pub topic_id: Uuid,
    pub index: i32,
}

impl Partition {
    /// The partition indexes of each topic, in the order given.
    pub fn by_topic<'a>(partitions: impl IntoIterator<Item = &'a Partition>) -> BTreeMap<Uuid, Vec<i32>> {
        let mut topics: BTreeMap<Uuid, Vec<i32>> = BTreeMap::new();
        for partition in partitions {
            topics.entry(partition.topic_id).or_default().push(partition.index);
        }
        topics
    }
}

/// Serializes a set of partitions as `{"topic ID": [index, ...]}`.
pub(crate) mod set_format {
    use std::collections::{BTreeMap, BTreeSet};

    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    use super::Partition;

    pub(crate) fn serialize<S: Serializer>(partitions: &BTreeSet<Partition>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(Partition::by_topic(partitions).into_iter().map(|(id, all)| (id.to_string(), all)))
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeSet<Partition>, D::Error> {
        let mut partitions = BTreeSet::new();
        for (topic_id, indexes) in BTreeMap::<String, Vec<i32>>::deserialize(deserializer)? {
            let topic_id = topic_id.parse().map_err(D::Error::custom)?;
            partitions.extend(indexes.into_iter().map(|index| Partition { topic_id, index }));
        }
        Ok(partitions)
    }
}

/// Serializes partitions and their epochs as `{"topic ID": {"index": epoch, ...}}`.
pub(crate) mod epoch_format {
    use std::collections::BTreeMap;

    use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error};

    use super::Partition;

    type Topics = BTreeMap<String, BTreeMap<i32, i32>>;

    pub(crate) fn serialize<S: Serializer>(
        epochs: &BTreeMap<Partition, i32>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let mut topics = Topics::new();
        for (partition, epoch) in epochs {
            topics.entry(partition.topic_id.to_string()).or_default().insert(partition.index, *epoch);
        }
        topics.serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<BTreeMap<Partition, i32>, D::Error> {
        let mut epochs = BTreeMap::new();
        for (topic_id, partitions) in Topics::deserialize(deserializer)? {
            let topic_id = topic_id.parse().map_err(D::Error::custom)?;
            epochs.extend(partitions.into_iter().map(|(index, epoch)| (Partition { topic_id, index }, epoch)));
        }
        Ok(epochs)
    }
}
