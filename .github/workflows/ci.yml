# This workflow has passed actionlint, but has never run on GitHub. See "What is not tested" in docs/limits.md.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  # A vulnerability can become known while the code stays the same.
  schedule:
    - cron: "17 4 * * 1"

permissions:
  contents: read

concurrency:
  group: ${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  checks:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # .ci/tools installs Debian's packages, as root. The system tests mount file systems and create network namespaces.
    # They also leave orphans, which --init reaps.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the linters and the upgrade tests read earlier releases
          persist-credentials: false
      - name: Let root use the runner's checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      # .ci/tools installs Redis 8, Valkey and golangci-lint with micromamba.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run

  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    # The newest patch of Go, as in deploy/container/Dockerfile. govulncheck also judges the standard library.
    container: golang:1.26-bookworm
    env:
      GOFLAGS: -buildvcs=false
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: go install golang.org/x/vuln/cmd/govulncheck@v1.11.0
      - run: govulncheck ./...
      - if: ${{ !cancelled() }}
        run: govulncheck -C deploy/controller ./...
