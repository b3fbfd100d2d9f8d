# Searches for new bugs with fresh seeds. This workflow has not run on a hosted service yet; actionlint is its only
# check so far.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  search:
    name: ${{ matrix.step }}
    runs-on: ubuntu-latest
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        step: [seeds, crash, fuzz, mutants, long-chaos, thorough, soak]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: sudo .ci/install tools
      - run: .ci/step modules
      - run: .ci/step build
      - run: .ci/step ${{ matrix.step }}

  applications:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          cache: npm
      - run: .ci/step modules
      - run: npm run test:applications
