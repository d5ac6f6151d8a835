use std::{cmp::Reverse, collections::HashMap, time::Instant};

use store::{Lag, Store, StoreError, TopicSize};

use crate::{
    table::{
        Column::{self, Number, Text},
        Table,
    },
    units,
};

const TOPICS: &[Column] = &[Text("TOPIC"), Number("PARTITIONS"), Number("RECORDS"), Number("WRITTEN/S")];
const GROUPS: &[Column] =
    &[Text("GROUP"), Text("TOPIC"), Number("READ/S"), Number("LAG"), Number("UNREAD-FOR"), Number("STUCK_AHEAD")];

/// What the database said at a moment.
#[derive(Debug)]
pub(super) struct Sample {
    at: Instant,
    topics: Vec<TopicSize>,
    lag: Vec<Lag>,
}

/// Two samples as tables, the busiest first.
#[derive(Debug)]
pub(super) struct View {
    summary: String,
    topics: Table,
    groups: Table,
}

impl Sample {
    pub(super) async fn take(store: &Store) -> Result<Self, StoreError> {
        let at = Instant::now();
        let (topics, lag) = tokio::try_join!(store.catalog.topic_sizes(), store.groups.lag(None))?;
        Ok(Self { at, topics, lag })
    }
}

impl View {
    /// Without rates when there was no sample before.
    pub(super) fn new(now: &Sample, before: Option<&Sample>) -> Self {
        let rates = before.map(|before| Rates::new(now, before));
        let mut topics: Vec<_> =
            now.topics.iter().map(|topic| (rates.as_ref().map(|rates| rates.written(topic)), topic)).collect();
        let in_all: Option<f64> = topics.iter().map(|(rate, _)| *rate).sum();
        topics.sort_by_key(|(rate, topic)| Reverse((rate.unwrap_or(0.0) as i64, topic.records)));
        let mut groups: Vec<_> = now
            .lag
            .chunk_by(|one, next| (&one.group, &one.topic) == (&next.group, &next.topic))
            .map(|partitions| (rates.as_ref().map(|rates| rates.read(partitions)), partitions))
            .collect();
        groups.sort_by_key(|(_, partitions)| Reverse(partitions.iter().map(Lag::records).sum::<i64>()));
        Self {
            summary: format!("{} records/s written; press q to quit", rate_or_none(in_all)),
            topics: Table::new(TOPICS, topics.into_iter().map(|(rate, topic)| topic_row(rate, topic))),
            groups: Table::new(GROUPS, groups.into_iter().map(|(rate, partitions)| group_row(rate, partitions))),
        }
    }

    /// Says why the figures are old.
    pub(super) fn tell(&mut self, error: &StoreError) {
        self.summary = format!("{error}; retrying; press q to quit");
    }

    /// In at most so many lines. Where not all rows fit, each of the tables gets half, or more if the other needs less.
    pub(super) fn lines(&self, height: usize) -> Vec<String> {
        const OTHERS: usize = 5; // the summary, two empty lines, two with headings
        let (rows, half) = (height.saturating_sub(OTHERS), height.saturating_sub(OTHERS) / 2);
        let for_topics = half.max(rows.saturating_sub(self.groups.len()));
        let for_groups = half.max(rows.saturating_sub(self.topics.len()));
        let mut lines = vec![self.summary.clone(), String::new()];
        lines.extend(self.topics.lines(for_topics));
        lines.push(String::new());
        lines.extend(self.groups.lines(for_groups));
        lines
    }
}

/// What was before, and how long ago.
struct Rates<'s> {
    seconds: f64,
    written: HashMap<&'s str, i64>,
    committed: HashMap<(&'s str, &'s str, i32), i64>,
}

impl<'s> Rates<'s> {
    fn new(now: &Sample, before: &'s Sample) -> Self {
        Self {
            seconds: now.at.duration_since(before.at).as_secs_f64(),
            written: before.topics.iter().map(|topic| (topic.name.as_str(), topic.written)).collect(),
            committed: before.lag.iter().map(|lag| (key(lag), lag.committed.get())).collect(),
        }
    }

    /// A topic that was not there before began with nothing.
    fn written(&self, topic: &TopicSize) -> f64 {
        let before = self.written.get(topic.name.as_str()).copied().unwrap_or(0);
        (topic.written - before).max(0) as f64 / self.seconds
    }

