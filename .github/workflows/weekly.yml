# Runs the checks that .ci/run and .ci/extended leave out.
name: Weekly
on:
  schedule:
    - cron: "43 3 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  release-check:
    uses: ./.github/workflows/checks.yml
    with:
      script: .ci/release-check
