# Finds flakes in a project that does not import dist.
name: simulate

on:
  push:
    branches: [main] # your default branch; other branches run as pull requests
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  simulate:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - uses: actions/checkout@v6
        with:
          repository: distkit/dist # or your copy; a private one also needs a token
          ref: main # name a commit, so that you choose when to upgrade
          path: .dist # ./... skips a directory that begins with a dot
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27" # only 1.26 to 1.28 can be simulated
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
      - run: go install -C .dist ./cmd/distkit
      - run: distkit simulate ./...
      - run: distkit simulate -for=30m ./...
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
