//! What is told by topic and partition, with a bound on how many there may be.

use store::{Lag, LogEnd, QueueDepth, Topic};

/// The label of what is over the bound.
const OTHER: &str = "other";

/// One partition of a topic, or all that are over the bound.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PartitionEnds {
    pub(super) topic: String,
    pub(super) partition: String,
    pub(super) start: i64,
    pub(super) stable: i64,
    pub(super) end: i64,
}

/// One partition that a group reads, or all that are over the bound.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct GroupLag {
    pub(super) group: String,
    pub(super) topic: String,
    pub(super) partition: String,
    pub(super) offset: i64,
    pub(super) records: i64,
    pub(super) seconds: f64,
    pub(super) ahead_by: i64,
}

/// One of several series that can be told as one.
pub(super) trait Series: Sized {
    /// Both, under labels that say so.
    fn join(self, other: Self) -> Self;
}

/// The first `max`, and all others as one more.
pub(super) fn bounded<S: Series>(series: impl Iterator<Item = S>, max: usize) -> Vec<S> {
    let mut told: Vec<S> = Vec::new();
    for next in series {
        let over = if told.len() > max { told.pop() } else { None };
        told.push(match over {
            Some(over) => over.join(next),
            None => next,
        });
    }
    told
}

impl PartitionEnds {
    pub(super) fn new(topic: &Topic, partition: i32, end: LogEnd) -> Self {
        let (start, stable, end) = (end.start.get(), end.stable.get(), end.high.get());
        Self { topic: topic.name.clone(), partition: partition.to_string(), start, stable, end }
    }
}

impl Series for PartitionEnds {
    fn join(self, other: Self) -> Self {
        let label = || OTHER.to_owned();
        Self {
            topic: label(),
            partition: label(),
            start: self.start + other.start,
            stable: self.stable + other.stable,
            end: self.end + other.end,
        }
    }
}

impl Series for QueueDepth {
    fn join(self, other: Self) -> Self {
        Self {
            group: OTHER.to_owned(),
            topic: OTHER.to_owned(),
            ready: self.ready + other.ready,
            in_flight: self.in_flight + other.in_flight,
            delayed: self.delayed + other.delayed,
            dead: self.dead + other.dead,
            outbox: self.outbox + other.outbox,
            expired: self.expired + other.expired,
            oldest_age: self.oldest_age.max(other.oldest_age),
        }
    }
}

impl From<&Lag> for GroupLag {
    fn from(lag: &Lag) -> Self {
        Self {
            group: lag.group.clone(),
            topic: lag.topic.clone(),
            partition: lag.partition.partition_id.to_string(),
            offset: lag.committed.get(),
            records: lag.records(),
            seconds: lag.unread_for.unwrap_or_default().as_secs_f64(),
            ahead_by: lag.ahead_by(),
        }
    }
}

impl Series for GroupLag {
    fn join(self, other: Self) -> Self {
        let label = || OTHER.to_owned();
        Self {
            group: label(),
            topic: label(),
            partition: label(),
            offset: self.offset + other.offset,
            records: self.records + other.records,
            seconds: self.seconds.max(other.seconds),
            ahead_by: self.ahead_by + other.ahead_by,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ends(partition: &str, end: i64) -> PartitionEnds {
        PartitionEnds { topic: "t".to_owned(), partition: partition.to_owned(), start: 0, stable: 0, end }
    }

    #[test]
    fn what_is_over_the_bound_is_one_series() {
        let series = || (0..5).map(|n| ends(&n.to_string(), 10 + n));
        let all: Vec<PartitionEnds> = series().collect();
        assert_eq!(bounded(series(), 5), all);
        let other = |end| PartitionEnds { topic: OTHER.to_owned(), ..ends(OTHER, end) };
        assert_eq!(bounded(series(), 3), [&all[..3], &[other(13 + 14)]].concat());
        assert_eq!(bounded(series(), 0), [other(10 + 11 + 12 + 13 + 14)]);
    }
}
