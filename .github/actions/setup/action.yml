name: Set up the tests
description: Installs what the tests need in a Debian container, and restores the servers that earlier runs built.

inputs:
  cache:
    description: Names the cache of downloaded and built servers.
    required: true

runs:
  using: composite
  steps:
    # Node 20 is deliberate: the scripts must find the pinned Node 24 by themselves, and one test needs an older Node.
    - uses: actions/setup-node@v4
      with: { node-version: 20, cache: npm }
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