    /// A first commit does not tell how much of it was read since then.
    fn read(&self, partitions: &[Lag]) -> f64 {
        let since = |lag: &Lag| Some((lag.committed.get() - self.committed.get(&key(lag))?).max(0));
        partitions.iter().filter_map(since).sum::<i64>() as f64 / self.seconds
    }
}

fn key(lag: &Lag) -> (&str, &str, i32) {
    (&lag.group, &lag.topic, lag.partition.partition_id)
}

fn topic_row(rate: Option<f64>, topic: &TopicSize) -> Vec<String> {
    vec![topic.name.clone(), topic.partition_count.to_string(), topic.records.to_string(), rate_or_none(rate)]
}

/// Of a group on a topic: all its partitions.
fn group_row(rate: Option<f64>, partitions: &[Lag]) -> Vec<String> {
    let name = |name: fn(&Lag) -> &String| partitions.first().map(name).cloned().unwrap_or_default();
    vec![
        name(|lag| &lag.group),
        name(|lag| &lag.topic),
        rate_or_none(rate),
        partitions.iter().map(Lag::records).sum::<i64>().to_string(),
        units::duration_or_none(partitions.iter().filter_map(|lag| lag.unread_for).max()),
        units::count_or_none(partitions.iter().map(Lag::ahead_by).sum()),
    ]
}

fn rate_or_none(rate: Option<f64>) -> String {
    rate.map_or_else(|| units::NONE.to_owned(), units::rate)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use store::{Offset, PartitionKey};

    use super::*;

    /// Topics with what was written, and what a group has committed of each, a second apart.
    fn sample(second: u64, start: Instant, written: &[(&str, i64, i64)]) -> Sample {
        let topic = |(name, written, _): &(&str, i64, i64)| TopicSize {
            name: (*name).to_owned(),
            partition_count: 1,
            records: *written,
            written: *written,
            payload_bytes: 0,
            retention: None,
            oldest_for: None,
            groups: Vec::new(),
        };
        let lag = |(name, written, committed): &(&str, i64, i64)| Lag {
            group: "g".to_owned(),
            topic: (*name).to_owned(),
            partition: PartitionKey::new(1, 0),
            committed: Offset::new(*committed),
            log_start: Offset::new(0),
            log_end: Offset::new(*written),
            stable_end: Offset::new(*written),
            unread_for: None,
            skips_batches: false,
            queue_lag: None,
        };
        let at = start + Duration::from_secs(second);
        Sample { at, topics: written.iter().map(topic).collect(), lag: written.iter().map(lag).collect() }
    }

    fn words(line: &str) -> Vec<&str> {
        line.split_whitespace().collect()
    }

    #[test]
    fn rates_are_those_between_two_samples_and_the_busiest_is_first() {
        let start = Instant::now();
        let before = sample(0, start, &[("a", 10, 10), ("b", 100, 0)]);
        let now = sample(2, start, &[("a", 10, 12), ("b", 300, 50), ("new", 8, 8)]);
        let lines = View::new(&now, Some(&before)).lines(usize::MAX);
        assert_eq!(words(&lines[0])[..2], ["104", "records/s"]);
        let tables: Vec<_> = lines[2..].iter().map(|line| words(line)).collect();
        assert_eq!(tables[1..4], [["b", "1", "300", "100"], ["new", "1", "8", "4.0"], ["a", "1", "10", "0"]]);
        assert_eq!(tables[6], ["g", "b", "25", "250", "-", "-"]);
        assert_eq!(tables[7], ["g", "a", "1.0", "0", "-", "2"]);
        assert_eq!(tables[8], ["g", "new", "0", "0", "-", "-"]);
        let first = View::new(&now, None).lines(usize::MAX);
        assert_eq!(words(&first[3]), ["b", "1", "300", "-"]);
    }

    #[test]
    fn it_fits_into_the_terminal() {
        let names: Vec<String> = (0..40).map(|number| format!("t{number}")).collect();
        let written: Vec<_> = names.iter().map(|name| (name.as_str(), 1, 0)).collect();
        let mut sample = sample(0, Instant::now(), &written);
        assert_eq!(View::new(&sample, None).lines(24).len(), 23, "an odd line is nobody's");
        sample.lag.truncate(2);
        let lines = View::new(&sample, None).lines(24);
        assert_eq!(lines.len(), 24);
        assert!(lines.iter().any(|line| line == "… 24 more"), "{lines:?}");
    }
}
