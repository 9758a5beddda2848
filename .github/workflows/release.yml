# Builds, tests and packs a release. For a version tag it also publishes it; a manual run does not. See docs/development/contributing.md.
name: Release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  # The same version as in .ci/run.
  RUSTUP_TOOLCHAIN: 1.100.1

jobs:
  linux:
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, architecture: amd64 }
          - { runner: ubuntu-24.04-arm, architecture: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade test builds the previous release.
          fetch-depth: 0
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: azure/setup-helm@v5
        with:
          # The same version as in tests/install.sh.
          version: v4.2.0
      # Before the long build, so that a missing tool fails early.
      - name: Install the tools
        run: |
          rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
          cargo fetch --locked
          python -m pip install --only-binary :all: -r tests/subjects/clients/requirements.txt
          for tool in docker dpkg-deb helm mvn objcopy; do command -v $tool; done
      # The runner's own C library is too new for RHEL 9.
      - name: Build on Debian 12
        run: |
          mkdir "$RUNNER_TEMP/binary"
          docker run --rm --volume "$PWD:/source:ro" --volume "$RUNNER_TEMP/binary:/binary" --workdir /source \
            --env CARGO_TARGET_DIR=/target --env "OTTLA_COMMIT=${GITHUB_SHA:0:12}" "rust:$RUSTUP_TOOLCHAIN-bookworm" \
            bash -ec 'rustup component add llvm-tools; docker/build-dist.sh; cp /target/dist/ottla /binary'
          docker/check-symbols.sh "$RUNNER_TEMP/binary/ottla"
      - name: Test that file with real clients, kills and an upgrade
        run: |
          previous=$(tests/scenarios/upgrade/previous.sh)
          OTTLA_PREVIOUS_BIN=$previous OTTLA_BIN=$RUNNER_TEMP/binary/ottla python -B -m tests.scenarios.upgrade
      - name: Pack that file
        run: |
          docker/release.sh "$RUNNER_TEMP/artifacts" "$RUNNER_TEMP/binary/ottla"
          cd "$RUNNER_TEMP/artifacts"
          rm SHA256SUMS
          # The chart and the JUnit extension come from the other job.
          [ ${{ matrix.architecture }} = amd64 ] || find . -type f ! -name '*arm64*' ! -name '*aarch64*' -delete
      - uses: actions/upload-artifact@v7
        with:
          name: part-${{ matrix.architecture }}
          path: ${{ runner.temp }}/artifacts
          if-no-files-found: error

  # Experimental: if it fails, the release has no file for macOS.
  macos:
    runs-on: macos-15
    continue-on-error: true
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - run: cargo build --locked --profile dist --bin ottla
      - name: Pack a tarball, if a record passes through its binary
        run: |
          version=$(target/dist/ottla --version)
          name=ottla-${version#ottla }-macos-aarch64
          mkdir "$RUNNER_TEMP/$name" "$RUNNER_TEMP/artifacts"
          cp -R target/dist/ottla README.md LICENSE NOTICE docs "$RUNNER_TEMP/$name"
          strip "$RUNNER_TEMP/$name/ottla"
          tests/distribution/platforms/first-record.sh "$RUNNER_TEMP/$name/ottla"
          cargo fetch --locked
          docker/third-party-notices.py > "$RUNNER_TEMP/$name/THIRD-PARTY-NOTICES"
          tar -C target/dist -czf "$RUNNER_TEMP/artifacts/$name-symbols.tar.gz" ottla
          tar -C "$RUNNER_TEMP" -czf "$RUNNER_TEMP/artifacts/$name.tar.gz" "$name"
      - uses: actions/upload-artifact@v7
        with:
          name: part-macos
          path: ${{ runner.temp }}/artifacts
          if-no-files-found: error

  collect:
    needs: [linux, macos]
    if: ${{ !cancelled() && needs.linux.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: part-*
          merge-multiple: true
          path: artifacts
      - run: sha256sum -- * | tee ../SHA256SUMS && mv ../SHA256SUMS .
        working-directory: artifacts
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: artifacts

  # A separate job, so that no dependency or test runs with a token that can write.
  publish:
    needs: collect
    if: ${{ !cancelled() && needs.collect.result == 'success' && github.event_name == 'push' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v7
      - uses: azure/setup-helm@v5
        with:
          version: v4.2.0
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: target/artifacts
      - env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          docker/publish.sh target/artifacts "$GITHUB_REF_NAME" ghcr.io "$GITHUB_REPOSITORY"
