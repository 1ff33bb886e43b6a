name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12
      # The tests create namespaces, and expect orphaned processes to be reaped.
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates git procps
      - name: Allow user namespaces, which Ubuntu restricts
        run: sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # Tests look for the installed tools in root's real home.
      - run: HOME=/root .ci/run
