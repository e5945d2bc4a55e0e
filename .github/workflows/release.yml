# Publishes a release when a tag such as v1.2.3 is pushed: the image for amd64 and arm64 and the chart go to the GitHub
# container registry, and the packages, the chart and their checksums are attached to a GitHub release.
name: Release

on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+']

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  campaigns:
    uses: ./.github/workflows/campaigns.yml

  packages:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: 24 }
      - uses: azure/setup-helm@v4
        with: { version: v3.19.0 }
      - name: Check that the tag matches the version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm ci
      - name: Build the packages and the chart
        run: |
          mkdir "$RUNNER_TEMP/release"
          npm run bundle -- --output "$RUNNER_TEMP/release" x64 arm64
          npm pack --pack-destination "$RUNNER_TEMP/release"
          npm run pack:libs -- "$RUNNER_TEMP/release"
          # The chart's archive has the same name as the npm package.
          helm package charts/etcd-kloset --destination "$RUNNER_TEMP"
          mv "$RUNNER_TEMP"/etcd-kloset-*.tgz "$RUNNER_TEMP/release/etcd-kloset-chart-${GITHUB_REF_NAME#v}.tgz"
      - name: Compute the checksums
        working-directory: ${{ runner.temp }}/release
        run: sha256sum etcd-kloset* > SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: ${{ runner.temp }}/release
          if-no-files-found: error

  publish:
    needs: [ci, campaigns, packages]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: ${{ runner.temp }}/release
      - uses: azure/setup-helm@v4
        with: { version: v3.19.0 }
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
          docker buildx build --platform linux/amd64,linux/arm64 --provenance=true --push \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --tag "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/etcd-kloset:${GITHUB_REF_NAME#v}" .
      - name: Push the chart
        run: helm push "$RUNNER_TEMP"/release/etcd-kloset-chart-*.tgz "oci://ghcr.io/${GITHUB_REPOSITORY_OWNER,,}/charts"
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" "$RUNNER_TEMP"/release/* --verify-tag --notes-file CHANGELOG.md
