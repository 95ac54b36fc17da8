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
  # The runner as users have it: no root, and no unprivileged user namespaces.
  test:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-latest]
        go: ["1.26", "1.27"]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: ${{ matrix.go }}
      # dist behaves differently under CI. Its own tests set these variables where they test that.
      - run: env -u CI -u GITHUB_ACTIONS DISTKIT_TEST_EXTENDED=1 go test -timeout=30m ./...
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
      - run: go install github.com/go-delve/delve/cmd/dlv@v1.27.2
      - run: env -u CI -u GITHUB_ACTIONS DISTKIT_TEST_EXTENDED=1 go test -timeout=30m ./internal/sim/... ./e2e/simulation

  # What docs/reference/limits.md says works there. Most of dist's own tests need Linux.
  macos:
    runs-on: macos-latest
    timeout-minutes: 30
    env:
      DISTKIT_TEST_EXTENDED: "1"
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go test -count=100 ./examples/note ./examples/quickstart ./examples/guide/calls
      - run: go test -count=10 -run='^Test(Nodes|Serve|ProgramAndDamage|Explore)$' ./internal/engine/process/testdata/macos
      - run: go test ./internal/sys/allowance
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: artifacts-macos
          path: ~/Library/Caches/dist/artifacts
          if-no-files-found: ignore

  checks:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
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
