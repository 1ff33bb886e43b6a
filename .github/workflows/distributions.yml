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
        image: ["ubuntu:24.04", "ubuntu:26.04", "debian:testing"]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: ${{ matrix.image }}
      # The tests expect orphaned processes to be reaped.
      options: --init
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - run: git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: printf 'write x new\nuse n2\nget x\nexit\n' | tools/run
      - run: tools/test
