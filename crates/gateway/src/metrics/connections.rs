use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use crate::authentication::Session;

/// Names of software that are told apart, in the whole life of the process: clients may call themselves anything.
const MAX_SOFTWARE: usize = 30;
/// For all that came later.
const OTHER: &str = "other";
/// Older clients do not say what they are.
const UNKNOWN: &str = "unknown";

/// The connections that are open.
#[derive(Debug, Default)]
pub(crate) struct Connections(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    open: HashMap<u64, Arc<Session>>,
    /// Numbers that were given out.
    numbers: u64,
    /// Open connections of each software when it was last asked; one that is gone stays, with 0.
    software: BTreeMap<String, u64>,
}

/// A connection is open until this is dropped.
pub(crate) struct Open<'c> {
    connections: &'c Connections,
    number: u64,
}

impl Connections {
    pub(crate) fn open(&self, session: Arc<Session>) -> Open<'_> {
        let mut state = self.lock();
        state.numbers += 1;
        let number = state.numbers;
        state.open.insert(number, session);
        Open { connections: self, number }
    }

    /// How many are open of each software.
    pub(super) fn by_software(&self) -> BTreeMap<String, u64> {
        let State { open, software, .. } = &mut *self.lock();
        software.values_mut().for_each(|count| *count = 0);
        for session in open.values() {
            let name = session.software().map_or(UNKNOWN, |software| software.name());
            let name = if software.contains_key(name) || software.len() < MAX_SOFTWARE { name } else { OTHER };
            *software.entry(name.to_owned()).or_default() += 1;
        }
        software.clone()
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Open<'_> {
    fn drop(&mut self) {
        self.connections.lock().open.remove(&self.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::authentication::Listener;

    fn session(software: Option<&str>) -> Arc<Session> {
        let session = Session::new("192.0.2.1:1024".parse().unwrap(), Listener::example(), None);
        software.into_iter().for_each(|name| session.set_software(name, "1.0"));
        Arc::new(session)
    }

    #[test]
    fn names_are_bounded_and_the_first_ones_stay() {
        let connections = Connections::default();
        let open = [connections.open(session(None)), connections.open(session(Some("librdkafka")))];
        assert_eq!(connections.by_software(), [("librdkafka", 1), (UNKNOWN, 1)].map(|(n, c)| (n.to_owned(), c)).into());
        drop(open);
        let many: Vec<Open> = (0..100).map(|n| connections.open(session(Some(&format!("client-{n}"))))).collect();
        let counts = connections.by_software();
        assert_eq!((counts.len(), counts["librdkafka"], counts[UNKNOWN]), (MAX_SOFTWARE + 1, 0, 0));
        assert_eq!(counts[OTHER], 100 - (MAX_SOFTWARE as u64 - 2));
        drop(many);
        assert!(connections.by_software().values().all(|count| *count == 0));
    }
}
