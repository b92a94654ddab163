# Runs every test and suite each night.
name: All checks
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  part:
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8]
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          # Some suites take their files from the commit of the last release.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-python@v7
        with:
          python-version: '3.15'
      - uses: actions/setup-go@v7
        with:
          go-version: '1.27'
          cache: false
      - uses: mamba-org/setup-micromamba@v3
      # Root installs packages, mounts small volumes, and cuts the network between nodes.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run --all ${{ matrix.part }}/${{ strategy.job-total }}
