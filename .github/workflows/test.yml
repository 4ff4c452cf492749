name: test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: swift:6.2-bookworm
      # The tests create network namespaces and mount small file systems. --init reaps the
      # processes that they orphan on purpose.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v4
        with:
          path: ~/.cache/quoin
          key: build-${{ hashFiles('Package.swift', 'scripts/lib/build.sh') }}
      - run: bash .ci/run
