# Hosted CI: the first tier of tests and, on a version tag, the release artifacts. See docs/contributing.md.
# The second tier and the wide tests need root on Debian, and run in .ci/run and the release check.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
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
  RUSTUP_TOOLCHAIN: 1.95.0

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: bash tests/run.sh format clippy docs
      # The same wrapper as in tests/run.sh, whose build this reuses.
      - run: RUSTC_WORKSPACE_WRAPPER=clippy-driver cargo test --locked --workspace --no-fail-fast

  release-linux:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component llvm-tools
      # docker/cross-build.sh installs its toolchain with micromamba. The runner has Docker, Helm, Maven and Python.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none
      - name: Install the tools for arm64
        run: |
          echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
          sudo apt-get update
          sudo apt-get install -y --no-install-recommends gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
      - name: Build for x86-64 and arm64
        run: docker/release.sh "$RUNNER_TEMP/release"
      - uses: actions/upload-artifact@v4
        with:
          name: ottla-linux
          path: ${{ runner.temp }}/release
          if-no-files-found: error

  # docker/release.sh packs only Linux binaries.
  release-macos:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: macos-15
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo build --locked --profile dist --bin ottla
      - name: Pack a tarball
        run: |
          version=$(target/dist/ottla --version)
          name=ottla-${version#ottla }-macos-aarch64
          mkdir "$RUNNER_TEMP/$name"
          cp -R target/dist/ottla README.md LICENSE NOTICE docs "$RUNNER_TEMP/$name"
          strip "$RUNNER_TEMP/$name/ottla"
          tar -C target/dist -czf "$RUNNER_TEMP/$name-symbols.tar.gz" ottla
          docker/third-party-notices.py > "$RUNNER_TEMP/$name/THIRD-PARTY-NOTICES"
          tar -C "$RUNNER_TEMP" -czf "$RUNNER_TEMP/$name.tar.gz" "$name"
      - uses: actions/upload-artifact@v4
        with:
          name: ottla-macos
          path: ${{ runner.temp }}/ottla-*.tar.gz
          if-no-files-found: error
