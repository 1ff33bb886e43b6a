name: Release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/ci.yml
  publish:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container: debian:12
    permissions:
      contents: write
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends bzip2 ca-certificates gh git python3
      - run: git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/release "$GITHUB_REF_NAME" >/tmp/notes.md
      - run: gh release create "$GITHUB_REF_NAME" --title "Tidemark ${GITHUB_REF_NAME#v}" --notes-file /tmp/notes.md dist/*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
