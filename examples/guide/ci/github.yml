name: tests

on:
  push:
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  DIST_ARTIFACTS_DIR: /tmp/dist-artifacts

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go tool distgen -diff ./...
      - run: go tool distkit doctor
      - run: go tool distkit test -race -timeout=15m ./...
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: test-artifacts
          path: /tmp/dist-artifacts
          if-no-files-found: ignore

  search:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      - run: go test -v -p=1 -timeout=45m -run='^TestExplore' ./...
        env:
          DIST_EXPLORE: 30m
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: search-artifacts
          path: /tmp/dist-artifacts
          if-no-files-found: ignore
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: plans
          path: "**/testdata/dist/**"
          if-no-files-found: ignore
