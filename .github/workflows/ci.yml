name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # The commands are steps of .ci/steps.toml. Each job gets a new machine, which remembers no earlier pass.

  # The runner as users have it: no root, and no unprivileged user namespaces.
  # For a change, the job checks runs the extended tests; at night they run here too.
  test:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, go: "1.26" }
          - { os: ubuntu-latest, go: "1.27" }
          - { os: ubuntu-latest, go: "1.28.0-rc.1" }
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ matrix.go }}
      - run: .ci/run "hosted/${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 'all' || 'quick' }} tests"
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: artifacts-${{ matrix.os }}-go${{ matrix.go }}
          path: |
            ~/.cache/dist/artifacts
            /tmp/artifacts-*
          if-no-files-found: ignore

  arm64:
    runs-on: ubuntu-24.04-arm
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: .ci/run hosted/arm64

  macos:
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: .ci/run hosted/macOS
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: artifacts-macos
          path: ~/Library/Caches/dist/artifacts
          if-no-files-found: ignore

  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the API is compared with that of the releases
      - uses: ./.github/actions/as-root
        with:
          script: .ci/run
          artifact: artifacts-checks

  gates:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
      - uses: ./.github/actions/as-root
        with:
          script: .ci/nightly
          argument: gates
          artifact: artifacts-gates
