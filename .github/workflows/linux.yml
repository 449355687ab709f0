# On hosted Linux runners: the tests without a cluster, and those on kind with HashiCorp's images of Consul.
name: Linux

on:
  push:
    branches: ['**']
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

env:
  WERROR: 1

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        debian: [bookworm, trixie]
    runs-on: ubuntu-24.04
    container:
      image: debian:${{ matrix.debian }}
      options: --init
    timeout-minutes: 60
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make deps-test
      - run: make -j5 -Otarget -k check

  # The archive that krew installs, and the CLI tests with the static executable from that archive.
  static:
    runs-on: ubuntu-24.04
    container:
      image: debian:bookworm
      options: --init
    timeout-minutes: 90
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make deps-test
      - run: make -j5 dist PLATFORMS=linux-amd64
      - run: make -j5 build/release/suites/cli
      - run: src/packaging/release/start build/dist linux-amd64
      - run: KUBECTL_CONSUL=$PWD/build/started/kubectl-consul tests/tools/run suites build/release/suites/cli
      - uses: actions/upload-artifact@043fb46d1a93c77aae656e7c1c64a875d1fc6a0a # v7.0.1
        with:
          name: archive
          path: build/dist
          overwrite: true

  # The main commands on kind, with that executable and the default version of Consul.
  static-on-kind:
    needs: static
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: archive
          path: build/dist
      - run: src/packaging/release/start build/dist linux-amd64
      - run: KUBECTL_CONSUL=$PWD/build/started/kubectl-consul tests/tools/run tour

  # The runner has Docker, kind, kubectl and conda. Its user is not root, so make e2e takes kind.
  kind:
    strategy:
      fail-fast: false
      matrix:
        consul: [1.22.7, 2.1.0]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          fetch-depth: 0 # the tests build released commits
      - run: make deps-test
      - name: Install Helm 3 and 4
        run: |
          for major in 3 4; do
            "$CONDA/bin/conda" create --quiet --yes --prefix "$RUNNER_TEMP/helm$major" \
              --override-channels --channel conda-forge "kubernetes-helm=$major"
            echo "HELM$major=$RUNNER_TEMP/helm$major/bin/helm" >>"$GITHUB_ENV"
          done
      - run: make -j5 e2e
        env:
          E2E_IMAGE: docker.io/hashicorp/consul:${{ matrix.consul }}
