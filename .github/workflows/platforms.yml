# NOT YET RUN. This would test grapevine on the real systems; so far only actionlint has read it. See docs/platforms.md.
name: platforms

on:
  workflow_dispatch:
  pull_request:

permissions:
  contents: read

jobs:
  linux:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v4
      - run: scripts/test

  macos:
    runs-on: macos-15
    steps:
      - uses: actions/checkout@v4
      - run: brew install bash cmake ninja pkgconf node boost gnutls libsodium c-ares sqlite tomlplusplus cli11 tl-expected protozero googletest rapidcheck
      - run: scripts/deps host ngtcp2
      - name: Build
        env:
          CMAKE_PREFIX_PATH: ${{ github.workspace }}/build/deps/host
        run: |
          cmake -B build/plain -G Ninja -DCMAKE_BUILD_TYPE=Debug -DGRAPEVINE_TESTS=ON
          cmake --build build/plain
      - run: ctest --test-dir build/plain --output-on-failure --label-regex 'unit|golden|sim'
      - run: build/plain/bin/grapevine up --for 30s --json

  build-for-windows:
    runs-on: ubuntu-24.04
    container: debian:12
    steps:
      - run: apt-get update && apt-get install -y git ca-certificates
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$PWD"
      - run: scripts/release windows
      - run: cmake --build build/windows --target unit_tests
      - uses: actions/upload-artifact@v4
        with:
          name: windows
          path: |
            build/windows/bin
            build/windows/share
            dist/*/*.whl

  windows:
    needs: build-for-windows
    runs-on: windows-2025
    defaults:
      run:
        shell: bash
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: windows
      - name: Unit tests
        run: |
          failed=0
          for test in build/windows/bin/*_test.exe; do "$test" --gtest_brief=1 || failed=1; done
          exit "$failed"
      - run: build/windows/bin/grapevine.exe up --for 30s --json
      - name: The service, and Python
        run: |
          python -m pip install dist/*/*.whl
          build/windows/bin/grapevine.exe init home
          TOKEN=$(build/windows/bin/grapevine.exe invite) python -c '
          import os, grapevine.blocking
          with grapevine.blocking.Node(token=os.environ["TOKEN"]) as node:
              node.wait_for("home.hub")
              assert node.request("home.hub", b"hello") == b"hello"'
