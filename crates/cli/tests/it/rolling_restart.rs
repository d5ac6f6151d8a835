//! Gateways are stopped and started one after the other under load, as an update does it: no client has anything to tell
//! its user.

use crate::{
    chaos_groups::{LEASE, Run, prepared, start_with_lease},
    cut_off::coordinators,
    load::rounds,
    process::GatewayProcess,
};

#[tokio::test(flavor = "multi_thread")]
async fn no_client_notices_a_rolling_restart() {
    let _place = crate::AT_WORK.acquire().await;
    let database = prepared().await;
    // The default lease can expire on a busy machine, and the gateway then disconnects its clients.
    let mut gateways = [1, 2].map(|node_id| start_with_lease(database.url(), node_id, 4 * LEASE));
    let bootstrap = gateways.each_ref().map(GatewayProcess::bootstrap).join(",");
    let run = Run::start(database.url(), bootstrap).await;
    // Twice each: at first clients know both, then perhaps only the one that was not stopped last. One takes as long as
    // ten kills.
    for round in 0..rounds(20) / 10 {
        coordinators(database.url(), 2).await;
        run.progress().await;
        let gateway = &mut gateways[round as usize % 2];
        assert!(gateway.terminate().success());
        run.progress().await;
        gateway.restart();
    }
    coordinators(database.url(), 2).await;
    run.progress().await;
    assert_eq!(run.outages(), 0, "clients were told that all brokers are down");
    run.finish().await;
}
