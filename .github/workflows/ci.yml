# Runs all steps of .ci/run, divided among parallel jobs.
name: CI

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  part:
    name: ${{ matrix.steps }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    # The tests take their servers from Debian's archive. Some need root, mounts and strace.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        steps:
          - lint typecheck site
          - quick slow --shard=1/4
          - quick slow --shard=2/4
          - quick slow --shard=3/4
          - quick slow --shard=4/4
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false, fetch-depth: 0 }
      - uses: ./.github/actions/setup
        with:
          cache: ci-${{ strategy.job-index }}
      - run: .ci/run ${{ matrix.steps }}

  # Branch protection needs only this job. It runs after a failure too, because GitHub accepts a skipped job as passed.
  test:
    needs: part
    if: always()
    runs-on: ubuntu-24.04
    steps:
      - run: test "$RESULT" = success
        env:
          RESULT: ${{ needs.part.result }}
