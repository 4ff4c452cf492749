name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    env:
      # The versions in scripts/packaging/swift-dependencies.txt.
      QUOIN_EXACT_DEPENDENCIES: "1"
    container:
      image: swift:6.3-bookworm
      # buildah and the tests create namespaces, and the tests need orphans to be reaped.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update && apt-get install --yes dpkg-dev python3 xz-utils
      - run: scripts/test optimized
      - run: scripts/package --programs .build/optimized && scripts/package --programs .build/optimized --image
      - name: Keep the profile, which reproduces kvnode
        run: xz --stdout .build/optimized/kvnode.profdata >"var/package/quoin-${GITHUB_REF_NAME#v}-linux-$(uname -m).profdata.xz"
      - name: Compare the tag with the version
        run: test "v$(.build/optimized/kvctl --version | cut -d' ' -f2)" = "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.runner }}
          path: var/package/*
          if-no-files-found: error

  publish:
    needs: build
    # A release needs only x86-64. A build uploads its files last, so one that failed has none.
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - name: Require x86-64
        run: ls quoin_*_amd64.deb
      - name: Report a missing arm64
        run: ls quoin_*_arm64.deb || echo "::warning::The arm64 job failed, so the draft has only x86-64."
      - run: sha256sum quoin* >SHA256SUMS
      - name: Draft the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "Quoin ${GITHUB_REF_NAME#v}" quoin* SHA256SUMS
