# Hosted CI: the first tier of tests. See docs/development/testing.md.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

env:
  # The same version as in .ci/run.
  RUSTUP_TOOLCHAIN: 1.100.1

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: bash tests/run.sh format clippy docs
      # The same wrapper as in tests/run.sh, whose build this reuses.
      - run: RUSTC_WORKSPACE_WRAPPER=clippy-driver cargo test --locked --workspace --no-fail-fast

  platforms:
    strategy:
      fail-fast: false
      matrix:
        include:
          # Set `gates` to true once the platform has passed.
          - { runner: ubuntu-24.04-arm, gates: false }
          - { runner: macos-15, gates: false }
    runs-on: ${{ matrix.runner }}
    continue-on-error: ${{ !matrix.gates }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo test --locked --no-fail-fast
