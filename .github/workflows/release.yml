# SPDX-License-Identifier: Apache-2.0
# Builds the files of a release for a tag such as v0.4.0, and attaches them to a draft release.
name: release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: debian:12
      options: --privileged --init # mmdebstrap mounts /proc and /sys in the build root
    strategy:
      matrix:
        architecture: [amd64, arm64] # arm64 is cross-compiled
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git
      - uses: actions/checkout@v7
      - name: Check that the tag matches the version
        run: grep -F "AC_INIT([etcfs], [${GITHUB_REF_NAME#v}]" configure.ac
      - uses: ./.github/toolchain
      - if: matrix.architecture == 'arm64'
        run: |
          micromamba create --yes --prefix /opt/cross --channel conda-forge gcc_impl_linux-aarch64
          echo CROSS_CC=/opt/cross/bin/aarch64-conda-linux-gnu-gcc >>"$GITHUB_ENV"
      - run: ./bootstrap release ${{ matrix.architecture }}
      - uses: actions/upload-artifact@v7
        with:
          name: release-${{ matrix.architecture }}
          path: build/release${{ matrix.architecture != 'amd64' && format('-{0}', matrix.architecture) || '' }}/
          if-no-files-found: error

  draft:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          pattern: release-*
          merge-multiple: true
      - run: sha256sum --check SHA256SUMS*
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "etcfs ${GITHUB_REF_NAME#v}" --notes "" ./*
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
