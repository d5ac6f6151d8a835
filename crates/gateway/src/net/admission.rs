//! Which connections there may be at the same time: so many in all, and so many from one address.

use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Arc, Mutex, PoisonError},
};

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::config::LimitsConfig;

/// The limits, for all listeners together.
#[derive(Debug)]
pub(crate) struct Admission {
    all: Arc<Semaphore>,
    by_address: Places,
    /// Who has not said yet who he is, where a listener asks.
    newcomers: Places,
}

/// What a connection holds as long as it is open.
#[derive(Debug)]
pub(crate) struct Admitted {
    #[expect(dead_code, reason = "held for its drop")]
    all: OwnedSemaphorePermit,
    #[expect(dead_code, reason = "held for its drop")]
    by_address: Place,
    #[expect(dead_code, reason = "held for its drop")]
    of_listener: OwnedSemaphorePermit,
}

impl Admission {
    pub(crate) fn new(limits: &LimitsConfig) -> Self {
        Self {
            all: Arc::new(Semaphore::new(limits.max_connections as usize)),
            by_address: Places::new(limits.max_connections_per_ip),
            newcomers: Places::new(limits.max_logins_per_ip),
        }
    }

    /// A place for a connection, and one among the newcomers if it `has_to_say_who`. `places`: those of the listener.
    ///
    /// # Errors
    /// The option that is in the way.
    pub(crate) fn admit(
        &self,
        address: IpAddr,
        places: &Arc<Semaphore>,
        has_to_say_who: bool,
    ) -> Result<(Admitted, Option<Place>), &'static str> {
        let all = self.all.clone().try_acquire_owned().map_err(|_| "--max-connections")?;
        let by_address = self.by_address.take(address).ok_or("--max-connections-per-ip")?;
        let of_listener = places.clone().try_acquire_owned().map_err(|_| "--listener-max-connections")?;
        let newcomer = match has_to_say_who {
            true => Some(self.newcomers.take(address).ok_or("--max-logins-per-ip")?),
            false => None,
        };
        Ok((Admitted { all, by_address, of_listener }, newcomer))
    }
}

/// Counts by address.
#[derive(Debug)]
pub(crate) struct Places {
    limit: u32,
    taken: Arc<Mutex<HashMap<IpAddr, u32>>>,
}

/// One place, free again when this is dropped.
#[derive(Debug)]
pub(crate) struct Place {
    address: IpAddr,
    taken: Arc<Mutex<HashMap<IpAddr, u32>>>,
}

impl Places {
    pub(crate) fn new(limit: u32) -> Self {
        Self { limit, taken: Arc::default() }
    }

    /// `None`: the address has all of its places.
    pub(crate) fn take(&self, address: IpAddr) -> Option<Place> {
        let mut taken = self.taken.lock().unwrap_or_else(PoisonError::into_inner);
        let count = taken.entry(address).or_default();
        if *count >= self.limit {
            return None;
        }
        *count += 1;
        drop(taken);
        Some(Place { address, taken: Arc::clone(&self.taken) })
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut taken = self.taken.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(count) = taken.get_mut(&self.address) {
            *count -= 1;
            if *count == 0 {
                taken.remove(&self.address);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_address_has_its_own() {
        let places = Places::new(2);
        let (a, b): (IpAddr, IpAddr) = ("192.0.2.1".parse().unwrap(), "192.0.2.2".parse().unwrap());
        let first = places.take(a);
        let second = places.take(a);
        assert!(first.is_some() && second.is_some() && places.take(a).is_none() && places.take(b).is_some());
        drop(first);
        assert!(places.take(a).is_some());
        drop(second);
        assert!(places.taken.lock().unwrap().is_empty());
    }
}
