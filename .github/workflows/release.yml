# Publishes a release when a tag such as v1.2.3 is pushed and the deterministic tests pass. The image and the chart go to
# the GitHub container registry. The packages, the chart, the SBOM and their signed checksums go to a GitHub release.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  # The chaos and fuzz campaigns use new random seeds in each run, so they run every night instead.
  campaigns:
    uses: ./.github/workflows/campaigns.yml
    with: { campaigns: compat image }

  # Publishing does not wait for this job, because a self-hosted runner can be offline.
  cluster:
    if: vars.CLUSTER_RUNNER != ''
    uses: ./.github/workflows/campaigns.yml
    with: { campaigns: cluster }

  packages:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: 26 }
      - uses: azure/setup-helm@v4
        with: { version: v3.19.0 }
      - name: Check that the tag matches the version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm ci
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq rpm
      - run: .ci/build-release "$RUNNER_TEMP/release"
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: ${{ runner.temp }}/release
          if-no-files-found: error

  # No other test runs the program on macOS.
  macos:
    needs: packages
    runs-on: macos-15
    timeout-minutes: 15
    steps:
      - uses: actions/download-artifact@v4
        with: { name: release }
      - run: |
          tar -xzf etcd-kloset-*-macos-arm64.tar.gz --strip-components=1
          ./etcd-kloset init store --generate-identity owner.key
          ./etcd-kloset check --store store --key-file owner.key --read-data

  publish:
    needs: [ci, campaigns, packages, macos]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
      # Sigstore signs with the identity of this workflow, so there is no key to keep.
      id-token: write
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: ${{ runner.temp }}/release
      - uses: azure/setup-helm@v4
        with: { version: v3.19.0 }
      - uses: sigstore/cosign-installer@v3
      - name: Sign the checksums
        working-directory: ${{ runner.temp }}/release
        run: cosign sign-blob --yes --bundle SHA256SUMS.sigstore.json SHA256SUMS
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      # Registry paths must be in lower case.
      - name: Build and push the image
        run: |
          docker buildx build --platform linux/amd64,linux/arm64 --provenance=true --sbom=true --push \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --tag "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/etcd-kloset:${GITHUB_REF_NAME#v}" .
      - name: Push the chart
        run: helm push "$RUNNER_TEMP"/release/etcd-kloset-chart-*.tgz "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" "$RUNNER_TEMP"/release/* --verify-tag --notes-file CHANGELOG.md
