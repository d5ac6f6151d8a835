use local_postgres::ReservedPort;

/// A loopback port that stays reserved until the test process exits, so its server can restart on it.
#[must_use]
pub fn free_port() -> u16 {
    Box::leak(Box::new(ReservedPort::new().expect("a free loopback port"))).number()
}
