# The configuration for docs/services/tutorial.md. `npm start` adds a store, an API key and Redis.
webhooks:
  - name: payments
    format: bullmq
    clusters: { team: payments }
    events: [backup.committed, backup.failed]
