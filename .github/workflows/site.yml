# Publishes the manual on GitHub Pages. site/README.md explains how to turn this on.
name: Site

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency: site

jobs:
  publish:
    if: vars.PUBLISH_SITE == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    environment: github-pages
    permissions:
      contents: read
      pages: write
      id-token: write
    steps:
      - uses: actions/checkout@v4
        with: { persist-credentials: false }
      - uses: actions/setup-node@v4
        with: { node-version: 26 }
      - id: pages
        uses: actions/configure-pages@v5
      - run: npm run site
        env:
          SITE_BASE: ${{ steps.pages.outputs.base_path }}/
          SITE_REPOSITORY_URL: ${{ github.server_url }}/${{ github.repository }}
      - uses: actions/upload-pages-artifact@v3
        with: { path: site/.vitepress/dist }
      - uses: actions/deploy-pages@v4
