# The manifest for krew. `make krew-install` and `make release` fill in the placeholders between @ signs.
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: consul
spec:
  version: "@VERSION@"
  homepage: "@HOMEPAGE@"
  shortDescription: Deploy, check and repair Consul servers
  description: |
    Deploys, scales, upgrades, backs up and repairs Consul servers, and refuses
    any step that could cause a loss of quorum. The health check compares the
    state of Kubernetes, gossip and Raft, and reports each problem with its
    cause and the command that fixes it.
  caveats: |
    To complete commands, options and names with the TAB key, run:
      kubectl consul completion install
  platforms:
  - selector:
      matchLabels:
        os: linux
        arch: amd64
    uri: "@URI_LINUX_AMD64@"
    sha256: "@SHA256_LINUX_AMD64@"
    bin: kubectl-consul
    files:
    - from: kubectl-consul
      to: .
    - from: LICENSE
      to: .
    - from: licences/*
      to: licences
  - selector:
      matchLabels:
        os: linux
        arch: arm64
    uri: "@URI_LINUX_ARM64@"
    sha256: "@SHA256_LINUX_ARM64@"
    bin: kubectl-consul
    files:
    - from: kubectl-consul
      to: .
    - from: LICENSE
      to: .
    - from: licences/*
      to: licences
  - selector:
      matchLabels:
        os: darwin
        arch: amd64
    uri: "@URI_DARWIN_AMD64@"
    sha256: "@SHA256_DARWIN_AMD64@"
    bin: kubectl-consul
    files:
    - from: kubectl-consul
      to: .
    - from: LICENSE
      to: .
    - from: licences/*
      to: licences
  - selector:
      matchLabels:
        os: darwin
        arch: arm64
    uri: "@URI_DARWIN_ARM64@"
    sha256: "@SHA256_DARWIN_ARM64@"
    bin: kubectl-consul
    files:
    - from: kubectl-consul
      to: .
    - from: LICENSE
      to: .
    - from: licences/*
      to: licences
