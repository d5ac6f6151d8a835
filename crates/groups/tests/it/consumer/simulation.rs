//! A seeded simulation of one group: clients of both protocols join, leave, crash and change their subscriptions while
//! responses are lost, writes fail, topics change and the coordinator fails over.
//!
//! After every step, no partition is consumed by two members. Once the faults stop, the group becomes stable, every
//! subscribed partition has an owner, and nothing more is written. `SIMULATION_SEEDS` sets the number of runs.

mod classic_client;
mod client;

use std::collections::{BTreeMap, BTreeSet};

use groups::{GroupType, Millis};
use rand::{Rng, SeedableRng, rngs::StdRng};

use self::client::{Client, Protocol};
use super::server::{Server, Write, partitions};

const STEP_MS: Millis = 250;

#[derive(Clone, Copy)]
struct Scenario {
    protocols: &'static [Protocol],
    /// Crashes, lost responses and failed writes. Failovers always happen.
    has_faults: bool,
}

/// How often things happened, to show that a scenario reaches them.
#[derive(Debug, Default)]
struct Counts {
    fenced: usize,
    upgrades: usize,
    downgrades: usize,
}

struct Simulation {
    seed: u64,
    rng: StdRng,
    server: Server,
    clients: Vec<Client>,
    started: usize,
    topics_created: usize,
}

#[test]
fn no_partition_has_two_owners_and_the_group_converges() {
    assert!(run(Scenario { protocols: &[Protocol::Consumer], has_faults: true }).fenced > 0);
}

#[test]
fn the_same_holds_during_migrations() {
    let counts =
        run(Scenario { protocols: &[Protocol::Consumer, Protocol::Eager, Protocol::Cooperative], has_faults: true });
    assert!(counts.upgrades > 0 && counts.downgrades > 0, "{counts:?}");
}

#[test]
fn failovers_fence_no_member() {
    assert_eq!(run(Scenario { protocols: &[Protocol::Consumer], has_faults: false }).fenced, 0);
}

fn run(scenario: Scenario) -> Counts {
    let mut counts = Counts::default();
    for seed in 0..std::env::var("SIMULATION_SEEDS").map_or(50, |seeds| seeds.parse().unwrap()) {
        let (rng, server) = (StdRng::seed_from_u64(seed), Server::new(7));
        let mut simulation = Simulation { seed, rng, server, clients: Vec::new(), started: 0, topics_created: 0 };
        simulation.server.config.assignment_interval_ms = if seed % 2 == 0 { 0 } else { 1_000 };
        simulation.server.config.session_timeout_ms = 15_000;
        for _ in 0..800 {
            let before = (simulation.server.group.group_type(), simulation.server.group.is_empty());
            simulation.disturb(scenario);
            counts.fenced += simulation.step(scenario.has_faults);
            let after = (simulation.server.group.group_type(), simulation.server.group.is_empty());
            counts.upgrades +=
                usize::from((before, after) == ((GroupType::Classic, false), (GroupType::Consumer, false)));
            counts.downgrades +=
                usize::from((after, before) == ((GroupType::Classic, false), (GroupType::Consumer, false)));
        }
        simulation.assert_converges();
    }
    counts
}

impl Simulation {
    fn disturb(&mut self, scenario: Scenario) {
        let protocol = scenario.protocols[self.rng.random_range(0..scenario.protocols.len())];
        let chosen = (!self.clients.is_empty()).then(|| self.rng.random_range(0..self.clients.len()));
        match (self.rng.random_range(0..150), chosen) {
            (0..4, _) if self.clients.len() < 6 => {
                let instance_id = self.rng.random_bool(0.3).then(|| format!("instance-{}", self.started));
                self.start(protocol, instance_id);
            }
            (4..6, Some(client)) => drop(self.clients.remove(client).leave(&mut self.server, false)),
            (6..8, Some(client)) => {
                let instance_id = self.clients.remove(client).leave(&mut self.server, true);
                self.start(protocol, instance_id);
            }
            (8, Some(client)) if scenario.has_faults => drop(self.clients.remove(client)),
            (9, Some(client)) if scenario.has_faults => self.clients[client].next_at += 20_000,
            (10..12, Some(client)) => self.clients[client].subscribe(&mut self.rng),
            (12, _) => self.change_topic(),
            (13..18, _) => self.server.fail_over(),
            _ => {}
        }
    }

