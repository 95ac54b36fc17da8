# The experiments of .ci/nightly. A failure here needs a look, but need not be a regression, and blocks nothing.
name: Experiments

on:
  schedule:
    - cron: "43 4 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - id: list
        shell: bash
        run: |
          names=$(.ci/nightly -list experiments | cut -f2 | jq -Rnc '[inputs]')
          echo "names=$names" >>"$GITHUB_OUTPUT"

  # One job for each, because together they exceed the six hours that a job may take.
  experiment:
    needs: list
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      max-parallel: 8 # leaves runners for pull requests
      matrix:
        name: ${{ fromJSON(needs.list.outputs.names) }}
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: ./.github/actions/as-root
        with:
          script: .ci/nightly
          argument: ^${{ matrix.name }}$
          artifact: artifacts-experiment-${{ strategy.job-index }}
