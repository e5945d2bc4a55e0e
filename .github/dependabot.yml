version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule: { interval: weekly }
    # A compromised release is usually withdrawn within days.
    cooldown: { default-days: 7 }
    groups:
      minor-and-patch:
        update-types: [minor, patch]
    ignore:
      # The pinned Node and its types change their major version together with .nvmrc and the Dockerfile.
      - dependency-name: node-linux-*
        update-types: ['version-update:semver-major']
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']
  - package-ecosystem: npm
    directory: /site
    schedule: { interval: monthly }
    cooldown: { default-days: 7 }
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/setup]
    schedule: { interval: monthly }
    groups:
      actions:
        patterns: ['*']
  - package-ecosystem: docker-compose
    directory: /
    schedule: { interval: monthly }
