//! Consumer protocol groups (KIP-848).

mod heartbeat;
mod migration;
mod server;
mod share;
mod simulation;
mod storage;
