on: push
jobs:
  test:
    runs-on: ubuntu-latest
    strategy:
      matrix:
        nodes: [1, 3]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with: { node-version: 26 }
      - uses: actions/setup-python@v7
        with: { python-version: '3.15' }
      - uses: actions/setup-java@v6
        with: { distribution: temurin, java-version: 25 }
      - run: npm install --global ./ottla-0.9.0.tgz
      - run: npm install && pip install -r requirements.txt
      - run: ottla run --nodes ${{ matrix.nodes }} -- npm test
      - run: ottla run --nodes ${{ matrix.nodes }} -- pytest
      - run: ottla run --nodes ${{ matrix.nodes }} -- mvn -B test
