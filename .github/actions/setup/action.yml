name: Set up the tests
description: Installs what the tests need in a Debian container, and restores the servers that earlier runs built.

inputs:
  cache:
    description: Names the cache of downloaded and built servers.
    required: true

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v4
      with: { node-version: 26, cache: npm }
    - uses: actions/setup-python@v5
      with: { python-version: '3.15' }
    - uses: actions/setup-java@v4
      with: { distribution: temurin, java-version: 25 }
    - uses: mamba-org/setup-micromamba@v2
      with: { init-shell: none }
    - uses: actions/cache@v4
      with:
        path: ~/.cache/etcd-kloset-dev
        key: servers-${{ inputs.cache }}-${{ hashFiles('tools/pinned/**', 'libs/base/testing/src/tools/tool-table.ts') }}
        restore-keys: servers-${{ inputs.cache }}-
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get update -qq
        .ci/install-packages
        node tools/bootstrap.mjs
