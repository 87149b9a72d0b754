# Runs the process tests that .ci/run leaves out.
name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  extended:
    uses: ./.github/workflows/checks.yml
    with:
      script: .ci/extended
