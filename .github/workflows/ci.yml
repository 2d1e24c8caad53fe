name: CI

on:
  push:
    branches: [main]
  pull_request:
  # The nightly run adds the long stages. It also reports new vulnerabilities while the code does not change.
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

# A new commit cancels the checks of its pull request. Each commit of main keeps its own.
concurrency:
  group: ${{ github.workflow }}-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

env:
  # go.mod names the first patch of this version, which lacks later security fixes.
  GO_VERSION: "1.26"
  # Ubuntu's AppArmor rules allow the sandbox of the runner's Chrome, but not that of its Chromium.
  CHROMIUM: google-chrome

jobs:
  # .ci/run has the only list of the stages.
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - id: list
        shell: bash
        run: |
          case $GITHUB_EVENT_NAME in
          push | pull_request) stages=$(.ci/run list required extra) ;;
          *) stages=$(.ci/run list all) ;;
          esac
          echo "stages=$(jq -Rnc '[inputs]' <<<"$stages")" >>"$GITHUB_OUTPUT"

  stage:
    name: ${{ matrix.stage }}
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 60 || 180 }}
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    steps:
      - uses: actions/checkout@v6
        with:
          # The tests of upgrades and of the installation need the history and the tags.
          fetch-depth: 0
          persist-credentials: false

      - id: go
        uses: actions/setup-go@v6
        with:
          go-version: ${{ env.GO_VERSION }}
          check-latest: true
          # The stages compile different packages, so each has a cache of its own.
          cache: false

      # A repository has limited room for caches, so the nightly run uses none.
      - uses: actions/cache@v4
        if: github.event_name != 'schedule'
        with:
          path: |
            ~/.cache/go-build
            ~/go/pkg/mod
            ~/.m2/repository
          key: ${{ matrix.stage }}-${{ steps.go.outputs.go-version }}-${{ hashFiles('**/go.sum', 'scripts/**') }}
          restore-keys: ${{ matrix.stage }}-${{ steps.go.outputs.go-version }}-

      # The scripts take RabbitMQ 4 and the linters from conda-forge, and install the rest with apt-get and Maven.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none

      - run: .ci/run ${{ matrix.stage }}

  # This is no stage, because its result depends on the day and not on the commit.
  vuln:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - uses: actions/setup-go@v6
        with:
          go-version: ${{ env.GO_VERSION }}
          check-latest: true

      - run: make vuln

  # This result also depends on the day. A new release of Go or of a dependency must not fail a pull request.
  newest:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false

      - uses: actions/setup-go@v6
        with:
          go-version: stable
          check-latest: true
          cache: false

      - run: scripts/newest.sh
