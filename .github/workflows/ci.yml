name: CI

on:
  push:
    branches: [main]
    tags: ['v*']
  pull_request:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Install the toolchain in rust-toolchain.toml
        run: rustup toolchain install
      - uses: Swatinem/rust-cache@v2
        with:
          cache-on-failure: true
      - run: make test
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: screenshots-${{ matrix.os }}
          path: target/browser

  test-all:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The extended tests need permission to create namespaces, and IPv6 loopback.
    container:
      image: rust:1.100-bookworm
      options: --init --privileged --shm-size 1g --sysctl net.ipv6.conf.lo.disable_ipv6=0
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Let Git read the checkout, which belongs to another user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: Swatinem/rust-cache@v2
        with:
          cache-on-failure: true
      - name: All tests
        run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: test-logs
          path: |
            target/browser
            target/looks
            target/test-logs

  package:
    if: github.ref_type == 'tag'
    needs: [test, test-all]
    strategy:
      fail-fast: false
      matrix:
        include:
          # Linux packages need at least the glibc that they were built with, so they are built on the oldest supported system.
          - os: ubuntu-24.04
            container: ubuntu:22.04
          - os: macos-latest
          - os: windows-latest
    runs-on: ${{ matrix.os }}
    container: ${{ matrix.container }}
    timeout-minutes: 90
    defaults:
      run:
        shell: bash
    steps:
      - name: Install the tools that the container lacks
        if: matrix.container
        run: |
          apt-get -q update
          apt-get -qq install -y --no-install-recommends ca-certificates curl git make python3
          curl --proto '=https' -sSf https://sh.rustup.rs | sh -s -- -y --default-toolchain none
          echo "$HOME/.cargo/bin" >> "$GITHUB_PATH"
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Keep the line endings of shell scripts
        run: git config --global core.autocrlf false
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - name: Check that the tag matches the version
        run: |
          grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml ||
            { echo "The tag $GITHUB_REF_NAME does not match the version in Cargo.toml." && exit 1; }
      - name: Install the toolchain in rust-toolchain.toml
        run: rustup toolchain install
      - if: runner.os == 'Windows'
        run: choco install make --no-progress
      - run: make package
      - uses: actions/upload-artifact@v7
        with:
          name: bundle-${{ runner.os }}-${{ runner.arch }}
          if-no-files-found: error
          path: |
            target/release/bundle/deb/*.deb
            target/release/bundle/*.tar.gz
            target/release/bundle/dmg/*.dmg
            target/release/bundle/msi/*.msi
            target/release/bundle/npm/*.tgz
            target/release/bundle/python/*.whl

  collect:
    needs: package
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          pattern: bundle-*
          path: bundles
      - name: Combine the packages, and create a project with one lock file for all platforms
        run: |
          mkdir project
          scripts/collect-release project/release bundles/*
          cp tests/install/smoke.test.mjs project
          cd project
          npm init --yes
          npm install --package-lock-only ./release/*.tgz bullmq@6 ioredis@6
      - uses: actions/upload-artifact@v7
        with:
          name: project
          path: project

  smoke-test:
    needs: collect
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    steps:
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/download-artifact@v8
        with:
          name: project
      - run: npm ci --ignore-scripts
      - run: npx --no-install onceover --version
      - run: node --test smoke.test.mjs

  draft-release:
    needs: smoke-test
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: project
      - name: Attach the packages and checksums to a draft release
        working-directory: release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum --check SHA256SUMS
          gh release create "$GITHUB_REF_NAME" ./* --draft --verify-tag --title "Onceover ${GITHUB_REF_NAME#v}" \
            --notes "See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md)."
