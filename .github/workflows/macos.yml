# On hosted Macs: the cross-compiled executables of a release, and the tests of the program that is built there.
name: macOS

on:
  push:
    branches: ['**']
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  cross-compile:
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      options: --init
    timeout-minutes: 120
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make deps-test
      - run: make -j5 dist PLATFORMS='darwin-amd64 darwin-arm64'
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: archives
          path: build/dist
          overwrite: true

  start:
    needs: cross-compile
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: macos-15, platform: darwin-arm64 }
          - { runner: macos-15-intel, platform: darwin-amd64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: archives
          path: build/dist
      - run: src/packaging/release/start build/dist ${{ matrix.platform }}

  # Only on arm64, because Homebrew no longer builds its packages for Intel Macs.
  test:
    needs: cross-compile
    runs-on: macos-15
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - name: Install libraries and GNU tools
        run: |
          make deps-test
          for package in make coreutils findutils gawk gnu-sed gnu-tar grep; do
            echo "$(brew --prefix "$package")/libexec/gnubin" >>"$GITHUB_PATH"
          done
      - run: make -j3 -Otarget -k check
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: archives
          path: build/dist
      - run: src/packaging/release/start build/dist darwin-arm64
      - run: KUBECTL_CONSUL=$PWD/build/started/kubectl-consul tests/tools/run suites build/release/suites/cli
