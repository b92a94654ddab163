# Runs the two commands of the README on each platform.
name: README
on: [push, pull_request]
permissions:
  contents: read
jobs:
  start-and-test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - run: npm test
      - name: npm start, and a record through that broker
        run: |
          npm start &
          ottla() { node dist/main.js "$@" --bootstrap-server 127.0.0.1:9092; }
          for _ in {1..30}; do
            if ottla topic list; then break; fi
            sleep 1
          done
          ottla produce orders --value hello
          test "$(ottla consume orders --from start --exit)" = hello
