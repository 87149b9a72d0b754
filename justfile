# Formatting, lints, and the tests that cover the files that differ from BASE: by default, where this branch left its upstream.
check BASE="": fmt-check lint
    .ci/tests/changed.py {{BASE}}

# Everything that a change has to pass, as CI runs it. Takes step names, or `--resume` after a failure.
verify *STEPS:
    .ci/run {{STEPS}}

# The process tests that `verify` omits. Takes the same kind of arguments.
extended *STEPS:
    .ci/extended {{STEPS}}

# Additional checks before a release: dependencies, rustdoc, OTLP, reduced-feature builds, the API listing, upgrades, packages, the image and slow tests.
release-check *STEPS:
    .ci/release-check {{STEPS}}

fmt-check:
    cargo fmt --all --check
    .ci/tools/ruff format --check

lint:
    .ci/tools/clippy
    .ci/tools/ruff check
    .ci/tools/mypy

doc:
    RUSTDOCFLAGS="-D warnings" cargo doc --no-deps --workspace

# The book in docs/ as HTML: target/book. Needs `cargo install mdbook --locked`.
docs:
    mdbook build docs

# Licences, sources and duplicates of dependencies. Needs micromamba.
deny:
    .ci/tools/tool cargo-deny --locked check bans licenses sources

# Known vulnerabilities. Needs access to GitHub, so it is not part of `verify`.
advisories:
    .ci/tools/tool cargo-deny --locked check advisories

# The build without the feature `rego`.
without-rego:
    cargo clippy -p signalbox --no-default-features --features daemon -- -D warnings
    cargo clippy -p policy --no-default-features --all-targets -- -D warnings
    cargo test -p policy --no-default-features --lib

# Checks `sentinel` without its optional features.
sentinel-core:
    cargo clippy -p sentinel --no-default-features -- -D warnings
    cargo test -p sentinel-user --no-default-features

# Compares the public API of `sentinel` with the list in `crates/sentinel/tests/integration/snapshots`.
sentinel-api:
    cargo test -p sentinel --test '*' -- --ignored

# Regenerates tools/workspace-hack after a change of dependencies. Needs `cargo install cargo-hakari --locked`.
workspace-hack:
    cargo hakari generate

# The unit tests and the suites that start no daemon.
test-quick:
    cargo test --workspace --lib --test integration --test inprocess --test discovery --test docs

test:
    cargo test --workspace

# The black-box tests of features, which `test` omits.
test-features *TESTS:
    cargo test -p signalbox --test extended -- {{TESTS}}

# The black-box tests as an ordinary user, as the shipped unit runs the daemon. Needs root, to become that user.
test-as-ordinary-user *TESTS:
    .ci/tests/as-ordinary-user {{TESTS}}

# Installs Chromium, its driver and axe-core if they are missing.
# Tests the web UI in a browser.
test-browser *TESTS:
    .ci/tests/browser {{TESTS}}

# Runs the browser tests, and saves screenshots of the audited pages in target/screenshots.
screenshots *TESTS:
    SIGNALBOX_SCREENSHOTS=target/screenshots .ci/tests/browser {{TESTS}}

# Takes the pictures in docs/images again, with the tests that check their captions. Needs micromamba.
pictures:
    .ci/tests/pictures

# Upgrades running installations of the last release, which it builds once. Needs micromamba. Arguments go to pytest.
[positional-arguments]
test-upgrade *TESTS:
    .ci/tests/upgrade "$@"

# Tests with real engines, providers and a local AWS. Needs micromamba. Arguments go to pytest.
[positional-arguments]
test-real *TESTS:
    .ci/tests/real "$@"

# Records tests/plans/plans.tar.gz again with real engines and a local AWS. Needs micromamba.
record-plans:
    mkdir -p target
    SIGNALBOX=/bin/true .ci/tests/real-python record_plans.py >target/plans.tar.gz
    mv target/plans.tar.gz tests/plans/

# Tests on real PostgreSQL and S3 servers. Needs micromamba. Arguments go to pytest.
[positional-arguments]
test-cluster *TESTS:
    .ci/tests/cluster "$@"

# Starts PostgreSQL, MinIO, two daemons and two agents, and completes a run across a failover. Needs micromamba.
cluster:
    .ci/tests/real-python local_cluster.py

# Tests a daemon with HashiCorp's Python client and terrasnek.
clients:
    .ci/tests/clients

# Builds Signalbox and runs the demo without prompts.
demo:
    cargo run --profile quick -- demo --yes

# The binary target/dist/signalbox, and a tarball, a Debian package, an SBOM and checksums in target/packages.
dist:
    .ci/dist

# Generates config/kubernetes from the Helm chart. Needs micromamba.
manifests:
    .ci/packaging/manifests

# Overhead, latency, throughput, memory and policies, in one table measured in one run. SENTINEL_CORPUS names a corpus.
# PARTS choose: overhead confirm throughput memory scale logs load retention policies config.
# With micromamba: `providers` compares an AWS run with terraform by hand, `vcs` times webhooks, `agents` measures agents,
# `changes` times reviews, searches and one commit across workspaces, `terragrunt` compares units with `run --all`,
# `monorepo` measures the CPU time and storage of runs in repositories with thousands of root modules,
# `fleet` compares 20 AWS workspaces with `xargs` and Terragrunt,
# `wide` measures what a change to every root costs the daemon and other users,
# `resources` times the pages of a large state with a long history,
# `builds` compares binaries, and `cluster` compares PostgreSQL and S3 with SQLite, and times failovers.
bench *PARTS:
    .ci/tests/bench {{PARTS}}

# Kills daemons, executors and terraforms at random, and checks that every run ends as it should. A seed repeats a run.
chaos KILLS="100" SEED="":
    {{ if SEED == "" { "" } else { "SIGNALBOX_CHAOS_SEED=" + SEED } }} SIGNALBOX_CHAOS_KILLS={{KILLS}} cargo test -p signalbox --test extended -- chaos --nocapture

# Random histories with a simulated Terraform. FEATURES, such as `rules,discovery`, are on in all of them.
histories COUNT="1000" SEED="1" FEATURES="":
    SIGNALBOX_HISTORIES={{COUNT}} PROPTEST_RNG_SEED={{SEED}} SIGNALBOX_HISTORY_FEATURES={{FEATURES}} cargo test --workspace --test history random -- --nocapture

# Saves this release's data for upgrade tests, as data format NUMBER. Run it once per release. Needs micromamba.
keep-data NUMBER:
    mkdir -p target
    .ci/tests/real-python keep_data.py >target/format-{{NUMBER}}.tar.gz
    .ci/tests/real-python keep_data.py --postgres >target/format-{{NUMBER}}-postgres.tar.gz
    mv --no-clobber target/format-{{NUMBER}}.tar.gz target/format-{{NUMBER}}-postgres.tar.gz tests/kept/

# Runs every Sentinel test case below DIR, a folder of repositories, and compares mocks with what is derived.
sentinel-corpus DIR *OPTIONS:
    cargo run --release -p sentinel-corpus -- {{DIR}} {{OPTIONS}}

# Updates the snapshot files. Review the changes afterwards.
snapshots:
    INSTA_UPDATE=always cargo test --workspace

# Fuzzes a parser: hcl, expressions, openpgp, compile, evaluate, config or regexp
fuzz TARGET SECONDS="600":
    .ci/tests/fuzz {{TARGET}} {{SECONDS}}
