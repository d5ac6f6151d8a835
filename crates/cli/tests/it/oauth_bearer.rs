//! The warning about OAUTHBEARER without an expected audience.

use std::io::{BufRead, BufReader};

use testkit::TestDatabase;

use crate::commands::{gateway, text};

#[tokio::test(flavor = "multi_thread")]
async fn check_and_serve_warn_without_an_expected_audience() {
    const WARNING: &str = "set --sasl-oauthbearer-expected-audience";
    let database = TestDatabase::new().await;
    for (audience, warns) in [(None, true), (Some("--sasl-oauthbearer-expected-audience=kafka"), false)] {
        let command = |name| {
            let mut command = gateway(&[name, "--database-url", database.url(), "--http-listen=127.0.0.1:0"]);
            command.args(["--listen=SASL_PLAINTEXT://127.0.0.1:0", "--sasl-enabled-mechanisms=OAUTHBEARER"]);
            command.arg("--sasl-oauthbearer-jwks-endpoint-url=file:/dev/null").args(audience);
            command.arg(format!("--node-id={}", 1 + u8::from(warns)));
            command
        };
        let checked = command("check").output().unwrap();
        assert_eq!((checked.status.code(), text(&checked.stdout).contains(WARNING)), (Some(0), warns), "{checked:?}");

        let mut server = command("serve").spawn().unwrap();
        let mut log = BufReader::new(server.stderr.take().unwrap()).lines().map(Result::unwrap);
        let mut warned = false;
        let started = log.any(|line| {
            warned |= line.contains(WARNING);
            line.contains("serving")
        });
        server.kill().unwrap();
        server.wait().unwrap();
        assert_eq!((started, warned), (true, warns));
    }
}
