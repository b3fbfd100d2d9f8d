# Checks a tagged commit and packs it. It publishes nothing: see "Making a release" in CONTRIBUTING.md.
# This workflow has not run on a hosted service yet; actionlint is its only check so far.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/ci.yml
    with:
      release: true

  package:
    needs: tests
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: node scripts/check/release-check.js "$GITHUB_REF_NAME"
      - run: sudo .ci/install tools
      - run: .ci/step modules
      - run: .ci/step build
      - run: .ci/step package
      - run: npm pack
      - uses: actions/upload-artifact@v7
        with:
          name: package
          path: quorate-*.tgz
          if-no-files-found: error
