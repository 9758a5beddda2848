# Hosted CI: the first tier of tests. For a version tag, it also builds, tests and publishes a release. See docs/contributing.md.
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
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: bash tests/run.sh format clippy docs
      # The same wrapper as in tests/run.sh, whose build this reuses.
      - run: RUSTC_WORKSPACE_WRAPPER=clippy-driver cargo test --locked --workspace --no-fail-fast

  # The Linux binaries are built on Debian 12, because the runner's own C library is too new for RHEL 9.
  release-arm64:
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04-arm
    container: rust:1.95.0-bookworm
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
      - run: OTTLA_COMMIT=${GITHUB_SHA:0:12} cargo build --locked --profile dist --bin ottla
      - run: docker/check-symbols.sh target/dist/ottla
      - uses: actions/upload-artifact@v4
        with:
          name: binary-arm64
          path: target/dist/ottla
          if-no-files-found: error

  release-linux:
    needs: [test, release-arm64]
    runs-on: ubuntu-24.04
    container:
      image: rust:1.95.0-bookworm
      # The tests attach loop devices, and run Docker daemons, whose data cannot be on an overlay file system.
      options: --privileged --init --volume /dev:/dev --volume /tmp
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade test builds the previous release.
          fetch-depth: 0
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
          cache: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Install the tools
        run: |
          git config --global --add safe.directory "$PWD"
          rustup component add clippy llvm-tools
          apt-get update
          apt-get install -y --no-install-recommends systemd gcc-aarch64-linux-gnu libc6-dev-arm64-cross qemu-user
          tests/install.sh --install
      - name: Build the x86-64 binary, and test it
        run: python3 -m tests.release publish wide-kafka wide-packages wide-containers wide-upgrade routine damage power-cuts
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: release-check-${{ github.run_attempt }}
          path: target/release-check
      - uses: actions/download-artifact@v4
        with:
          name: binary-arm64
          path: target/arm64
      - name: Pack the tested binary
        run: |
          source tests/packaging/daemon.sh
          use_docker_plugins
          chmod +x target/arm64/ottla
          PATH=$HOME/.cache/ottla/helm/bin:$PATH docker/release.sh target/artifacts "$(docker/release-binary.sh)" target/arm64/ottla
      - uses: actions/upload-artifact@v4
        with:
          name: ottla-linux
          path: target/artifacts
          if-no-files-found: error

  # A separate job, so that no dependency or test runs with a token that can write.
  publish:
    needs: release-linux
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: ottla-linux
          path: target/artifacts
      - env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          docker/publish.sh target/artifacts "$GITHUB_REF_NAME" ghcr.io "$GITHUB_REPOSITORY"

  # No test runs this binary, so it is an artifact of the run and not part of the release.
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
