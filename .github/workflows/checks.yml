name: Checks
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      script: { type: string, required: true }
permissions:
  contents: read
concurrency:
  group: checks-${{ github.ref }}-${{ inputs.script }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  checks:
    runs-on: ${{ vars.TEST_RUNNER || 'ubuntu-24.04' }}
    container:
      image: rust:1.100-bookworm
      # The tests create mount and network namespaces.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        # Upgrade tests build earlier commits.
        with: { fetch-depth: 0, persist-credentials: false }
      - uses: ./.github/actions/setup
      # Caches the downloads and the builds of dependencies. Only main writes to the cache.
      - uses: Swatinem/rust-cache@v2
        with:
          key: ${{ inputs.script || '.ci/run' }}
          save-if: ${{ github.ref == 'refs/heads/main' }}
      - run: '"$SCRIPT"'
        env:
          SCRIPT: ${{ inputs.script || '.ci/run' }}
