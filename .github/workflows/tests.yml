name: tests

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call: # For a tag, release.yml calls the gate.
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # The tests need the packages of Debian 12, and create network namespaces and containers.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
      # The tests keep Podman's storage there, and an overlay cannot write to the overlay of this container.
      volumes:
        - /tmp
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The tests of upgrades build earlier releases.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
      - if: github.event_name != 'schedule'
        run: .ci/run
      - if: github.event_name == 'schedule'
        run: .ci/install && npm run test:long

  other-systems:
    # The archives and images of a release are for Linux.
    if: github.ref_type != 'tag'
    strategy:
      fail-fast: false
      matrix:
        system: [macos-latest, windows-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      # With CI=true, a test that needs Linux would fail instead of skipping itself.
      - run: CI=false npm test
        shell: bash

  newest-node:
    # We use private parts of Node, which a new version may remove.
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: latest
      # With CI=true, a test that needs root or etcd would fail instead of skipping itself.
      - run: CI=false npm test
