# Types README's two commands on bare systems, whose compilers and libraries change without us.
name: Distributions
on:
  schedule:
    - cron: "17 4 * * 1"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  quick-start:
    strategy:
      fail-fast: false
      matrix:
        image: ["debian:13", "ubuntu:24.04", "ubuntu:26.04", "debian:testing"]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: ${{ matrix.image }}
      # The tests expect orphaned processes to be reaped.
      options: --init
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git
      - run: git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Install micromamba where apt has no GCC 16
        if: matrix.image != 'debian:testing'
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: printf 'write x new\nuse n2\nget x\nexit\n' | tools/run
      - run: tools/test
