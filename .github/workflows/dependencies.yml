name: Dependencies
on:
  pull_request:
    paths: [Cargo.lock, "**/Cargo.toml", deny.toml]
  schedule:
    - cron: "17 5 * * *"
  workflow_call:
permissions:
  contents: read
jobs:
  deny:
    runs-on: ubuntu-24.04
    container: rust:1.100-bookworm
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: .ci/tools/tool cargo-deny --locked check
