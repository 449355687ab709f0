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
