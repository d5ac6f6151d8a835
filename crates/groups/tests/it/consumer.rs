//! Consumer protocol groups (KIP-848).

mod heartbeat;
mod migration;
mod server;
mod simulation;
mod storage;
