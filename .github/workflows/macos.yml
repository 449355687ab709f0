# On hosted Macs: the tests of the program that is built there, and the cross-compiled program of a release.
name: macOS

on:
  push:
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  cross-compile:
    runs-on: ubuntu-24.04
    container: debian:bookworm
    timeout-minutes: 60
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make npm
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - run: make static PLATFORM=darwin-arm64
      - run: make static PLATFORM=darwin-amd64
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: programs
          path: build/static-darwin-*/kubectl-consul

  test:
    needs: cross-compile
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: macos-15, platform: darwin-arm64 }
          - { runner: macos-15-intel, platform: darwin-amd64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - name: Install libraries and GNU tools
        run: |
          make deps-test
          for package in make coreutils findutils gawk gnu-sed grep; do
            echo "$(brew --prefix "$package")/libexec/gnubin" >>"$GITHUB_PATH"
          done
      - run: make -j3 check
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: programs
          path: programs
      - name: Test the cross-compiled program
        env:
          PROGRAM: ${{ github.workspace }}/programs/static-${{ matrix.platform }}/kubectl-consul
        run: |
          chmod +x "$PROGRAM"
          codesign --verify --strict --verbose "$PROGRAM"
          "$PROGRAM" version
          KUBECTL_CONSUL=$PROGRAM tests/tools/run suites build/release/suites/cli
