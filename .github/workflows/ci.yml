# This workflow passes actionlint, but has not run on GitHub. Nor has Roundel run on macOS or Windows.
name: CI
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # This leaves out the tests tagged `release`, which `npm run test:release` runs.
  test:
    strategy:
      fail-fast: false
      matrix:
        arguments:
          - quick virtual-time
          - integration slow --shard=1/2
          - integration slow --shard=2/2
          - cluster
    runs-on: ubuntu-latest
    timeout-minutes: 45
    # .ci/run installs Debian's packages. Without an init process, killed servers would stay as zombies.
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      # The checkout belongs to another user than the container's, and tests call git.
      - run: git config --system --add safe.directory '*'
      # With micromamba, .ci/run installs MinIO from conda-forge.
      - if: matrix.arguments == 'cluster'
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: bash .ci/run ${{ matrix.arguments }}

  smoke:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - run: npm run lint
      - name: Start, verify and stop the demo
        run: |
          npm start &
          for _ in {1..60}; do npm run -s roundel -- status && break; sleep 2; done
          npm run -s roundel -- verify
          npm run -s roundel -- stop
      - run: npm run bench -- choose
