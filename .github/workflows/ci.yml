name: CI

on:
  push:
    branches: [main]
  pull_request:
  # New vulnerabilities are reported even while the code does not change.
  schedule:
    - cron: "17 5 * * 1"
  workflow_dispatch:

permissions:
  contents: read

# A new commit cancels the checks of its pull request. Each commit of main keeps its own.
concurrency:
  group: ${{ github.workflow }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  check:
    name: ${{ matrix.command }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        command:
          # This script is the only list of the main checks.
          - .ci/run
          # These targets need the internet, or do not fit into the script's time limit.
          - make test-telemetry
          - make test-orm
          - make test-routers
          - make test-loops
          - make test-console
          - make vet-macos
          - make lint-workflows
          - make vuln
    env:
      # Ubuntu's AppArmor rules allow the sandbox of the runner's Chrome, but not that of its Chromium.
      CHROMIUM: google-chrome
    steps:
      - uses: actions/checkout@v6
        with:
          # make test-install needs the history and the tags.
          fetch-depth: 0
          persist-credentials: false

      - uses: actions/setup-go@v6
        with:
          # go.mod names the first patch of this version, which lacks later security fixes.
          go-version: "1.26"
          check-latest: true
          # The jobs compile different packages, but would share one cache key.
          cache: false

      # The scripts take RabbitMQ 4 and the linters from conda-forge, and install the rest with apt-get and Maven.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - run: ${{ matrix.command }}
