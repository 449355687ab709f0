# A pushed tag vX.Y.Z becomes a release: see .github/release.md. `make rehearsal` runs this file with a stand-in for GitHub.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

concurrency: release-${{ github.ref }}

jobs:
  build:
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      options: --init --privileged # the checks of name resolution create network and mount namespaces
    timeout-minutes: 240
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: src/packaging/release/github build
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: release
          path: build/${{ github.ref_name }}
          if-no-files-found: error
          overwrite: true

  start:
    needs: build
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, platform: linux-amd64 }
          - { runner: ubuntu-24.04-arm, platform: linux-arm64 }
          - { runner: macos-15-intel, platform: darwin-amd64 }
          - { runner: macos-15, platform: darwin-arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
          path: build/${{ github.ref_name }}
      - run: src/packaging/release/start "build/$GITHUB_REF_NAME/upload" ${{ matrix.platform }}

  # The runner's user is not root, so the tour takes kind and the default image of Consul.
  tour:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
          path: build/${{ github.ref_name }}
      - run: src/packaging/release/start "build/$GITHUB_REF_NAME/upload" linux-amd64
      - run: KUBECTL_CONSUL=$PWD/build/started/kubectl-consul tests/tools/run tour

  publish:
    needs: [start, tour]
    permissions:
      contents: write
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: release
          path: build/${{ github.ref_name }}
      - run: src/packaging/release/github publish
        env:
          GH_TOKEN: ${{ github.token }}

  install:
    needs: publish
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - run: src/packaging/release/github install
