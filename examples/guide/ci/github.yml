name: tests

on:
  push:
    branches: [main] # your default branch; other branches run as pull requests
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  DIST_ARTIFACTS_DIR: /tmp/dist-artifacts
  DIST_STRICT: "1"

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go tool distgen -diff ./...
      - run: go tool distkit doctor
      - run: go tool distkit test -timeout=15m ./...
      - run: go tool distkit test -race -timeout=15m ./...
        env:
          DIST_SIMULATE: "off" # so that the tests also run on real processes
          DIST_STRICT: "0" # they skip long outages, which the step above has covered
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: test-artifacts
          path: /tmp/dist-artifacts
          if-no-files-found: ignore

  simulate:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false
      - uses: actions/cache/restore@v5
        id: cache
        with:
          path: |
            ~/.cache/go-build
            ~/.cache/dist
            ~/go/pkg/mod
          key: simulate-${{ runner.os }}-${{ github.run_id }}-${{ github.run_attempt }} # an entry is never updated, so each run saves a new one
          restore-keys: simulate-${{ runner.os }}-
      - run: go tool distkit simulate -real=false ./... # another job runs go test
      - run: go tool distkit simulate -for=30m ./...
        if: ${{ !cancelled() && (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') }}
      # Failed runs save too. A pull request reads the default branch's entry, and no other branch could read its own.
      - uses: actions/cache/save@v5
        if: always() && steps.cache.outcome == 'success' && github.event_name != 'pull_request'
        with:
          path: |
            ~/.cache/go-build
            ~/.cache/dist
            ~/go/pkg/mod
          key: ${{ steps.cache.outputs.cache-primary-key }}

  search:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go tool distkit search -for=45m -o /tmp/shards/shard-${{ matrix.shard }} ./...
        env:
          DIST_STRICT: "0" # another shard may close a gap, so merge decides
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: shard-${{ matrix.shard }}
          path: /tmp/shards

  merge:
    needs: search
    if: always() && needs.search.result != 'skipped'
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - uses: actions/download-artifact@v7
        with:
          pattern: shard-*
          merge-multiple: true
          path: /tmp/shards
      - run: go tool distkit merge -o /tmp/pages /tmp/shards/shard-{1,2,3,4}
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: pages
          path: /tmp/pages
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: plans
          path: "**/testdata/dist/**"
          if-no-files-found: ignore