    fn start(&mut self, protocol: Protocol, instance_id: Option<String>) {
        self.started += 1;
        let mut client = Client::new(format!("client-{}", self.started), protocol, instance_id);
        client.subscribe(&mut self.rng);
        self.clients.push(client);
    }

    /// A deleted topic's name is not reused, because classic clients cannot tell the two topics apart.
    fn change_topic(&mut self) {
        let existing = Vec::from_iter(self.server.topics.counts.clone());
        let (name, count) = &existing[self.rng.random_range(0..existing.len())];
        match self.rng.random_range(0..4) {
            0 if existing.len() > 1 => self.server.set_topic(name, 0),
            1 => self.server.set_topic(name, count + 2),
            _ => {
                self.topics_created += 1;
                self.server.set_topic(&format!("t{}", self.topics_created), self.rng.random_range(1..6));
            }
        }
        self.clients.iter_mut().for_each(|client| client.must_rejoin = true);
    }

    /// Returns how many members were fenced.
    fn step(&mut self, has_faults: bool) -> usize {
        let mut fenced = 0;
        for index in 0..self.clients.len() {
            self.server.write = match self.rng.random_range(0..20) {
                0 if has_faults => Write::Fails,
                1 if has_faults => Write::CommitsButFails,
                _ => Write::Succeeds,
            };
            let is_lost = has_faults && self.rng.random_bool(0.1);
            let client = &mut self.clients[index];
            if client.next_at <= self.server.now {
                client.was_removed |=
                    !client.consuming.is_empty() && !self.server.member_ids().contains(&client.member_id);
                client.next_at = self.server.now + self.rng.random_range(0..2_000);
                let before = client.consuming.clone();
                match client.protocol {
                    Protocol::Consumer => {
                        fenced += usize::from(client.heartbeat(&mut self.server, &mut self.rng, is_lost));
                    }
                    _ => client.classic_step(&mut self.server, is_lost),
                }
                client.was_removed &= !client.consuming.is_empty();
                if !client.consuming.is_subset(&before) {
                    self.assert_single_owners();
                }
            }
        }
        self.server.pass(STEP_MS);
        fenced
    }

    /// A client that the group has removed may consume until it finds out, as in Kafka. A classic client that rejoins
    /// under its old member ID finds out only from its next assignment.
    fn assert_single_owners(&self) {
        let (members, mut owners) = (self.server.member_ids(), BTreeMap::new());
        for client in self.clients.iter().filter(|client| members.contains(&client.member_id) && !client.was_removed) {
            for partition in &client.consuming {
                let other = owners.insert(partition, client);
                assert!(
                    other.is_none(),
                    "seed {} at {}: {partition:?}\n{client:?}\n{other:?}",
                    self.seed,
                    self.server.now
                );
            }
        }
    }

    fn assert_converges(&mut self) {
        self.server.write = Write::Succeeds;
        for _ in 0..120_000 / STEP_MS {
            self.step(false);
        }
        let bytes_written = self.server.bytes_written;
        self.server.fail_over();
        let fenced: usize = (0..20_000 / STEP_MS).map(|_| self.step(false)).sum();
        let context = format!("seed {}: {:?}\n{:?}", self.seed, self.clients, self.server.group);
        assert_eq!((fenced, self.server.bytes_written), (0, bytes_written), "{context}");
        assert_eq!(
            self.server.group.list().state,
            if self.clients.is_empty() { "Empty" } else { "Stable" },
            "{context}"
        );
        let (mut subscribed, mut consumed) = (BTreeSet::new(), Vec::new());
        for client in &self.clients {
            let topics = self.server.topics.counts.iter().filter(|(name, _)| client.is_subscribed_to(name));
            let own: BTreeSet<_> = topics.flat_map(|(name, count)| partitions(name, 0..*count)).collect();
            assert!(client.consuming.is_subset(&own), "{context}");
            subscribed.extend(own);
            consumed.extend(client.consuming.iter().copied());
        }
        consumed.sort();
        assert_eq!(consumed, Vec::from_iter(subscribed), "{context}");
    }
}
