# Releases the commit of a version tag. CONTRIBUTING.md says how to switch on npm and the image.
name: Release
on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']
permissions:
  contents: read
jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v7
        with:
          # Some tests take their files from the commits of releases.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm ci
      - run: npm test
      - run: npm run test:release
      - run: npm run release -- --push origin ${{ vars.ALLOW_STALE == github.ref_name && '--allow-stale' || '' }}
      - name: Attach the packed file and its checksum to the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release create "$GITHUB_REF_NAME" release/* --verify-tag \
            --title "Ottla ${GITHUB_REF_NAME#v}" \
            --notes "CHANGELOG.md has the changes. The tag release-${GITHUB_REF_NAME#v} has the built package and the action."

  npm:
    needs: release
    if: vars.PUBLISH_TO_NPM == 'true'
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: read
      # npm trusts this workflow in place of a token, and signs the provenance with it.
      id-token: write
    steps:
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: gh release download "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY"
        env:
          GH_TOKEN: ${{ github.token }}
      - run: sha256sum --check ./*.sha256
      - run: npm publish ./*.tgz --provenance --access public

  image:
    needs: release
    if: vars.IMAGE != ''
    runs-on: ubuntu-latest
    timeout-minutes: 30
    env:
      IMAGE: ${{ vars.IMAGE }}
    steps:
      - uses: actions/checkout@v7
      - run: docker build --tag "$IMAGE:${GITHUB_REF_NAME#v}" .
      - run: docker build --tag "$IMAGE:${GITHUB_REF_NAME#v}-sql" --target sql .
      - run: docker login "${IMAGE%%/*}" --username "$IMAGE_USER" --password-stdin <<<"$IMAGE_PASSWORD"
        env:
          IMAGE_USER: ${{ vars.IMAGE_USER }}
          IMAGE_PASSWORD: ${{ secrets.IMAGE_PASSWORD }}
      - run: docker push --all-tags "$IMAGE"
