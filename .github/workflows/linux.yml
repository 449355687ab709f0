# On hosted Linux runners: the tests without a cluster, and those on kind with HashiCorp's images of Consul.
name: Linux

on:
  push:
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
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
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
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: make deps-test
      - run: make -j5 dist PLATFORMS=linux-amd64
      - run: make -j5 build/release/suites/cli
      - name: Test the static executable
        run: |
          tar -xzf build/dist/kubectl-consul-v*-linux-amd64.tar.gz -C build/dist kubectl-consul
          KUBECTL_CONSUL=$PWD/build/dist/kubectl-consul tests/tools/run suites build/release/suites/cli
      - uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
        with:
          name: archive
          path: build/dist/*.tar.gz

  # The main commands on kind, with that executable and the default version of Consul.
  static-on-kind:
    needs: static
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
      - run: make deps-test
      - uses: actions/download-artifact@d3f86a106a0bac45b974a628896c90dbdf5c8093 # v4.3.0
        with:
          name: archive
          path: build/dist
      - name: Run the tour
        env:
          E2E_IMAGE: docker.io/hashicorp/consul:2.1.0
        run: |
          tar -xzf build/dist/kubectl-consul-v*-linux-amd64.tar.gz -C build/dist kubectl-consul
          KUBECTL_CONSUL=$PWD/build/dist/kubectl-consul tests/tools/run tour

  # The runner has Docker, kind, kubectl and conda. Its user is not root, so make e2e takes kind.
  kind:
    strategy:
      fail-fast: false
      matrix:
        consul: [1.22.7, 2.1.0]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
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
