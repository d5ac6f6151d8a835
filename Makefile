# Everything a newcomer needs; each target installs what it is missing (scripts/setup.sh).

GATEWAY := target/debug/pgqueue-gateway
# The clients that need no more than Rust, C and Python.
CLIENTS := rust-rdkafka,confluent-kafka,kafka-python,kafka-python-2.0.2,aiokafka,kcat
# The table of request fields, from the jars of the Apache Kafka whose answers count as right.
GENERATE := scripts/generate_shapes.py "$$(compat-tests/apache-kafka/server.sh jars)"/kafka-clients-*.jar

# Of PostgreSQL: the oldest and the newest, a part of the tests each, where CI is set; else all of them.
VERSIONS := $(if $(CI),--quick 14 18,14 15 16 17 18)

.PHONY: dev lint test test-rust test-runner test-lint test-clients test-datahub test-metrics
# In this order.
COMPAT := clients librdkafka suites differential authorizer logins readme debezium containers tools copied postgres pgbouncer generated

.PHONY: compat $(addprefix compat-,$(COMPAT)) generate soak soak-loops soak-load bench bench-smoke profile setup-lint setup-test setup-compat

dev: ## a private Postgres and the gateway on 127.0.0.1:9092
	@scripts/setup.sh dev
	cargo build --release -p cli
	@exec target/release/pgqueue-gateway dev

test: test-rust test-runner test-lint test-clients test-datahub test-metrics ## what Rust, C, Python and PostgreSQL can run

# Most tests wait for something most of the time.
test-rust: setup-test
	RUST_TEST_THREADS=$$((2 * $$(nproc))) cargo test --workspace --no-fail-fast

test-runner: setup-test ## the runner of the matrix itself
	cd compat-tests && python3 -m unittest runner.test_runner

test-lint: ## the checks of `make lint`
	cd scripts/lint && python3 -m unittest

# CI runs `make compat` too, which has all clients with topics of rows.
test-clients: setup-test $(GATEWAY)
	$(if $(CI),,compat-tests/run.py --gateway $(GATEWAY) --clients $(CLIENTS) --quick)
	PGQUEUE_GATEWAY_DEFAULT_STORAGE_FORMAT=batches compat-tests/run.py --gateway $(GATEWAY) --clients $(CLIENTS) --quick --no-groups

test-datahub: setup-test $(GATEWAY) ## a real file from kcat to pgQueue; pgQueue and Kafka on each kind of schema
	compat-tests/datahub/run.sh all $(GATEWAY)

test-metrics: setup-test $(GATEWAY) ## metrics, alerts and dashboard, by a Prometheus
	compat-tests/metrics/run.sh test $(GATEWAY)

# One after the other; each by itself, so that --keep-going runs all of them.
compat: $(addprefix compat-,$(COMPAT)) ## the clients of all languages, applications, Kafka's tools and answers, docker/ and examples/

compat-clients: setup-compat $(GATEWAY)
	compat-tests/run.py --gateway $(GATEWAY) --quick --suites
compat-librdkafka: setup-compat $(GATEWAY)
	compat-tests/librdkafka/run.sh build
	compat-tests/librdkafka/run.sh settings $(GATEWAY)
compat-suites: setup-compat $(GATEWAY)
	compat-tests/suites/run.sh test $(GATEWAY)
compat-differential: setup-compat $(GATEWAY)
	compat-tests/differential/run.sh test $(GATEWAY)
compat-authorizer: setup-compat $(GATEWAY)
	compat-tests/differential/run.sh authorizer $(GATEWAY)
compat-logins: setup-compat $(GATEWAY)
	compat-tests/logins/run.sh test $(GATEWAY)
compat-readme: setup-compat $(GATEWAY)
	compat-tests/readme/run.sh test $(GATEWAY)
compat-debezium: setup-compat $(GATEWAY)
	compat-tests/debezium/run.sh test $(GATEWAY)
compat-containers: setup-compat $(GATEWAY)
	compat-tests/containers/run.sh test $(GATEWAY)
compat-tools: setup-compat $(GATEWAY)
	compat-tests/kafka-tools/run.sh compare $(GATEWAY)
compat-copied: setup-compat $(GATEWAY)
	compat-tests/kafka-tools/run.sh copied $(GATEWAY)
compat-postgres: setup-compat $(GATEWAY)
	compat-tests/postgres/run.sh $(VERSIONS)
compat-pgbouncer: setup-compat $(GATEWAY)
	compat-tests/postgres/pgbouncer.sh
compat-generated: setup-compat
	$(GENERATE) --check

generate: setup-compat ## what is generated and committed: the table of request fields
	$(GENERATE)

soak: soak-loops soak-load ## what takes hours

soak-loops: setup-compat $(GATEWAY) ## ends of processes, the whole matrix and random bytes, again and again
	CHAOS_ROUNDS=500 cargo test -p cli --test it -- chaos cut_off rolling_restart --include-ignored --nocapture --test-threads=1
	CHAOS_ROUNDS=200 compat-tests/streams/run.sh killed $(GATEWAY)
	CHAOS_ROUNDS=200 compat-tests/kafka-tools/run.sh copied $(GATEWAY)
	compat-tests/run.py --gateway $(GATEWAY) --suites
	PGQUEUE_GATEWAY_DEFAULT_STORAGE_FORMAT=batches compat-tests/run.py --gateway $(GATEWAY) --suites
	GROUP_TURNS=40 REAL_FILE_RECEIVED=100000 compat-tests/datahub/run.sh all $(GATEWAY)
	crates/wire/fuzz/run.sh 600
	STRANGER_SECONDS=3600 cargo test -p gateway --test it -- strangers::wrong_bytes

soak-load: ## everything on for two hours under retention; writes docs/bench
	@scripts/setup.sh bench
	cargo build --release -p cli
	bench/soak.py --out docs/bench

bench: ## each load against the gateway, Postgres alone and Apache Kafka; writes docs/bench
	@scripts/setup.sh bench
	cargo build --release -p cli
	bench/run.py $(BENCH)

bench-smoke: setup-test $(GATEWAY) ## a few ratios of it within a minute and a half, and two minutes of soak-load, in a debug build
	bench/smoke.py --gateway $(GATEWAY)
	bench/soak.py --gateway $(GATEWAY) --minutes 2 --rate 1000

# Frame pointers, so that perf can walk the stack for little; a directory of its own, so that the
# release build is not made anew.
profile: ## flame graphs of the gateway while producing and consuming, and Postgres' share
	@scripts/setup.sh profile
	RUSTFLAGS="-C force-frame-pointers=yes" cargo build --profile profiling -p cli --target-dir target/frame-pointers
	bench/flame.py --gateway target/frame-pointers/profiling/pgqueue-gateway

lint: setup-lint
	cargo fmt --all --check
	cargo clippy --workspace --all-targets -- -D warnings
	cargo deny check licenses bans sources
	scripts/lint/citations.py
	scripts/lint/cycles.py
	scripts/lint/linters.sh
	compat-tests/suites/report.py --check

# Without optimisation it is built in half the time, and checks in three seconds all the same.
setup-lint:
	@scripts/setup.sh lint
	@cargo deny --version >/dev/null 2>&1 || cargo install cargo-deny --locked --debug --no-default-features

setup-test:
	@scripts/setup.sh test

setup-compat:
	@scripts/setup.sh compat

# As `cargo test` builds it, with the features that it gives the packages: nothing is built twice.
.PHONY: $(GATEWAY)
$(GATEWAY):
	cargo test --workspace --no-run
