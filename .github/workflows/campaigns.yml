# Runs every part of the long test campaigns in a job of its own. tools/test-run/campaigns.ts defines the parts.
name: Campaigns

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:
  workflow_call:
    inputs:
      campaigns:
        description: The campaigns to run, separated by spaces.
        type: string
        required: true

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    outputs:
      hosted: ${{ steps.parts.outputs.hosted }}
      cluster: ${{ steps.parts.outputs.cluster }}
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: 26, cache: npm }
      - run: npm ci
      - id: parts
        env:
          CAMPAIGNS: ${{ inputs.campaigns }}
        run: |
          # shellcheck disable=SC2086 # The variable holds several names, or none to select all campaigns.
          parts=$(node tools/campaign.ts --list $CAMPAIGNS)
          echo "hosted=$(jq -c 'map(select(.campaign != "cluster"))' <<< "$parts")" >> "$GITHUB_OUTPUT"
          echo "cluster=$(jq -c 'map(select(.campaign == "cluster"))' <<< "$parts")" >> "$GITHUB_OUTPUT"

  hosted:
    name: ${{ matrix.campaign }} ${{ matrix.part }}
    needs: list
    if: needs.list.outputs.hosted != '[]'
    runs-on: ubuntu-24.04
    # The limit leaves time to build the servers when the cache is empty.
    timeout-minutes: 90
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.list.outputs.hosted) }}
    steps:
      - uses: actions/checkout@v4
        # The upgrade tests build earlier releases.
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: ./.github/actions/setup
        with:
          cache: ${{ matrix.campaign }}-${{ matrix.part }}
      - run: npm run "test:$CAMPAIGN" -- --part "$PART"
        env:
          CAMPAIGN: ${{ matrix.campaign }}
          PART: ${{ matrix.part }}

  # GitHub's runners have only cgroup v2, so the test hosts need a machine as in test/cluster/README.md.
  # The repository variable CLUSTER_RUNNER holds that runner's label. Without it, this job is skipped.
  cluster:
    name: cluster ${{ matrix.part }}
    needs: list
    if: vars.CLUSTER_RUNNER != '' && needs.list.outputs.cluster != '[]'
    runs-on: ${{ vars.CLUSTER_RUNNER }}
    timeout-minutes: 90
    strategy:
      fail-fast: false
      max-parallel: 1
      matrix:
        include: ${{ fromJSON(needs.list.outputs.cluster) }}
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: actions/setup-node@v4
        with: { node-version: 26 }
      - run: npm run test:cluster -- --part "$PART"
        env:
          PART: ${{ matrix.part }}
