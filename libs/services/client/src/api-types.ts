// Made by `npm run generate` from the route table of the API: not edited by hand.

export interface paths {
  '/healthz': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /** Liveness probe */
    get: operations['readLive'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/metrics': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get metrics in the Prometheus format
     * @description Any API key is sufficient. Not for keys that are limited to some clusters.
     */
    get: operations['readMetrics'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/openapi.json': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /** This document */
    get: operations['readOpenApi'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/readyz': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /** Readiness probe, with the state of Redis and the stores */
    get: operations['readReady'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/audit': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the audit report of a period
     * @description For each cluster: how long the RPO was met, the longest gap, test restores, lock coverage, problems and access.
     *
     *     Any API key is sufficient.
     */
    get: operations['readAuditReport'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/audit/csv': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the audit report of a period as CSV
     * @description If a store fails after the first cluster was sent, the connection is closed before the end of the response.
     *
     *     Any API key is sufficient.
     */
    get: operations['exportAuditReport'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List clusters, sorted by name
     * @description Any API key is sufficient.
     */
    get: operations['listClusters'];
    put?: never;
    /**
     * Register a cluster
     * @description The definition is encrypted and written to the cluster’s store before the response is sent. Send certificates and passwords in `credentials`, or name files in the secrets folder. An API key that is limited to some clusters can register only clusters that it would see.
     *
     *     Needs the role `admin`.
     */
    post: operations['createCluster'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get a cluster and the status of its backups
     * @description Any API key is sufficient.
     */
    get: operations['readCluster'];
    /**
     * Register a cluster, or replace its definition
     * @description For `attachments`, the body may be 2 MiB larger than `api.bodyLimit`.
     *
     *     Needs the role `admin`.
     */
    put: operations['putCluster'];
    post?: never;
    /**
     * Retire a cluster
     * @description This removes its definition and ends its alerts. Its backups can be listed and restored. They stay, unless the store has `maintenance.keepRetiredFor`. If the cluster is backed up again, it is listed again.
     *
     *     Needs the role `admin`.
     */
    delete: operations['deleteCluster'];
    options?: never;
    head?: never;
    /**
     * Change some fields of a cluster
     * @description Needs the role `admin`.
     */
    patch: operations['patchCluster'];
    trace?: never;
  };
  '/v1/clusters/{cluster}/backups': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List the backup jobs of a cluster
     * @description Unfinished jobs come first, then finished ones, newest first. Finished jobs expire. `GET /v1/snapshots` lists what is stored.
     *
     *     Any API key is sufficient.
     */
    get: operations['listBackups'];
    put?: never;
    /**
     * Back up a cluster
     * @description The snapshot contains everything that was written before the request. The request joins a backup that has not started yet (`joined` is true) and adds its labels to it. Otherwise a new backup is queued behind the running one. Repeating a request with the same `Idempotency-Key` within 24 hours returns the first response, or with `wait` waits for the same backup.
     *
     *     Needs the role `requester`.
     */
    post: operations['requestBackup'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/bursts': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List the bursts of changes to Kubernetes objects, with the commands that revert them
     * @description A burst is one action in one application or namespace, such as a deployment. The result names objects and fields, but has no values. Status updates and routine kinds are left out.
     *
     *     Needs the role `reader`.
     */
    get: operations['searchBursts'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/confirmations': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Confirm that a mass deletion, a new cluster or another incident was intended
     * @description Ends the alarms of the named incidents. An administrator’s confirmation also releases the restore points that they hold, so restore what you need first. Restore points that stay held are listed as the problem `retention.held`. After confirming a new cluster, request a backup. The request can be repeated.
     *
     *     Needs the role `operator`.
     */
    post: operations['confirmIncidents'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/deleted': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Search for keys that were deleted
     * @description The Kubernetes objects are those that `revert` restores, and the result has no values. Without continuous backup, it has only those other keys whose deletion etcd had not compacted when a snapshot was taken.
     *
     *     Needs the role `reader`.
     */
    get: operations['searchDeleted'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/drill': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Test-restore the newest stored write of a cluster, or a restore point
     * @description A `drill-worker` restores the snapshot, starts a local etcd on it, and verifies its contents. It then emits `drill.passed` or `drill.failed` and updates the cluster’s `status.drill`. A drill of a restore point only emits the event, which includes the `revision`.
     *
     *     Needs the role `operator`.
     */
    post: operations['drillCluster'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/drills': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List the reports of a cluster’s drills (test restores)
     * @description Any API key is sufficient.
     */
    get: operations['readDrills'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/manifests': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Build a manifest that restores selected objects, and list what it omits
     * @description Every selected key appears in either `included` or `leftOut`. The request changes nothing, and is audited by a `values.read` event. The objects may have 32 MiB in total.
     *
     *     Needs the role `reader`.
     */
    post: operations['buildRestoreManifest'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/moments': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List the restore points of a cluster
     * @description Lists the gapless revision ranges that snapshots and the change log cover, newest first, like `etcd-kloset restore-points`. After a restore of the cluster, two ranges can contain the same revisions.
     *
     *     Any API key is sufficient.
     */
    get: operations['listMoments'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/probe': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Test the connection to a cluster and its members
     * @description An unreachable cluster also returns 200: `reachable` is false, and `error` gives the reason.
     *
     *     Needs the role `operator`.
     */
    post: operations['probeCluster'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/restore-point': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Resolve a time, a revision or a snapshot to a fixed restore point
     * @description Any API key is sufficient.
     */
    get: operations['resolveRestorePoint'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/retention': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Preview which snapshots the retention policy keeps, and why
     * @description Evaluates the cluster’s retention policy without changing anything, and lists the snapshots newest first. The `store-keeper` removes the other snapshots in its next prune.
     *
     *     Any API key is sufficient.
     */
    get: operations['previewRetention'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/schedule/pause': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Pause a cluster’s schedule
     * @description The pause is saved in the cluster’s definition, so it survives a restart.
     *
     *     Needs the role `operator`.
     */
    post: operations['pauseSchedule'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/schedule/resume': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Resume a cluster’s schedule
     * @description Needs the role `operator`.
     */
    post: operations['resumeSchedule'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/store-sessions': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Begin to read a cluster’s objects, as a command with `--api` does
     * @description The API needs the store’s owner key. A session lasts for an hour, and is valid on every replica of the API.
     *
     *     Needs the role `operator`.
     */
    post: operations['openStoreSession'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/store/access-records': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Record what a command has read or restored
     * @description The API writes the entry under the caller’s name. In the audit report, it replaces the entry that opened the session.
     *
     *     Needs the role `operator`.
     */
    post: operations['recordStoreAccess'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/store/chunk-keys': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Derive the keys of the cluster’s chunks from their headers
     * @description The keys are bound to this cluster, so they do not open a chunk of another one.
     *
     *     Needs the role `operator`.
     */
    post: operations['deriveChunkKeys'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/store/queries': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * List the cluster’s objects, or read their versions, locks and storage classes
     * @description The objects of other clusters and the key files do not exist for this route.
     *
     *     Needs the role `operator`.
     */
    post: operations['queryStoredObjects'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/store/reads': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Read an encrypted object of the cluster
     * @description Needs the role `operator`.
     */
    post: operations['readStoredObject'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/store/retrievals': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Retrieve an object of the cluster from cold storage
     * @description Needs the role `operator`.
     */
    post: operations['retrieveStoredObject'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/temporary-keys': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Issue a key for the command line to a signed-in browser
     * @description The key works only for commands with `--api`, and only for this cluster. It ends after an hour, or with the browser’s session.
     *
     *     Needs the role `operator`.
     */
    post: operations['createTemporaryKey'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/clusters/{cluster}/timeline': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the write activity, restorable periods, gaps, rollbacks and mass deletions of a cluster
     * @description Any API key is sufficient.
     */
    get: operations['readTimeline'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/connection-tests': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Test a definition and credentials that are not saved yet
     * @description Connects as a backup would, and stores nothing. A failed connection is a result too: `diagnosis` says what is wrong, and in which field.
     *
     *     Needs the role `admin`.
     */
    post: operations['testConnection'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/events': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Stream events as server-sent events
     * @description Each event has `id:`, `event:` (its type) and `data:` (a CloudEvent 1.0 in JSON). To resume, send the last `id` as `Last-Event-ID`. If events since then have expired, a `gap` event comes first. The stream also sends an `id:` without an event at the start and every 15 seconds, which can be used to resume. A client that reads too slowly is disconnected and can resume.
     *
     *     Any API key is sufficient.
     */
    get: operations['streamEvents'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/jobs': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List all backup jobs
     * @description Unfinished jobs come first, then finished ones, newest first.
     *
     *     Any API key is sufficient.
     */
    get: operations['listJobs'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/jobs/{job}': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the progress and result of a backup job
     * @description Accepts the id of the backup, or the id of a request that joined it.
     *
     *     Any API key is sufficient.
     */
    get: operations['readJob'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/jobs/{job}/cancel': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Cancel a backup
     * @description The workers stop within seconds, and the job’s state becomes `cancelled`.
     *
     *     Needs the role `operator`.
     */
    post: operations['cancelJob'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/jobs/{job}/retry': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Repeat a backup that failed or was cancelled
     * @description Queues a new backup whose `retryOf` names this job.
     *
     *     Needs the role `operator`.
     */
    post: operations['retryJob'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/join/clusters/{cluster}': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    /**
     * Register the calling cluster, or update its hosts and its host files
     * @description The API then starts a backup.
     *
     *     Needs a join key, and accepts no API key.
     */
    put: operations['joinCluster'];
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/join/clusters/{cluster}/checks': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Ask whether a host must update its cluster
     * @description `etcd-kloset join` begins each round with this request. The job must have its tunnel open.
     *
     *     Needs a join key, and accepts no API key.
     */
    post: operations['checkJoin'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/join/clusters/{cluster}/connections/{ticket}': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Open the WebSocket for one connection of a worker
     * @description It carries TLS from the worker to the job.
     *
     *     Needs a join key, and accepts no API key.
     */
    get: operations['openJoinConnection'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/join/clusters/{cluster}/tunnel': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Open the WebSocket that keeps a host's join job connected
     * @description Each message from the API is the ticket of a worker that waits for a connection.
     *
     *     Needs a join key, and accepts no API key.
     */
    get: operations['openJoinTunnel'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/join/manifest': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the Kubernetes manifest that joins a kubeadm cluster
     * @description The manifest contains the join key in a Secret. Without `cluster`, it serves any number of clusters.
     *
     *     Needs a join key, and accepts no API key.
     */
    get: operations['readJoinManifest'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/problems': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List the open problems, the most serious first
     * @description The health of each cluster, the notifications, the heartbeats and `kloset_problem` are all derived from this list.
     *
     *     Any API key is sufficient.
     */
    get: operations['listOpenProblems'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/problems/reports/{source}': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    /**
     * Replace the problems that a controller reports
     * @description A problem that the new report omits is resolved. A report that is not renewed expires after a week.
     *
     *     Needs the role `operator`.
     */
    put: operations['reportProblems'];
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/schedule-preview': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Validate a cron expression and list its next runs
     * @description Any API key is sufficient.
     */
    get: operations['previewSchedule'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/schedules': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List backup schedules
     * @description Any API key is sufficient.
     */
    get: operations['listSchedules'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/session': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /** Get the current session, or the available sign-in methods */
    get: operations['readSession'];
    put?: never;
    /**
     * Sign a browser in
     * @description Sets a session cookie that every route accepts instead of the API key. The cookie does not contain the key. Programs should send their key with each request instead.
     */
    post: operations['beginSession'];
    /** Sign the browser out */
    delete: operations['endSession'];
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/session/openid': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Sign a browser in with OpenID Connect
     * @description Open this in a browser. It redirects to the provider, which authenticates the user and redirects back.
     */
    get: operations['beginOpenId'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/session/openid/callback': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /** OpenID Connect callback */
    get: operations['finishOpenId'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List snapshots, newest first
     * @description Lists all snapshots in the stores. Snapshots from workers appear immediately, and those from the CLI or a CronJob after the next scan. A replicated snapshot is listed once, with its `copies`. Use `store` to list one store. Stores that have not been scanned since startup are named in `unreachable`. The status is 503 if all requested snapshots may be in such a store, or if older records must be read from an unavailable store. A filter that rejects hundreds of older snapshots can produce a short or empty page that still has `next`.
     *
     *     Any API key is sufficient.
     */
    get: operations['listSnapshots'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the details of a snapshot
     * @description Any API key is sufficient.
     */
    get: operations['readSnapshot'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/commands': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the commands that read and restore single keys of a snapshot
     * @description Use these if you have the owner key and the API does not. Pass `key` for the commands about one key, and `before` or `beforeRevision` for a comparison. The API does not check that the key exists.
     *
     *     Any API key is sufficient.
     */
    get: operations['readLookCommands'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/copies/{store}/retry': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Retry a failed or delayed copy of a snapshot now
     * @description A failed copy is queued again with a full set of attempts. A copy that waits for a retry runs immediately.
     *
     *     Needs the role `operator`.
     */
    post: operations['retryCopy'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/diff': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Compare a snapshot with another snapshot or an earlier revision
     * @description Returns JSON Lines, sorted by key. Each line has `change` (`added`, `removed` or `changed`), the key, its Kubernetes name, and the values `before` and `after` in the format of `/value`. The last line has `change: null` and the number of changes in `differ`. Without that line the response is incomplete. Secrets, environment variables and fields with names such as `password` are masked. Within one line, identical values get the same mask.
     *
     *     Needs the role `reader`.
     */
    get: operations['diffSnapshots'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/download': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Download a snapshot as a file for `etcdutl snapshot restore`
     * @description Like etcd’s own snapshots, the file ends with a SHA-256 that `etcdutl` verifies. The hash is sent only if the contents matched the backup. Otherwise the connection is closed, and the file is shorter than `Content-Length`. The API needs the store’s owner key. A snapshot in cold storage must be retrieved first: see `/thaw`.
     *
     *     Needs the role `operator`.
     */
    get: operations['downloadSnapshot'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/export': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Export Kubernetes objects as files for `kubectl apply -R -f`
     * @description Returns a tar archive with one YAML file per object, prepared as in `/manifest` and arranged by namespace and kind in an order that can be applied. Other keys are exported as raw values. `NOTES.txt` lists omissions and warnings. Secrets need `showSecrets=true`. After an error the connection is closed, and `tar` reports a truncated archive.
     *
     *     Needs the role `reader`.
     */
    get: operations['exportObjects'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/history': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List the versions of a key across all snapshots of the cluster
     * @description Covers older and newer snapshots in the same store. With continuous backup it also includes versions that were written and compacted between two snapshots. To read a version, use `/value` with its `snapshot` and `revision`.
     *
     *     Needs the role `reader`.
     */
    get: operations['readKeyHistory'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/keys': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Count the keys, rows and bytes of a snapshot by prefix
     * @description The API needs the store’s owner key. No values are decrypted.
     *
     *     Needs the role `operator`.
     */
    get: operations['countSnapshotKeys'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/levels': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List the keys directly under a prefix, like a directory
     * @description No values are read. The API needs the store’s owner key.
     *
     *     Needs the role `reader`.
     */
    get: operations['listSnapshotLevels'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/manifest': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get one Kubernetes object as a manifest for `kubectl apply`
     * @description Server-set fields are removed. So are `ownerReferences`, because Kubernetes deletes an object whose owner no longer exists. Comments at the top list what was removed. A Secret needs `showSecrets=true`.
     *
     *     Needs the role `reader`.
     */
    get: operations['readManifest'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/manifests': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get selected Kubernetes objects as one manifest for `kubectl apply`
     * @description The objects can be from any namespace. Each is prepared as in `/manifest`, and they are ordered so that they can be applied. Comments list what was omitted, such as Secrets without `showSecrets=true`. For more than 32 MiB, use `/export`.
     *
     *     Needs the role `reader`.
     */
    get: operations['readManifests'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/namespaces': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Count the Kubernetes objects by namespace and kind
     * @description No values are read. The list is empty without Kubernetes. The API needs the store’s owner key.
     *
     *     Needs the role `reader`.
     */
    get: operations['listSnapshotNamespaces'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/pin': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Pin a snapshot, so that retention keeps it
     * @description Needs the role `operator`.
     */
    post: operations['pinSnapshot'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/recovery': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the commands that restore a whole cluster from a snapshot
     * @description The commands are listed in sequence, and filled in for the distribution, the hosts and the store. The owner key is used only on your workstation. For a StatefulSet that the controller declared, the first procedure creates a RestoreRun with kubectl instead. The API itself restores nothing.
     *
     *     Any API key is sufficient.
     */
    get: operations['readRecovery'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/restore-plan': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Plan a restore, and check that its restore point can be downloaded
     * @description The API needs the store’s owner key. An API key that is limited to some clusters can also use a cluster that is no longer registered, if the cluster had the key’s labels.
     *
     *     Needs the role `operator`.
     */
    get: operations['readRestorePlan'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/thaw': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Estimate the retrieval of a snapshot from cold storage
     * @description Covers all chunks of the snapshot, including attachments. Each chunk in cold storage costs one small request to the store.
     *
     *     Needs the role `operator`.
     */
    get: operations['planThaw'];
    put?: never;
    /**
     * Retrieve a snapshot from cold storage
     * @description Queues a job that requests all archived chunks and polls until they are readable. It then emits `thaw.completed`. A retrieval that is already running is not started again. No owner key is needed. The storage provider charges for retrieval.
     *
     *     Needs the role `operator`.
     */
    post: operations['thawSnapshot'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/tickets': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Issue a ticket for downloading one restore point without an API key
     * @description The ticket is valid for 15 minutes, and is recorded in the audit event `ticket.issued`. An API key that is limited to some clusters can also use a cluster that is no longer registered, if the cluster had the key’s labels.
     *
     *     Needs the role `operator`.
     */
    post: operations['createTicket'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/unpin': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Unpin a snapshot
     * @description Needs the role `admin`.
     */
    post: operations['unpinSnapshot'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/value': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Read one value from a snapshot
     * @description A Kubernetes object is decoded, and decrypted with the EncryptionConfiguration that is attached to the snapshot. Each read emits the audit event `values.read`.
     *
     *     Needs the role `reader`.
     */
    get: operations['readKeyValue'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/snapshots/{snapshot}/versions': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List the versions of a key within one snapshot
     * @description For `latest`, the list includes the change log. No values are read. Use `/value` with `revision` to read a version.
     *
     *     Needs the role `reader`.
     */
    get: operations['listKeyVersions'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/stores': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * The stores, their health and sizes
     * @description Any API key is sufficient.
     */
    get: operations['listStores'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/stores/{store}': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * One store
     * @description Any API key is sufficient.
     */
    get: operations['readStore'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/stores/{store}/cluster-keys': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Get the key and the command for a cluster that backs itself up
     * @description The cluster must be new, or its last backup must have used the key from before a rotation.
     *
     *     Needs the role `admin`. Not for keys that are limited to some clusters.
     */
    post: operations['createClusterKey'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/stores/{store}/growth': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the daily sizes of a store
     * @description Any API key is sufficient. Not for keys that are limited to some clusters.
     */
    get: operations['readGrowth'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/stores/{store}/maintenance': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the last prune and check of a store
     * @description Any API key is sufficient. Not for keys that are limited to some clusters.
     */
    get: operations['readMaintenance'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/stores/{store}/maintenance/{task}': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Prune or check a store now
     * @description The `store-keeper` service does the work. A task that is already queued or running is not queued again.
     *
     *     Needs the role `admin`. Not for keys that are limited to some clusters.
     */
    post: operations['runMaintenance'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/ticket/download': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Download the restore point that a ticket names
     * @description The file is the same as that of `/v1/snapshots/{snapshot}/download`.
     */
    get: operations['downloadWithTicket'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/version': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Get the service version and the caller’s identity
     * @description Any API key is sufficient.
     */
    get: operations['readVersion'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/webhooks': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * The webhooks and notification channels of the configuration, without their secrets
     * @description Needs the role `admin`. Not for keys that are limited to some clusters.
     */
    get: operations['listWebhooks'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/webhooks/{webhook}/test': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Send a test notification
     * @description Makes one attempt and waits for its result. If the receiver fails, `delivered` is false and `error` says why.
     *
     *     Needs the role `admin`. Not for keys that are limited to some clusters.
     */
    post: operations['testWebhook'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/webhooks/dead-letters': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * List events that could not be delivered, newest first
     * @description Needs the role `admin`. Not for keys that are limited to some clusters.
     */
    get: operations['listDeadLetters'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/webhooks/dead-letters/{letter}/retry': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    get?: never;
    put?: never;
    /**
     * Deliver a dead letter again
     * @description Needs the role `admin`. Not for keys that are limited to some clusters.
     */
    post: operations['retryDeadLetter'];
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
  '/v1/workers': {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    /**
     * Count the live workers of each kind
     * @description Any API key is sufficient.
     */
    get: operations['countWorkers'];
    put?: never;
    post?: never;
    delete?: never;
    options?: never;
    head?: never;
    patch?: never;
    trace?: never;
  };
}
export type webhooks = Record<string, never>;
export interface components {
  schemas: {
    AcceptedBackup: {
      job: components['schemas']['Job'];
      /** @description True if the request joined a backup that had not started yet: `job` is that backup. */
      joined: boolean;
    };
    AccessRecord: {
      /** @enum {string} */
      action: 'read' | 'restore' | 'recover' | 'delete';
      /** @description The Kubernetes objects that a revert has deleted. */
      deletedUids?: string[];
      detail: string;
      /** @description The id of the etcd cluster that `recover` creates. */
      recoveredEtcdCluster?: string;
      revision?: number;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot?: string;
      /** @description The id of the etcd cluster that `recover --undo` has discarded. */
      undoneEtcdCluster?: string;
    };
    AccessRecordId: {
      id: string;
    };
    Activity: {
      deletions: number;
      routineDeletions: number;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
      writes: number;
    };
    AuditPage: {
      items: components['schemas']['ClusterAudit'][];
      /** @description The cursor of the next page. */
      next?: string;
    };
    BackupRequest: {
      /** @description How long retention keeps the snapshot, within the limit of the cluster’s policy. Default: a week. */
      keepForSeconds?: number;
      /** @description Labels to store with the snapshot. */
      labels?: {
        [key: string]: string;
      };
    };
    Burst: {
      /** @description One for each object, at most 500. */
      changes: components['schemas']['BurstChange'][];
      /** @description The command that reverts the burst. */
      command: string;
      /** @description The last revision before the burst. */
      from: number;
      /** @description The first field manager. Kubernetes does not record who deleted an object. */
      manager?: string;
      /** @description All field managers that wrote in the burst. */
      managers: string[];
      namespaces: string[];
      objects: number;
      /** @description The application, namespace or cluster-wide kind, as `revert --scope` takes it. */
      scope: string;
      /** @description All scopes, beginning with `scope`. Cluster-wide kinds that were written together share a burst. */
      scopes: string[];
      summary: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
      to: number;
    };
    BurstChange: {
      /** @enum {string} */
      change: 'created' | 'changed' | 'replaced' | 'deleted';
      fields: string[];
      object: string;
    };
    Bursts: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /** @description The 50 newest bursts, oldest first. */
      items: components['schemas']['Burst'][];
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      total: number;
      /**
       * Format: date-time
       * @description The time of the newest stored write.
       * @example 2026-11-24T19:31:45.123Z
       */
      until: string;
    };
    CheckRun: {
      clusters: number;
      /** @description Clusters with corrupt or missing objects, and the number of affected snapshots. */
      damaged: {
        /**
         * @description The name of a cluster.
         * @example prod-1
         */
        cluster: string;
        problems: number;
        snapshots: number;
      }[];
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      finishedAt: string;
      /** @description Objects in cold storage, which were not read. */
      frozen: {
        bytes: number;
        objects: number;
      };
      read: {
        bytes: number;
        objects: number;
      };
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      startedAt: string;
    };
    ChunkKeys: {
      /** @description For each chunk, the keys of its sections. A malformed header has none. */
      sectionKeys: string[][];
    };
    ChunkKeysRequest: {
      chunks: {
        /** Format: base64 */
        encapsulatedKey: string;
        epoch: number;
      }[];
    };
    CloudEvent:
      | components['schemas']['EventBackupRequestedOutput']
      | components['schemas']['EventBackupStartedOutput']
      | components['schemas']['EventBackupProgressOutput']
      | components['schemas']['EventBackupCommittedOutput']
      | components['schemas']['EventBackupFailedOutput']
      | components['schemas']['EventBackupUnprovenOutput']
      | components['schemas']['EventBackupMismatchOutput']
      | components['schemas']['EventRequestRefusedOutput']
      | components['schemas']['EventClusterUnreachableOutput']
      | components['schemas']['EventClusterRegisteredOutput']
      | components['schemas']['EventClusterChangedOutput']
      | components['schemas']['EventClusterRemovedOutput']
      | components['schemas']['EventClusterDueOutput']
      | components['schemas']['EventClusterOverdueOutput']
      | components['schemas']['EventClusterRecoveredOutput']
      | components['schemas']['EventClusterGapOutput']
      | components['schemas']['EventClusterMassDeletionOutput']
      | components['schemas']['EventClusterBehindOutput']
      | components['schemas']['EventClusterCaughtUpOutput']
      | components['schemas']['EventScheduleMissedOutput']
      | components['schemas']['EventSnapshotFoundOutput']
      | components['schemas']['EventSnapshotsForgottenOutput']
      | components['schemas']['EventRetentionStoppedOutput']
      | components['schemas']['EventRetentionResumedOutput']
      | components['schemas']['EventDrillPassedOutput']
      | components['schemas']['EventDrillFailedOutput']
      | components['schemas']['EventCopyCompletedOutput']
      | components['schemas']['EventCopyFailedOutput']
      | components['schemas']['EventCopyLaggingOutput']
      | components['schemas']['EventCopyRecoveredOutput']
      | components['schemas']['EventThawCompletedOutput']
      | components['schemas']['EventThawFailedOutput']
      | components['schemas']['EventValuesReadOutput']
      | components['schemas']['EventTicketIssuedOutput']
      | components['schemas']['EventSnapshotDownloadedOutput']
      | components['schemas']['EventRestoreStartedOutput']
      | components['schemas']['EventIncidentConfirmedOutput']
      | components['schemas']['EventStoreUnreachableOutput']
      | components['schemas']['EventStoreReachableOutput']
      | components['schemas']['EventStoreFullOutput']
      | components['schemas']['EventStoreWritableOutput']
      | components['schemas']['EventStorePrunedOutput']
      | components['schemas']['EventStoreCheckedOutput']
      | components['schemas']['EventStoreDamagedOutput']
      | components['schemas']['EventStoreEndangeredOutput']
      | components['schemas']['EventProblemOpenedOutput']
      | components['schemas']['EventProblemResolvedOutput']
      | components['schemas']['EventWebhookDeadOutput']
      | components['schemas']['EventWebhookTestOutput'];
    Cluster: {
      /** @description The only addresses that services connect to, advertised member URLs included: host names with `*`, IP addresses and CIDR ranges, each with an optional `:PORT`. Default: any address. */
      allowedEndpoints?: string[];
      /** @description Files that are attached to each snapshot. Shown only to administrators. */
      attach?: string[];
      auth?: {
        passwordFile?: string;
        user: string;
      };
      /** @description The `credentialsTag` that the client sent. Shown only to administrators. */
      credentialsTag?: string;
      /** @description Empty for a cluster that backs itself up. */
      endpoints: string[];
      /** @description Enables continuous backup: a `follower` stores all changes at this interval. Default: off. */
      followSeconds?: number;
      /** @description The interval between full snapshots. Backups in between are incremental. Default: every backup is full. */
      fullEverySeconds?: number;
      /** @description Set for a cluster whose join job maintains its connection and its host files. To hand a definition over to a job, set only `id`. */
      join?: {
        /** @description The digest of what that host has sent. */
        digest?: string;
        etcdClusterId?: string;
        /** @description The public key of the job behind each endpoint. The services connect only to these jobs. */
        hosts?: {
          /** @description host:port, http://host:port or https://host:port */
          endpoint: string;
          key: string;
        }[];
        /** @description Identifies the one cluster that may update this definition with a join key. */
        id: string;
        /** @description The name of the join key that the cluster uses. */
        joinKey?: string;
        /** @description The epoch of the store's key for which the host files are encrypted. */
        keyEpoch?: number;
        /** @description The etcd member whose host supplies the host files. */
        member?: string;
        /**
         * Format: date-time
         * @description Stored definitions may have it. It has no effect.
         */
        renewAt?: string;
        /** @description The public key of `credentials.tunnelKey`. */
        servicesKey?: string;
      };
      /**
       * @example {
       *       "team": "payments"
       *     }
       */
      labels: {
        [key: string]: string;
      };
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      name: string;
      objectiveSeconds?: number;
      /** @description Connects only to the configured endpoints, not to the URLs that members advertise. */
      onlyEndpoints: boolean;
      /**
       * @description Where the cluster is defined. The API cannot change a cluster from the configuration file. A `discovered` cluster has backups in a store, but no definition.
       * @enum {string}
       */
      origin: 'configuration' | 'store' | 'discovered';
      /** @description A route by port-forwarding, which a stored definition may still have. It cannot be set, and the cluster is not backed up until its join job has replaced it. */
      portForward?: {
        pods: {
          endpoint: string;
          name: string;
          namespace: string;
        }[];
        server: string;
      };
      /**
       * @description Which members verify each snapshot by their hash: all voters, the member that was read, or none, which accepts unverified snapshots.
       * @enum {string}
       */
      proof: 'all' | 'source' | 'none';
      /** @description An unverified backup fails with either value. Only `proof: none` accepts it. */
      requireProof: boolean;
      /** @description The backup schedule. */
      schedule?: {
        /** @description minute, hour, day of the month, month, day of the week; or a macro such as `@daily` */
        cron: string;
        /** @description The maximum delay that is added to each scheduled backup to spread the load. Each cluster always gets the same delay. */
        jitterSeconds: number;
        /** @description Pauses the schedule. */
        paused: boolean;
        timeZone: string;
      };
      status: components['schemas']['ClusterStatus'];
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      /** @description The stored `attachments`. Shown only to administrators. */
      storedAttachments?: {
        name: string;
        size: number;
      }[];
      /** @description Which `credentials` are stored. Their values are never returned. */
      storedCredentials?: {
        /**
         * Format: date-time
         * @example 2026-11-24T19:31:45.123Z
         */
        certificateExpiresAt?: string;
        fields: ('ca' | 'cert' | 'key' | 'password' | 'tunnelKey' | 'apiServerCa' | 'apiServerToken')[];
      };
      /** @description Set this while etcd is intentionally stopped. It stops the schedule, continuous backup and connection tests, and the RPO does not apply. */
      suspended?: boolean;
      /** @description File paths are shown only to administrators. */
      tls?: {
        caFile?: string;
        certFile?: string;
        insecureSkipVerify: boolean;
        keyFile?: string;
        serverName?: string;
      };
      /** @description The version of the definition, which increases with each change. It is also the ETag. */
      version: number;
      /** @description Likely mistakes in the definition. Only in the answer to a change. */
      warnings?: string[];
    };
    ClusterAudit: {
      access: {
        /** @description `backup`, `download`, `read`, `restore`, `recover`, `delete`, `ticket`, `task`, `retention`, `policy`, `cluster` or `keys`. */
        action: string;
        /** @description The user or API key, as the program that wrote the entry named it. */
        actor: string;
        detail: string;
        /** @description The role of the store key that wrote the entry. */
        key: string;
        revision: number | null;
        snapshot: string | null;
        /** Format: date-time */
        time: string;
      }[];
      /** @description Access before this time is unknown. Null if the journal covers no part of the period. */
      accessRecordedSince: string | null;
      cluster: string;
      /**
       * Format: date-time
       * @description The RPO, the locks and the days are counted from this time. It is after `from` if the cluster was added later, and equals `to` if it was added after the period.
       */
      countedFrom: string;
      days: {
        backups: number;
        /** Format: date */
        day: string;
        metSeconds: number;
        missedSeconds: number;
        /** @enum {string} */
        rpo: 'met' | 'missed' | 'suspended' | 'unknown';
        /** @description The time in which the cluster was suspended, and then waited for its next backup for at most one RPO. */
        suspendedSeconds: number;
        /** @description The time to which no stored RPO applies, or without evidence of the snapshots. */
        unknownSeconds: number;
      }[];
      /** Format: date-time */
      from: string;
      incidents: {
        cause: string;
        code: string;
        /** @description Null if the problem is open, or if its end was not recorded. */
        endedAt: string | null;
        severity: string;
        /** Format: date-time */
        since: string;
        title: string;
      }[];
      /** @description Problems before this time are unknown. Null if no monitor recorded any part of the period. */
      incidentsRecordedSince: string | null;
      locks: {
        failedExtensions: number;
        /** @description The time for which a lock extension had confirmed the locks of all restore points. */
        lockedSeconds: number;
        /** @description According to the last lock extension before the end of the period. */
        protectedUntil: string | null;
        unknownSeconds: number;
      };
      /** @description The longest time without a new backup. It may begin before the period. */
      longestGap: {
        /** Format: date-time */
        from: string;
        /** @description False if evidence is missing, so that the real gap may have been shorter. */
        isExact: boolean;
        seconds: number;
        /** Format: date-time */
        to: string;
      } | null;
      /** @description The entries before `accessRecordedSince` that did not fit. Request a shorter period for them. */
      omittedAccess?: number;
      rpo: {
        /** @description The share of the time in which the RPO was either met or missed, rounded down. Null if there is no such time. */
        metPercent: number | null;
        metSeconds: number;
        missedSeconds: number;
        /** @description The RPOs that applied during the period. */
        objectivesSeconds: number[];
        /** @description The time in which the cluster was suspended, and then waited for its next backup for at most one RPO. */
        suspendedSeconds: number;
        /** @description The time to which no stored RPO applies, or without evidence of the snapshots. */
        unknownSeconds: number;
      };
      testRestores: {
        /** @description The error code of a failure. */
        code: string | null;
        /** @description `drill`, `rehearsal`, or `file` if no etcd was started. */
        method: string;
        recoverySeconds: number | null;
        /** @enum {string} */
        result: 'passed' | 'failed' | 'after-data-loss';
        snapshot: string;
        /** Format: date-time */
        time: string;
      }[];
      /** Format: date-time */
      to: string;
      /** @description The journal entries and snapshot records that are corrupt, forged, or need a newer key. */
      unreadable: number;
      /** @description The stores with a copy that were unavailable. Access to them may be missing. */
      unreadStores?: string[];
    };
    ClusterChange: {
      /** @description The only addresses that services connect to, advertised member URLs included: host names with `*`, IP addresses and CIDR ranges, each with an optional `:PORT`. Default: any address. */
      allowedEndpoints?: string[];
      /** @description Files in `secrets.folder` to attach, encrypted, to each snapshot under their file names. */
      attach?: string[];
      /** @description Files to keep with each snapshot, in Base64, 1 MiB in total. Only the store's owner can decrypt them. If this field is omitted, the stored files are kept. An empty list removes them. */
      attachments?: {
        /** Format: base64 */
        content: string;
        name: string;
      }[];
      auth?: {
        passwordFile?: string;
        user: string;
      };
      credentials?: components['schemas']['ClusterCredentials'];
      /** @description Any text that identifies this version of the credentials and attachments. The API returns it to admins, so that a client can tell whether it must send the credentials again. */
      credentialsTag?: string;
      /**
       * @description Client URLs of its members. Omit them for a cluster that backs itself up.
       * @default []
       */
      endpoints?: string[];
      /** @description Enables continuous backup: a `follower` stores all changes at this interval. Default: off. */
      followSeconds?: number;
      /** @description The interval between full snapshots. Backups in between are incremental. Default: every backup is full. */
      fullEverySeconds?: number;
      /** @description Set for a cluster whose join job maintains its connection and its host files. To hand a definition over to a job, set only `id`. */
      join?: {
        /** @description The digest of what that host has sent. */
        digest?: string;
        etcdClusterId?: string;
        /** @description The public key of the job behind each endpoint. The services connect only to these jobs. */
        hosts?: {
          /**
           * Format: etcd-endpoint
           * @description host:port, http://host:port or https://host:port
           */
          endpoint: string;
          key: string;
        }[];
        /** @description Identifies the one cluster that may update this definition with a join key. */
        id: string;
        /** @description The name of the join key that the cluster uses. */
        joinKey?: string;
        /** @description The epoch of the store's key for which the host files are encrypted. */
        keyEpoch?: number;
        /** @description The etcd member whose host supplies the host files. */
        member?: string;
        /**
         * Format: date-time
         * @description Stored definitions may have it. It has no effect.
         */
        renewAt?: string;
        /** @description The public key of `credentials.tunnelKey`. */
        servicesKey?: string;
      };
      /**
       * @description Labels that are stored with each snapshot. An API key can be limited to clusters with certain labels.
       * @default {}
       */
      labels?: {
        [key: string]: string;
      };
      /**
       * @description If present, it must be the name in the path.
       * @example prod-1
       */
      name?: string;
      objectiveSeconds?: number;
      /**
       * @description Connects only to the configured endpoints, not to the URLs that members advertise.
       * @default false
       */
      onlyEndpoints?: boolean;
      /** @description Ignored. */
      readonly origin?: unknown;
      /** @description A route by port-forwarding, which a stored definition may still have. It cannot be set, and the cluster is not backed up until its join job has replaced it. */
      portForward?: {
        pods: {
          endpoint: string;
          name: string;
          namespace: string;
        }[];
        server: string;
      };
      /**
       * @description Which members verify each snapshot by their hash: all voters, the member that was read, or none, which accepts unverified snapshots.
       * @default all
       * @enum {string}
       */
      proof?: 'all' | 'source' | 'none';
      /**
       * @description An unverified backup fails with either value. Only `proof: none` accepts it.
       * @default false
       */
      requireProof?: boolean;
      /** @description The backup schedule. */
      schedule?: {
        /**
         * Format: cron
         * @description minute, hour, day of the month, month, day of the week; or a macro such as `@daily`
         * @example 17 * * * *
         */
        cron: string;
        /**
         * @description The maximum delay that is added to each scheduled backup to spread the load. Each cluster always gets the same delay.
         * @default 0
         */
        jitterSeconds?: number;
        /**
         * @description Pauses the schedule.
         * @default false
         */
        paused?: boolean;
        /**
         * Format: time-zone
         * @description IANA time zone
         * @default UTC
         * @example Europe/Berlin
         */
        timeZone?: string;
      };
      /** @description Ignored. */
      readonly status?: unknown;
      store: string;
      /** @description Ignored. */
      readonly storedAttachments?: unknown;
      /** @description Ignored. */
      readonly storedCredentials?: unknown;
      /** @description Set this while etcd is intentionally stopped. It stops the schedule, continuous backup and connection tests, and the RPO does not apply. */
      suspended?: boolean;
      tls?: {
        caFile?: string;
        certFile?: string;
        /** @default false */
        insecureSkipVerify?: boolean;
        keyFile?: string;
        serverName?: string;
      };
      /** @description Ignored. */
      readonly version?: unknown;
      /** @description Ignored. */
      readonly warnings?: unknown;
    };
    /** @description Stored encrypted and never returned. An omitted field keeps its stored value, and `null` removes it. After a change of the endpoints, the user or the TLS settings, `key` and `password` must be sent again. */
    ClusterCredentials: {
      /** @description The CA certificates that verify the members, in PEM form. */
      ca?: string | null;
      /** @description The client certificate, in PEM form. */
      cert?: string | null;
      /** @description The private key of the client certificate, in PEM form, without a passphrase. */
      key?: string | null;
      /** @description The password of `auth.user`. */
      password?: string | null;
      /** @description The private key with which the services read through the join jobs. The API creates it when a cluster joins. */
      tunnelKey?: string | null;
    };
    ClusterHealth: {
      /** @description Why the cluster is unhealthy, the most serious reason first. */
      readonly problems: {
        advice: string;
        /** @enum {string} */
        code:
          | 'redis.unavailable'
          | 'redis.full'
          | 'store.unavailable'
          | 'store.full'
          | 'redis.emptied'
          | 'api.interrupted'
          | 'worker.stopped'
          | 'follower.stopped'
          | 'store.tampered'
          | 'policy.violated'
          | 'etcd.data-lost'
          | 'etcd.mass-deletion'
          | 'name.ambiguous'
          | 'cluster.left-out'
          | 'join.outdated'
          | 'etcd.unavailable'
          | 'backup.blocked'
          | 'backup.failed'
          | 'backup.unverified'
          | 'etcd.corrupt'
          | 'store.damaged'
          | 'backup.missing'
          | 'backup.predates-cluster'
          | 'backup.in-the-future'
          | 'backup.too-old'
          | 'backup.due'
          | 'backup.incomplete'
          | 'backup.revoked-key'
          | 'etcd.alarm'
          | 'change-log.unusable'
          | 'change-log.mismatch'
          | 'change-log.lagging'
          | 'drill.failed'
          | 'store.endangered'
          | 'etcd.v2-keys'
          | 'encryption-key.missing'
          | 'copy.lagging'
          | 'restore.failed'
          | 'restore.stuck'
          | 'restore.refused'
          | 'etcd.member-down'
          | 'host.not-installed'
          | 'host.departed'
          | 'etcd.near-quota'
          | 'certificate.expiring'
          | 'lock.expiring'
          | 'key.expiring'
          | 'host-files.missing'
          | 'join.stopped'
          | 'schedule.too-slow'
          | 'retention.stopped'
          | 'change-log.gap'
          | 'drill.overdue'
          | 'copy.failed'
          | 'maintenance.failed'
          | 'request.refused'
          | 'thaw.failed'
          | 'channel.failing'
          | 'configuration.invalid'
          | 'retention.held'
          | 'schedule.paused';
        /** @description The id that a confirmation of this problem names. */
        incident?: string;
        message: string;
      }[];
      /**
       * @description `starting`: the cluster was just added or resumed. `suspended`: its definition says so, and there is no critical problem. `unknown`: evidence is missing, and `summary` says why. `retired`: only in the list of retired clusters.
       * @enum {string}
       */
      status: 'healthy' | 'unhealthy' | 'starting' | 'unknown' | 'retired' | 'suspended';
      summary: string;
      readonly warnings: {
        advice: string;
        /** @enum {string} */
        code:
          | 'redis.unavailable'
          | 'redis.full'
          | 'store.unavailable'
          | 'store.full'
          | 'redis.emptied'
          | 'api.interrupted'
          | 'worker.stopped'
          | 'follower.stopped'
          | 'store.tampered'
          | 'policy.violated'
          | 'etcd.data-lost'
          | 'etcd.mass-deletion'
          | 'name.ambiguous'
          | 'cluster.left-out'
          | 'join.outdated'
          | 'etcd.unavailable'
          | 'backup.blocked'
          | 'backup.failed'
          | 'backup.unverified'
          | 'etcd.corrupt'
          | 'store.damaged'
          | 'backup.missing'
          | 'backup.predates-cluster'
          | 'backup.in-the-future'
          | 'backup.too-old'
          | 'backup.due'
          | 'backup.incomplete'
          | 'backup.revoked-key'
          | 'etcd.alarm'
          | 'change-log.unusable'
          | 'change-log.mismatch'
          | 'change-log.lagging'
          | 'drill.failed'
          | 'store.endangered'
          | 'etcd.v2-keys'
          | 'encryption-key.missing'
          | 'copy.lagging'
          | 'restore.failed'
          | 'restore.stuck'
          | 'restore.refused'
          | 'etcd.member-down'
          | 'host.not-installed'
          | 'host.departed'
          | 'etcd.near-quota'
          | 'certificate.expiring'
          | 'lock.expiring'
          | 'key.expiring'
          | 'host-files.missing'
          | 'join.stopped'
          | 'schedule.too-slow'
          | 'retention.stopped'
          | 'change-log.gap'
          | 'drill.overdue'
          | 'copy.failed'
          | 'maintenance.failed'
          | 'request.refused'
          | 'thaw.failed'
          | 'channel.failing'
          | 'configuration.invalid'
          | 'retention.held'
          | 'schedule.paused';
        /** @description The id that a confirmation of this problem names. */
        incident?: string;
        message: string;
      }[];
    };
    ClusterKey: {
      /** @description The `setup` command, with placeholders for the hosts and their credentials. */
      command: string;
      /** @description The content of a writer key file for this cluster alone. Keep it secret. */
      key: string;
      /** @description The name under which the command expects that file. */
      keyFile: string;
      /** @description For an S3 store, the IAM policy of the hosts' credentials, as JSON. */
      policy?: string;
    };
    ClusterKeyRequest: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
    };
    ClusterPage: {
      items: components['schemas']['Cluster'][];
      /** @description The cursor of the next page. */
      next?: string;
    };
    /** @description A JSON merge patch (RFC 7396) of a `ClusterChange`: `null` removes a field, and omitted fields stay. */
    ClusterPatch: {
      allowedEndpoints?: unknown;
      attach?: unknown;
      attachments?: unknown;
      auth?: unknown;
      credentials?: unknown;
      credentialsTag?: unknown;
      endpoints?: unknown;
      followSeconds?: unknown;
      fullEverySeconds?: unknown;
      join?: unknown;
      labels?: unknown;
      name?: unknown;
      objectiveSeconds?: unknown;
      onlyEndpoints?: unknown;
      portForward?: unknown;
      proof?: unknown;
      requireProof?: unknown;
      schedule?: unknown;
      store?: unknown;
      suspended?: unknown;
      tls?: unknown;
    };
    ClusterProbe: {
      alarms?: {
        memberId: string;
        /** @enum {string} */
        type: 'NOSPACE' | 'CORRUPT' | 'UNKNOWN';
      }[];
      clusterId?: string;
      /** @description The first problem that affects backups. Missing when there is none. */
      diagnosis?: components['schemas']['ProbeDiagnosis'];
      /** @description Why no member could be reached. */
      error?: components['schemas']['Failure'];
      /** @description Errors from cluster-wide queries, as opposed to queries of a single member. */
      errors: components['schemas']['Failure'][];
      leader?: string;
      members: components['schemas']['MemberProbe'][];
      quorum?: boolean;
      reachable: boolean;
      revision?: number;
    };
    ClusterStatus: {
      /** @description True if the RPO is still met, but the next verified snapshot is late. */
      atRisk?: boolean;
      /**
       * Format: date-time
       * @description When the backups of a retired cluster expire, unless they are pinned or held. Absent if they stay.
       * @example 2026-11-24T19:31:45.123Z
       */
      backupsExpireAt?: string;
      /** @description The last drill (test restore) in the cluster’s store. */
      drill?: components['schemas']['Drill'];
      /** @description The last failed backup. Missing once there is a newer snapshot. */
      failed?: components['schemas']['FailedBackup'];
      /** @description The progress of continuous backup, by the services or by the cluster’s own hosts. */
      followed?: components['schemas']['FollowedUntil'];
      health: components['schemas']['ClusterHealth'];
      /** @description How long after its retirement the backups of the cluster expire. Absent if they stay. */
      keepRetiredForSeconds?: number;
      /** @description The last mass deletion, for 24 hours after it happened. */
      massDeletion?: components['schemas']['MassDeletion'];
      /**
       * Format: date-time
       * @description The deadline for the next verified snapshot. After this time, the RPO is missed.
       * @example 2026-11-24T19:31:45.123Z
       */
      missedAt?: string;
      newest?: components['schemas']['LastSnapshot'];
      newestProven?: components['schemas']['LastSnapshot'];
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      nextRun?: string;
      /**
       * @description Whether the newest verified snapshot is within the recovery point objective (RPO), `objectiveSeconds`. It is `unknown` until the store has been scanned, and during the first RPO period of a new cluster without a snapshot.
       * @enum {string}
       */
      objective: 'none' | 'met' | 'missed' | 'unknown';
      /** @description The policy in the store, as `etcd-kloset policy show` prints it. */
      policy?: {
        setting: string;
        value: string;
      }[];
      /** @description Until when Object Lock protects every kept restore point. It is null if that is unknown, and absent if the store uses no locks. */
      protectedUntil?: string | null;
      /** @description The worst backup result in each of the last 24 hours, oldest first. `stored` is a snapshot whose proof was not read. */
      recentHours?: ('none' | 'stored' | 'proven' | 'unproven' | 'failed' | 'mismatch')[];
      /** @description The RPO that applies: `objectiveSeconds`, or two intervals of the schedule plus its jitter, or that of the stored policy, or else the default of 50 hours. */
      rpoSeconds?: number;
      running?: components['schemas']['Job'];
      /** @description The number of snapshots. Missing until the store has been scanned. */
      snapshots?: number;
      /** @description The newest revision that was verified against etcd's hashes. */
      verifiedUpTo?: number;
    };
    Confirmation: {
      /** @description The `incident` of each open problem to confirm. */
      incidents: string[];
      /** @description Only ends the alarms, even for an administrator. */
      keepRestorePoints?: boolean;
    };
    ConnectionTest: {
      /** @description The only addresses that services connect to, advertised member URLs included: host names with `*`, IP addresses and CIDR ranges, each with an optional `:PORT`. Default: any address. */
      allowedEndpoints?: string[];
      /** @description Files in `secrets.folder` to attach, encrypted, to each snapshot under their file names. */
      attach?: string[];
      /** @description Files to keep with each snapshot, in Base64, 1 MiB in total. Only the store's owner can decrypt them. If this field is omitted, the stored files are kept. An empty list removes them. */
      attachments?: {
        /** Format: base64 */
        content: string;
        name: string;
      }[];
      auth?: {
        passwordFile?: string;
        user: string;
      };
      credentials?: components['schemas']['ClusterCredentials'];
      /**
       * @description The name of a registered cluster. Credentials that this request omits are taken from that cluster, as they are when a definition is saved.
       * @example prod-1
       */
      credentialsFrom?: string;
      /** @description Any text that identifies this version of the credentials and attachments. The API returns it to admins, so that a client can tell whether it must send the credentials again. */
      credentialsTag?: string;
      endpoints: string[];
      /** @description Enables continuous backup: a `follower` stores all changes at this interval. Default: off. */
      followSeconds?: number;
      /** @description The interval between full snapshots. Backups in between are incremental. Default: every backup is full. */
      fullEverySeconds?: number;
      /** @description Set for a cluster whose join job maintains its connection and its host files. To hand a definition over to a job, set only `id`. */
      join?: {
        /** @description The digest of what that host has sent. */
        digest?: string;
        etcdClusterId?: string;
        /** @description The public key of the job behind each endpoint. The services connect only to these jobs. */
        hosts?: {
          /**
           * Format: etcd-endpoint
           * @description host:port, http://host:port or https://host:port
           */
          endpoint: string;
          key: string;
        }[];
        /** @description Identifies the one cluster that may update this definition with a join key. */
        id: string;
        /** @description The name of the join key that the cluster uses. */
        joinKey?: string;
        /** @description The epoch of the store's key for which the host files are encrypted. */
        keyEpoch?: number;
        /** @description The etcd member whose host supplies the host files. */
        member?: string;
        /**
         * Format: date-time
         * @description Stored definitions may have it. It has no effect.
         */
        renewAt?: string;
        /** @description The public key of `credentials.tunnelKey`. */
        servicesKey?: string;
      };
      /**
       * @description Labels that are stored with each snapshot. An API key can be limited to clusters with certain labels.
       * @default {}
       */
      labels?: {
        [key: string]: string;
      };
      name?: string;
      objectiveSeconds?: number;
      /**
       * @description Connects only to the configured endpoints, not to the URLs that members advertise.
       * @default false
       */
      onlyEndpoints?: boolean;
      /** @description A route by port-forwarding, which a stored definition may still have. It cannot be set, and the cluster is not backed up until its join job has replaced it. */
      portForward?: {
        pods: {
          endpoint: string;
          name: string;
          namespace: string;
        }[];
        server: string;
      };
      /**
       * @description Which members verify each snapshot by their hash: all voters, the member that was read, or none, which accepts unverified snapshots.
       * @default all
       * @enum {string}
       */
      proof?: 'all' | 'source' | 'none';
      /**
       * @description An unverified backup fails with either value. Only `proof: none` accepts it.
       * @default false
       */
      requireProof?: boolean;
      /** @description The backup schedule. */
      schedule?: {
        /**
         * Format: cron
         * @description minute, hour, day of the month, month, day of the week; or a macro such as `@daily`
         * @example 17 * * * *
         */
        cron: string;
        /**
         * @description The maximum delay that is added to each scheduled backup to spread the load. Each cluster always gets the same delay.
         * @default 0
         */
        jitterSeconds?: number;
        /**
         * @description Pauses the schedule.
         * @default false
         */
        paused?: boolean;
        /**
         * Format: time-zone
         * @description IANA time zone
         * @default UTC
         * @example Europe/Berlin
         */
        timeZone?: string;
      };
      store?: string;
      /** @description Set this while etcd is intentionally stopped. It stops the schedule, continuous backup and connection tests, and the RPO does not apply. */
      suspended?: boolean;
      tls?: {
        caFile?: string;
        certFile?: string;
        /** @default false */
        insecureSkipVerify?: boolean;
        keyFile?: string;
        serverName?: string;
      };
    };
    Copy: {
      /**
       * Format: date-time
       * @description When the copy entered this state, if known.
       * @example 2026-11-24T19:31:45.123Z
       */
      at?: string;
      /** @description The error of the copy, or of its last attempt. */
      error?: components['schemas']['Failure'];
      /**
       * @description `copied`: the target has the complete snapshot. `waiting`: queued, or waiting for a retry. `running`: being copied. `failed`: the error is permanent or lasted a day, and the copy is retried after an hour. `skipped`: the target’s retention policy would not keep it.
       * @enum {string}
       */
      state: 'copied' | 'waiting' | 'running' | 'failed' | 'skipped';
      /**
       * @description The target store.
       * @example main
       */
      store: string;
    };
    CoveredPeriod: {
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      begins: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      ends: string;
      from: number;
      timeline: number;
      to: number;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      verifiedUntil?: string;
    };
    DeadLetter: {
      attempts: number;
      error: components['schemas']['Failure'];
      event: {
        id: string;
        subject: string;
        /**
         * Format: date-time
         * @example 2026-11-24T19:31:45.123Z
         */
        time: string;
        /** @enum {string} */
        type:
          | 'backup.requested'
          | 'backup.started'
          | 'backup.progress'
          | 'backup.committed'
          | 'backup.failed'
          | 'backup.unproven'
          | 'backup.mismatch'
          | 'request.refused'
          | 'cluster.unreachable'
          | 'cluster.registered'
          | 'cluster.changed'
          | 'cluster.removed'
          | 'cluster.due'
          | 'cluster.overdue'
          | 'cluster.recovered'
          | 'cluster.gap'
          | 'cluster.mass-deletion'
          | 'cluster.behind'
          | 'cluster.caught-up'
          | 'schedule.missed'
          | 'snapshot.found'
          | 'snapshots.forgotten'
          | 'retention.stopped'
          | 'retention.resumed'
          | 'drill.passed'
          | 'drill.failed'
          | 'copy.completed'
          | 'copy.failed'
          | 'copy.lagging'
          | 'copy.recovered'
          | 'thaw.completed'
          | 'thaw.failed'
          | 'values.read'
          | 'ticket.issued'
          | 'snapshot.downloaded'
          | 'restore.started'
          | 'incident.confirmed'
          | 'store.unreachable'
          | 'store.reachable'
          | 'store.full'
          | 'store.writable'
          | 'store.pruned'
          | 'store.checked'
          | 'store.damaged'
          | 'store.endangered'
          | 'problem.opened'
          | 'problem.resolved'
          | 'webhook.dead'
          | 'webhook.test';
      };
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      failedAt: string;
      id: string;
      /** @description The name of the webhook in the configuration. */
      webhook: string;
    };
    DeadLetterPage: {
      items: components['schemas']['DeadLetter'][];
      /** @description The cursor of the next page. */
      next?: string;
    };
    DeletedObject: {
      /** @description Why the restored object may not be as it was. */
      caveat?: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      deletedAt: string;
      deletedRevision: number;
      group?: string;
      /** @description An index into `incidents`. Absent for a key that `revert` does not restore. */
      incident?: number;
      key?: string;
      /** @description Replaces `key` if that is not UTF-8. */
      keyBase64?: string;
      name?: string;
      namespace?: string;
      /** @description Whether the key exists again, possibly with other content. */
      recreated: boolean;
      resource?: string;
      /** @description A revision at which the object has the version that `revert` restores. */
      revision?: number;
      /**
       * @description The key can be read from this snapshot at `revision`, or else at the revision before `deletedRevision`.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /** @description False if the exact time is unknown. The key was then deleted at or before `deletedAt`. */
      timeIsExact: boolean;
    };
    DeletedObjects: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /** @description The actions that deleted the Kubernetes objects, the newest first. */
      incidents: components['schemas']['DeletionIncident'][];
      /** @description The newest deletions first, at most 10,000. */
      items: components['schemas']['DeletedObject'][];
      /**
       * Format: date-time
       * @description The time of the newest stored write. Later deletions are not in the store yet.
       * @example 2026-11-24T19:31:45.123Z
       */
      newestWriteAt?: string;
      /** @description How many of the deleted keys exist again, whether listed or not. */
      recreatedCount: number;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      /** @description Whether older deletions in the period may be missing. Narrow the period or the search. */
      truncated: boolean;
    };
    DeletionIncident: {
      /** @description That of its burst. Absent for a mass deletion. */
      summary?: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
    };
    Drill: {
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      at: string;
      error?: components['schemas']['Failure'];
      passed: boolean;
      /** @description The time until the restored etcd served requests. */
      recoverySeconds?: number;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
    };
    DrillReport: {
      /**
       * @description The snapshot lacks the earlier data of its cluster, because etcd lost that data or another etcd is backed up under the same name. Snapshots have this field until the cluster is restored, or confirmed as new.
       * @constant
       */
      afterDataLoss?: true;
      error?: components['schemas']['Failure'];
      etcdVersion?: string;
      /** @description Whether the output of a failed probe is stored. */
      hasOutput: boolean;
      id: string;
      keys?: number;
      /** @description That output. It is returned only to a reader with `showSecrets` and without `keyPrefixes`. */
      output?: string;
      passed: boolean;
      /** @description The time until the restored etcd served requests. */
      recoverySeconds?: number;
      revision?: number;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /** @description The completed stages, in order. */
      stages: {
        name: string;
        seconds: number;
      }[];
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
      warnings: string[];
    };
    Drills: {
      /** @description Why the last drill could not run at all. */
      error?: components['schemas']['Failure'];
      /** @description The newest 20 reports, newest first. */
      items: components['schemas']['DrillReport'][];
      /**
       * @description The state of the drill of the newest stored write.
       * @enum {string}
       */
      state: 'idle' | 'queued' | 'running';
    };
    EventBackupCommitted: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        result: {
          /**
           * @description The snapshot lacks the earlier data of its cluster, because etcd lost that data or another etcd is backed up under the same name. Snapshots have this field until the cluster is restored, or confirmed as new.
           * @constant
           */
          afterDataLoss?: true;
          bytes: {
            added: number;
            stream: number;
          };
          chunks: {
            new: number;
            total: number;
          };
          cluster: string;
          /** @description The members whose data differs from that of the majority, which has verified the snapshot. */
          corruptMembers?: string[];
          durationMs: number;
          /** @enum {string} */
          proof: 'proven' | 'mismatch' | 'unproven';
          proofReason?: string;
          revision: number;
          rows: {
            new: number;
            total: number;
          };
          snapshot: string;
          store: string;
          warnings: string[];
        };
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'backup.committed';
    };
    EventBackupCommittedOutput: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        result: {
          /**
           * @description The snapshot lacks the earlier data of its cluster, because etcd lost that data or another etcd is backed up under the same name. Snapshots have this field until the cluster is restored, or confirmed as new.
           * @constant
           */
          afterDataLoss?: true;
          bytes: {
            added: number;
            stream: number;
          };
          chunks: {
            new: number;
            total: number;
          };
          cluster: string;
          /** @description The members whose data differs from that of the majority, which has verified the snapshot. */
          corruptMembers?: string[];
          durationMs: number;
          /** @enum {string} */
          proof: 'proven' | 'mismatch' | 'unproven';
          proofReason?: string;
          revision: number;
          rows: {
            new: number;
            total: number;
          };
          snapshot: string;
          store: string;
          warnings: string[];
        };
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'backup.committed';
    };
    EventBackupFailed: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        /** @description Set if the snapshot is stored, but doubtful. */
        snapshot?: string;
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'backup.failed';
    };
    EventBackupFailedOutput: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        /** @description Set if the snapshot is stored, but doubtful. */
        snapshot?: string;
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'backup.failed';
    };
    EventBackupMismatch: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        reason: string;
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        snapshot: string;
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'backup.mismatch';
    };
    EventBackupMismatchOutput: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        reason: string;
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        snapshot: string;
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'backup.mismatch';
    };
    EventBackupProgress: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        progress: {
          chunks: {
            cut: number;
            stored: number;
          };
          expectedBytes?: number;
          rows?: {
            known: number;
            new: number;
          };
          /** @enum {string} */
          stage: 'connect' | 'stream' | 'store' | 'wait' | 'commit';
          storedBytes: number;
          streamBytes: number;
        };
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'backup.progress';
    };
    EventBackupProgressOutput: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        progress: {
          chunks: {
            cut: number;
            stored: number;
          };
          expectedBytes?: number;
          rows?: {
            known: number;
            new: number;
          };
          /** @enum {string} */
          stage: 'connect' | 'stream' | 'store' | 'wait' | 'commit';
          storedBytes: number;
          streamBytes: number;
        };
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'backup.progress';
    };
    EventBackupRequested: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        joined: boolean;
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        /** Format: uuid */
        request: string;
        requestedBy?: string;
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        store: string;
        /** @enum {string} */
        trigger: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'backup.requested';
    };
    EventBackupRequestedOutput: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        joined: boolean;
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        /** Format: uuid */
        request: string;
        requestedBy?: string;
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        store: string;
        /** @enum {string} */
        trigger: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'backup.requested';
    };
    EventBackupStarted: {
      data: {
        /** Format: uuid */
        attempt: string;
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'backup.started';
    };
    EventBackupStartedOutput: {
      data: {
        /** Format: uuid */
        attempt: string;
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'backup.started';
    };
    EventBackupUnproven: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        reason: string;
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        snapshot: string;
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'backup.unproven';
    };
    EventBackupUnprovenOutput: {
      data: {
        /** Format: uuid */
        backup: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The labels of all requests for the backup. */
        labels?: {
          [key: string]: string;
        };
        reason: string;
        /** @description The names of all requesters, including those of joined requests. */
        requesters?: string[];
        snapshot: string;
        store: string;
        /** @enum {string} */
        trigger?: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'backup.unproven';
    };
    EventClusterBehind: {
      data: {
        behindMs: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        store: string;
        until?: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.behind';
    };
    EventClusterBehindOutput: {
      data: {
        behindMs: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        store: string;
        until?: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.behind';
    };
    EventClusterCaughtUp: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        store: string;
        until: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.caught-up';
    };
    EventClusterCaughtUpOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        store: string;
        until: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.caught-up';
    };
    EventClusterChanged: {
      data: {
        /**
         * @description Set if the change stops or continues the backups.
         * @enum {string}
         */
        change?: 'suspended' | 'resumed' | 'schedule-paused' | 'schedule-resumed';
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        requestedBy?: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.changed';
    };
    EventClusterChangedOutput: {
      data: {
        /**
         * @description Set if the change stops or continues the backups.
         * @enum {string}
         */
        change?: 'suspended' | 'resumed' | 'schedule-paused' | 'schedule-resumed';
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        requestedBy?: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.changed';
    };
    EventClusterDue: {
      data: {
        ageMs?: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        missedAt: string;
        objectiveMs: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.due';
    };
    EventClusterDueOutput: {
      data: {
        ageMs?: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        missedAt: string;
        objectiveMs: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.due';
    };
    EventClusterGap: {
      data: {
        after: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        reason: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.gap';
    };
    EventClusterGapOutput: {
      data: {
        after: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        reason: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.gap';
    };
    EventClusterMassDeletion: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The command that restores the whole cluster to that revision. */
        command: string;
        /** @description The number of deleted keys, without routine kinds such as events, leases and pods. */
        deleted: number;
        /** @description Further deletions of keys that were created or restored during the period. */
        deletedAgain?: number;
        /** @description The namespaces that were deleted. */
        deletedNamespaces?: string[];
        /** @description The kinds that lost all their objects: `nodes`, or custom resources whose definition was deleted. */
        emptiedKinds?: string[];
        /** @description Retention keeps that revision at least until this time (RFC 3339). */
        heldUntil: string;
        /** @description More keys were lost than the cluster had left. */
        isMostKeys?: boolean;
        /** @description Apart from the deleted namespaces, too few keys were deleted to be reported. */
        isOnlyNamespaces?: boolean;
        /** @description The cluster was restored to a point before the deletion. */
        isRestored?: boolean;
        /** @description The number of deleted keys by resource kind. */
        kinds: {
          [key: string]: number;
        };
        /** @description The last revision of the period that is known to have deleted a key. */
        lastRevision?: number;
        /** @description The namespaces that lost objects, the most affected one first. */
        namespaces?: string[];
        /** @description Prefixes that cover the deleted keys outside Kubernetes. An event names only their first folder. An empty one stands for all keys. */
        prefixes?: string[];
        /** @description The last revision before the deletion. */
        revisionBefore: number;
        /** @description The start of the first minute of the deletion (RFC 3339). */
        since: string;
        store: string;
        /** @description The end of the last minute of the deletion (RFC 3339). */
        until: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.mass-deletion';
    };
    EventClusterMassDeletionOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @description The command that restores the whole cluster to that revision. */
        command: string;
        /** @description The number of deleted keys, without routine kinds such as events, leases and pods. */
        deleted: number;
        /** @description Further deletions of keys that were created or restored during the period. */
        deletedAgain?: number;
        /** @description The namespaces that were deleted. */
        deletedNamespaces?: string[];
        /** @description The kinds that lost all their objects: `nodes`, or custom resources whose definition was deleted. */
        emptiedKinds?: string[];
        /** @description Retention keeps that revision at least until this time (RFC 3339). */
        heldUntil: string;
        /** @description More keys were lost than the cluster had left. */
        isMostKeys?: boolean;
        /** @description Apart from the deleted namespaces, too few keys were deleted to be reported. */
        isOnlyNamespaces?: boolean;
        /** @description The cluster was restored to a point before the deletion. */
        isRestored?: boolean;
        /** @description The number of deleted keys by resource kind. */
        kinds: {
          [key: string]: number;
        };
        /** @description The last revision of the period that is known to have deleted a key. */
        lastRevision?: number;
        /** @description The namespaces that lost objects, the most affected one first. */
        namespaces?: string[];
        /** @description Prefixes that cover the deleted keys outside Kubernetes. An event names only their first folder. An empty one stands for all keys. */
        prefixes?: string[];
        /** @description The last revision before the deletion. */
        revisionBefore: number;
        /** @description The start of the first minute of the deletion (RFC 3339). */
        since: string;
        store: string;
        /** @description The end of the last minute of the deletion (RFC 3339). */
        until: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.mass-deletion';
    };
    EventClusterOverdue: {
      data: {
        ageMs?: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        objectiveMs: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.overdue';
    };
    EventClusterOverdueOutput: {
      data: {
        ageMs?: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        objectiveMs: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.overdue';
    };
    EventClusterRecovered: {
      data: {
        ageMs?: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        objectiveMs: number;
        store: string;
        wasOverdue: boolean;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.recovered';
    };
    EventClusterRecoveredOutput: {
      data: {
        ageMs?: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        objectiveMs: number;
        store: string;
        wasOverdue: boolean;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.recovered';
    };
    EventClusterRegistered: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        requestedBy?: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.registered';
    };
    EventClusterRegisteredOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        requestedBy?: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.registered';
    };
    EventClusterRemoved: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        requestedBy?: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.removed';
    };
    EventClusterRemovedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        requestedBy?: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.removed';
    };
    EventClusterUnreachable: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'cluster.unreachable';
    };
    EventClusterUnreachableOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'cluster.unreachable';
    };
    EventCopyCompleted: {
      data: {
        bytes: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        from: string;
        objects: number;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'copy.completed';
    };
    EventCopyCompletedOutput: {
      data: {
        bytes: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        from: string;
        objects: number;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'copy.completed';
    };
    EventCopyFailed: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        from: string;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'copy.failed';
    };
    EventCopyFailedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        from: string;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'copy.failed';
    };
    EventCopyLagging: {
      data: {
        ageMs: number;
        from: string;
        lagAfterMs: number;
        snapshots: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'copy.lagging';
    };
    EventCopyLaggingOutput: {
      data: {
        ageMs: number;
        from: string;
        lagAfterMs: number;
        snapshots: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'copy.lagging';
    };
    EventCopyRecovered: {
      data: {
        from: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'copy.recovered';
    };
    EventCopyRecoveredOutput: {
      data: {
        from: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'copy.recovered';
    };
    EventDrillFailed: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        revision?: number;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'drill.failed';
    };
    EventDrillFailedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        revision?: number;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'drill.failed';
    };
    EventDrillPassed: {
      data: {
        /**
         * @description The snapshot lacks the earlier data of its cluster, because etcd lost that data or another etcd is backed up under the same name. Snapshots have this field until the cluster is restored, or confirmed as new.
         * @constant
         */
        afterDataLoss?: true;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        recoveryMs: number;
        revision?: number;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'drill.passed';
    };
    EventDrillPassedOutput: {
      data: {
        /**
         * @description The snapshot lacks the earlier data of its cluster, because etcd lost that data or another etcd is backed up under the same name. Snapshots have this field until the cluster is restored, or confirmed as new.
         * @constant
         */
        afterDataLoss?: true;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        recoveryMs: number;
        revision?: number;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'drill.passed';
    };
    EventIncidentConfirmed: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        code: string;
        incident: string;
        requestedBy: string;
        store: string;
        title: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'incident.confirmed';
    };
    EventIncidentConfirmedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        code: string;
        incident: string;
        requestedBy: string;
        store: string;
        title: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'incident.confirmed';
    };
    EventProblemOpened: {
      data: {
        cause: string;
        /** @description The labels that all of `clusters` have in common. */
        clusterLabels?: {
          [key: string]: string;
        };
        clusters: string[];
        code: string;
        command?: string;
        commandNote?: string;
        consequences: string[];
        /** @description The id that a confirmation of this problem names. */
        incident?: string;
        instructions?: string;
        problem: string;
        remedy: string;
        /** @enum {string} */
        severity: 'critical' | 'error' | 'warning' | 'info';
        since: string;
        store?: string;
        title: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'problem.opened';
    };
    EventProblemOpenedOutput: {
      data: {
        cause: string;
        /** @description The labels that all of `clusters` have in common. */
        clusterLabels?: {
          [key: string]: string;
        };
        clusters: string[];
        code: string;
        command?: string;
        commandNote?: string;
        consequences: string[];
        /** @description The id that a confirmation of this problem names. */
        incident?: string;
        instructions?: string;
        problem: string;
        remedy: string;
        /** @enum {string} */
        severity: 'critical' | 'error' | 'warning' | 'info';
        since: string;
        store?: string;
        title: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'problem.opened';
    };
    EventProblemResolved: {
      data: {
        cause: string;
        /** @description The labels that all of `clusters` have in common. */
        clusterLabels?: {
          [key: string]: string;
        };
        clusters: string[];
        code: string;
        command?: string;
        commandNote?: string;
        consequences: string[];
        /** @description The id that a confirmation of this problem names. */
        incident?: string;
        instructions?: string;
        problem: string;
        remedy: string;
        /** @enum {string} */
        severity: 'critical' | 'error' | 'warning' | 'info';
        since: string;
        store?: string;
        title: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'problem.resolved';
    };
    EventProblemResolvedOutput: {
      data: {
        cause: string;
        /** @description The labels that all of `clusters` have in common. */
        clusterLabels?: {
          [key: string]: string;
        };
        clusters: string[];
        code: string;
        command?: string;
        commandNote?: string;
        consequences: string[];
        /** @description The id that a confirmation of this problem names. */
        incident?: string;
        instructions?: string;
        problem: string;
        remedy: string;
        /** @enum {string} */
        severity: 'critical' | 'error' | 'warning' | 'info';
        since: string;
        store?: string;
        title: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'problem.resolved';
    };
    EventRequestRefused: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        job?: string;
        /** Format: uuid */
        request: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'request.refused';
    };
    EventRequestRefusedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        job?: string;
        /** Format: uuid */
        request: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'request.refused';
    };
    EventRestoreStarted: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        detail: string;
        requestedBy: string;
        revision?: number;
        snapshot?: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'restore.started';
    };
    EventRestoreStartedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        detail: string;
        requestedBy: string;
        revision?: number;
        snapshot?: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'restore.started';
    };
    EventRetentionResumed: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'retention.resumed';
    };
    EventRetentionResumedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'retention.resumed';
    };
    EventRetentionStopped: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'retention.stopped';
    };
    EventRetentionStoppedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'retention.stopped';
    };
    EventScheduleMissed: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        due: string;
        reason: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'schedule.missed';
    };
    EventScheduleMissedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        due: string;
        reason: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'schedule.missed';
    };
    EventSnapshotDownloaded: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        requestedBy: string;
        revision?: number;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'snapshot.downloaded';
    };
    EventSnapshotDownloadedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        requestedBy: string;
        revision?: number;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'snapshot.downloaded';
    };
    EventSnapshotFound: {
      data: {
        /**
         * @description The snapshot lacks the earlier data of its cluster, because etcd lost that data or another etcd is backed up under the same name. Snapshots have this field until the cluster is restored, or confirmed as new.
         * @constant
         */
        afterDataLoss?: true;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @constant */
        endedKeys?: true;
        /** @enum {string} */
        proof: 'proven' | 'mismatch' | 'unproven';
        snapshot: string;
        store: string;
        time: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'snapshot.found';
    };
    EventSnapshotFoundOutput: {
      data: {
        /**
         * @description The snapshot lacks the earlier data of its cluster, because etcd lost that data or another etcd is backed up under the same name. Snapshots have this field until the cluster is restored, or confirmed as new.
         * @constant
         */
        afterDataLoss?: true;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        /** @constant */
        endedKeys?: true;
        /** @enum {string} */
        proof: 'proven' | 'mismatch' | 'unproven';
        snapshot: string;
        store: string;
        time: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'snapshot.found';
    };
    EventSnapshotsForgotten: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        count: number;
        snapshots: string[];
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'snapshots.forgotten';
    };
    EventSnapshotsForgottenOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        count: number;
        snapshots: string[];
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'snapshots.forgotten';
    };
    EventStoreChecked: {
      data: {
        bytes: number;
        clusters: number;
        objects: number;
        problems: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'store.checked';
    };
    EventStoreCheckedOutput: {
      data: {
        bytes: number;
        clusters: number;
        objects: number;
        problems: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'store.checked';
    };
    EventStoreDamaged: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        problems: number;
        snapshots: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'store.damaged';
    };
    EventStoreDamagedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        problems: number;
        snapshots: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'store.damaged';
    };
    EventStoreEndangered: {
      data: {
        rules: {
          afterDays: number;
          /** @enum {string} */
          does: 'delete' | 'freeze';
          message: string;
          rule: string;
        }[];
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'store.endangered';
    };
    EventStoreEndangeredOutput: {
      data: {
        rules: {
          afterDays: number;
          /** @enum {string} */
          does: 'delete' | 'freeze';
          message: string;
          rule: string;
        }[];
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'store.endangered';
    };
    EventStoreFull: {
      data: {
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'store.full';
    };
    EventStoreFullOutput: {
      data: {
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'store.full';
    };
    EventStorePruned: {
      data: {
        bytes: number;
        objects: number;
        snapshots: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'store.pruned';
    };
    EventStorePrunedOutput: {
      data: {
        bytes: number;
        objects: number;
        snapshots: number;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'store.pruned';
    };
    EventStoreReachable: {
      data: {
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'store.reachable';
    };
    EventStoreReachableOutput: {
      data: {
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'store.reachable';
    };
    EventStoreUnreachable: {
      data: {
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'store.unreachable';
    };
    EventStoreUnreachableOutput: {
      data: {
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'store.unreachable';
    };
    EventStoreWritable: {
      data: {
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'store.writable';
    };
    EventStoreWritableOutput: {
      data: {
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'store.writable';
    };
    EventThawCompleted: {
      data: {
        bytes: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        objects: number;
        requestedAt: string;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'thaw.completed';
    };
    EventThawCompletedOutput: {
      data: {
        bytes: number;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        objects: number;
        requestedAt: string;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'thaw.completed';
    };
    EventThawFailed: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        requestedAt: string;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'thaw.failed';
    };
    EventThawFailedOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        requestedAt: string;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'thaw.failed';
    };
    EventTicketIssued: {
      data: {
        approvedBy?: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        prefix?: string;
        purpose?: string;
        requestedBy: string;
        revision?: number;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'ticket.issued';
    };
    EventTicketIssuedOutput: {
      data: {
        approvedBy?: string;
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        prefix?: string;
        purpose?: string;
        requestedBy: string;
        revision?: number;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'ticket.issued';
    };
    EventValuesRead: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        keys: string[];
        masked: boolean;
        requestedBy: string;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'values.read';
    };
    EventValuesReadOutput: {
      data: {
        cluster: string;
        /** @description The labels of the cluster. */
        clusterLabels?: {
          [key: string]: string;
        };
        keys: string[];
        masked: boolean;
        requestedBy: string;
        snapshot: string;
        store: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'values.read';
    };
    EventWebhookDead: {
      data: {
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        event: string;
        webhook: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'webhook.dead';
    };
    EventWebhookDeadOutput: {
      data: {
        error: {
          advice?: string;
          code: string;
          message: string;
        };
        event: string;
        webhook: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'webhook.dead';
    };
    EventWebhookTest: {
      data: {
        requestedBy: string;
        webhook: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /** @constant */
      type: 'webhook.test';
    };
    EventWebhookTestOutput: {
      data: {
        requestedBy: string;
        webhook: string;
      };
      /** @constant */
      datacontenttype: 'application/json';
      /** @description Stays the same if the event is delivered again. */
      id: string;
      source: string;
      /** @constant */
      specversion: '1.0';
      /** @description The cluster that the event concerns, or else the store. */
      subject: string;
      /** @description A human-readable summary in one sentence. */
      summary?: string;
      time: string;
      traceparent?: string;
      /**
       * @description discriminator enum property added by openapi-typescript
       * @enum {string}
       */
      type: 'webhook.test';
    };
    FailedBackup: {
      advice?: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      at: string;
      /** @description Stable, such as `etcd.unreachable`. */
      code: string;
      /**
       * Format: uuid
       * @description The id of a backup.
       * @example 6f1f2f6e-4f2a-4f43-9c8e-3a3d2a9f4b10
       */
      job: string;
      message: string;
    };
    FailedDelivery: {
      advice?: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      at: string;
      /** @description Stable, such as `etcd.unreachable`. */
      code: string;
      message: string;
    };
    FailedTask: {
      advice?: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      at: string;
      /** @description Stable, such as `etcd.unreachable`. */
      code: string;
      message: string;
    };
    Failure: {
      advice?: string;
      /** @description Stable, such as `etcd.unreachable`. */
      code: string;
      message: string;
    };
    FollowedUntil: {
      behindSeconds: number;
      /** @description True if the lag exceeds both five intervals and five minutes. */
      late: boolean;
      revision: number;
      /**
       * Format: date-time
       * @description All changes up to this time are stored.
       * @example 2026-11-24T19:31:45.123Z
       */
      until: string;
    };
    Gap: {
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      begins: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      ends: string;
    };
    Health: {
      checks: {
        [key: string]: {
          code?: string;
          critical: boolean;
          /**
           * @description `unknown` until the check has run once, shortly after startup.
           * @enum {string}
           */
          status: 'ok' | 'failed' | 'unknown';
        };
      };
      /** @enum {string} */
      status: 'ok' | 'failed';
    };
    HeldRevisions: {
      /**
       * Format: date-time
       * @description Revision `from` was written after this time.
       * @example 2026-11-24T19:31:45.123Z
       */
      beginsAfter?: string;
      currentTimeline: boolean;
      /**
       * Format: date-time
       * @description A time at which the cluster was at revision `to`.
       * @example 2026-11-24T19:31:45.123Z
       */
      ends: string;
      from: number;
      /** @description The snapshots that cover the range together with the change log, oldest first. */
      snapshots: string[];
      /** @description Each rollback starts a new timeline, in which etcd reuses revisions for different data. */
      timeline: number;
      to: number;
      /** @description The newest revision in the range that was verified against etcd's hashes. */
      verifiedUpTo?: number;
    };
    IncludedObject: {
      group?: string;
      key: string;
      name?: string;
      namespace?: string;
      resource?: string;
    };
    Job: {
      /**
       * Format: uuid
       * @description While this backup is `queued`: the earlier backup of the same cluster that must finish first.
       * @example 6f1f2f6e-4f2a-4f43-9c8e-3a3d2a9f4b10
       */
      after?: string;
      /** @description The callers whose requests were merged into this backup. */
      alsoRequestedBy?: string[];
      /** @description `made` counts all attempts, including the running one and those whose worker died. Attempts whose worker died do not count towards the limit `most`. */
      attempts: {
        made: number;
        most: number;
      };
      cancelRequested: boolean;
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /**
       * Format: date-time
       * @description When a `delayed` job continues.
       * @example 2026-11-24T19:31:45.123Z
       */
      dueAt?: string;
      /** @description The error of the job, or of its last attempt. */
      error?: components['schemas']['Failure'];
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      finishedAt?: string;
      /**
       * Format: uuid
       * @description The id of a backup.
       * @example 6f1f2f6e-4f2a-4f43-9c8e-3a3d2a9f4b10
       */
      id: string;
      /**
       * @example {
       *       "team": "payments"
       *     }
       */
      labels: {
        [key: string]: string;
      };
      progress?: {
        chunks: {
          cut: number;
          stored: number;
        };
        expectedBytes?: number;
        rows?: {
          known: number;
          new: number;
        };
        /** @enum {string} */
        stage: 'connect' | 'stream' | 'store' | 'wait' | 'commit';
        storedBytes: number;
        streamBytes: number;
      };
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      requestedAt: string;
      requestedBy?: string;
      /** @description The stored snapshot. A `failed` job has one if its snapshot is stored, but doubtful. */
      result?: {
        /**
         * @description The snapshot lacks the earlier data of its cluster, because etcd lost that data or another etcd is backed up under the same name. Snapshots have this field until the cluster is restored, or confirmed as new.
         * @constant
         */
        afterDataLoss?: true;
        bytes: {
          added: number;
          stream: number;
        };
        chunks: {
          new: number;
          total: number;
        };
        cluster: string;
        /** @description The members whose data differs from that of the majority, which has verified the snapshot. */
        corruptMembers?: string[];
        durationMs: number;
        /** @enum {string} */
        proof: 'proven' | 'mismatch' | 'unproven';
        proofReason?: string;
        revision: number;
        rows: {
          new: number;
          total: number;
        };
        snapshot: string;
        store: string;
        warnings: string[];
      };
      /**
       * Format: uuid
       * @description The failed backup that this one repeats.
       * @example 6f1f2f6e-4f2a-4f43-9c8e-3a3d2a9f4b10
       */
      retryOf?: string;
      /**
       * Format: date-time
       * @description When the first attempt started.
       * @example 2026-11-24T19:31:45.123Z
       */
      startedAt?: string;
      /**
       * @description `delayed`: waiting for the schedule’s jitter or for a retry. `committed`: the snapshot and all its objects are in the store.
       * @enum {string}
       */
      state: 'delayed' | 'queued' | 'running' | 'committed' | 'failed' | 'cancelled';
      /**
       * @description The current step: `read` takes the snapshot, and `commit` follows once all chunks are stored.
       * @enum {string}
       */
      step: 'read' | 'commit';
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      /** @enum {string} */
      trigger: 'api' | 'queue' | 'schedule' | 'catch-up' | 'retry';
      /**
       * @description Why no snapshot worker is working on an unfinished job. It waits for its schedule’s jitter, an earlier backup of the cluster, a free snapshot worker, a slot for a large database, the upload of its chunks, its next attempt, an unavailable store, or a cluster that backs itself up.
       * @enum {string}
       */
      waitingFor?:
        'schedule' | 'earlier-backup' | 'worker' | 'large-slot' | 'uploads' | 'retry' | 'store' | 'cluster';
    };
    JobPage: {
      items: components['schemas']['Job'][];
      /** @description The cursor of the next page. */
      next?: string;
    };
    JoinCheck: {
      /** @description Changes with the host files and with their key. It is omitted if the host cannot send its files. */
      digest?: string;
      /** @description It is omitted while the member has no quorum. */
      etcd?: components['schemas']['JoinMembership'];
      /**
       * Format: base64
       * @description The SHA-256 of the store's public key, which the manifest pins.
       */
      hostFilesKey: string;
      /** @description The public key of the job's host. */
      hostKey: string;
      /** @description Chosen by the job at its start. */
      process: string;
      /** @description Proves which cluster sends the request. Its digest is `join.id` of the definition. */
      secret: string;
      /** @description The key that the job trusts now. */
      servicesKey?: string;
    };
    JoinCheckResult: {
      /** @description The key that `hostFilesKey` pins. It is omitted if the cluster's store has no such key. */
      encryptionKey?: {
        clusterId: string;
        epoch: number;
        /** Format: base64 */
        publicKey: string;
        store: string;
      };
      /** @description The other name under which this host has joined. The job continues under that name. */
      joinedAs?: string;
      /** @description Whether the definition lacks this host, its members, or the files that it supplies. */
      needsUpdate: boolean;
      /** @description Why the services cannot back up the cluster. */
      obstacle?: components['schemas']['Failure'];
      /** @description The only key that may read through the tunnel. */
      servicesKey?: string;
    };
    JoinMembership: {
      etcdClusterId: string;
      /** @description The member on the host that sends the request. */
      member: string;
      /** @description The voting members of etcd. */
      members: {
        /**
         * Format: etcd-endpoint
         * @description host:port, http://host:port or https://host:port
         */
        endpoint: string;
        name: string;
      }[];
    };
    JoinUpdate: {
      /** @description Changes with the host files and with their key. It is omitted if the host cannot send its files. */
      digest?: string;
      etcd: components['schemas']['JoinMembership'];
      /** @description Encrypted with `encryptionKey`. If they are omitted, the stored files are kept. */
      hostFiles?: {
        clusterId: string;
        files: {
          /** Format: base64 */
          base64: string;
          kubernetesVersion?: string;
          linkTo?: string;
          mode: number;
          name: string;
        }[];
        store: string;
      };
      /**
       * Format: base64
       * @description The SHA-256 of the store's public key, which the manifest pins.
       */
      hostFilesKey: string;
      /** @description The public key of the job's host. */
      hostKey: string;
      /** @description Chosen by the job at its start. */
      process: string;
      /** @description Proves which cluster sends the request. Its digest is `join.id` of the definition. */
      secret: string;
      /** @description The key that the job trusts now. */
      servicesKey?: string;
    };
    JoinUpdateResult: {
      isNew: boolean;
      servicesKey: string;
    };
    KeeperOrder: {
      /**
       * @description `waiting`: the maintenance worker has not applied the change yet. The request expires after an hour.
       * @enum {string}
       */
      state: 'done' | 'waiting';
    };
    Key: {
      createRevision: number;
      key?: string;
      /** @description Replaces `key` if the key is not valid UTF-8. */
      keyBase64?: string;
      /** @description The lease id in hex, as `etcdctl lease list` prints it. */
      lease: string | null;
      /** @description The revision at which the key was last written. */
      revision: number;
      /** @description The size of the value. */
      size: number;
      /** @description The number of writes to the key since it was created. */
      version: number;
    };
    /** @description A summary of all keys under a prefix. */
    KeyFolder: {
      keys: number;
      prefix?: string;
      prefixBase64?: string;
      /** @description The total size of the values. */
      size: number;
    };
    KeyHistory: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /** @description Newest first, up to 1,000. */
      items: components['schemas']['KeyMoment'][];
      /** @description Present if versions may be missing. Each entry names a snapshot or a change-log segment that could not be used. */
      omissions?: string[];
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
    };
    KeyLevel: components['schemas']['KeyFolder'] | components['schemas']['Key'];
    KeyLevelPage: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /** @description The revision of the last compaction. Earlier revisions cannot be listed. */
      compactRevision: number;
      /** @description Sorted by bytes. */
      items: components['schemas']['KeyLevel'][];
      /** @description The cursor of the next page. */
      next?: string;
      /** @description The revision that is listed. */
      revision: number;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
    };
    KeyMoment: {
      /**
       * Format: date-time
       * @description The time of the previous snapshot, after which the version was written. Missing if unknown.
       * @example 2026-11-24T19:31:45.123Z
       */
      after?: string;
      /**
       * @description The version existed earlier and reappeared through a restore.
       * @constant
       */
      back?: true;
      /** @constant */
      deleted?: true;
      /** @description The revision of the change. Missing if a deletion was compacted before the snapshot. */
      revision?: number;
      size?: number;
      /**
       * @description A snapshot from which this `revision` can be read.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /**
       * Format: date-time
       * @description The version was written at or before this time. It is exact to the second with continuous backup. Otherwise it is the time of the first snapshot that has the version.
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
    };
    KeyPrefix: {
      bytes: number;
      /** @description Keys that exist at the snapshot’s revision. */
      keys: number;
      prefix: string;
      /** @description The number of key versions, including deletions. */
      rows: number;
    };
    KeyPrefixPage: {
      bytes: number;
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /** @description Most bytes first. */
      items: components['schemas']['KeyPrefix'][];
      keys: number;
      next?: string;
      rows: number;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
    };
    KeyValue: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      createRevision: number;
      key?: string;
      /** @description Replaces `key` if the key is not valid UTF-8. */
      keyBase64?: string;
      /** @description The lease id in hex, as `etcdctl lease list` prints it. */
      lease: string | null;
      /** @description Whether secrets are masked. `showSecrets=true` reveals them to API keys with that permission. */
      masked: boolean;
      /** @description The Kubernetes object, as `kubectl get -o json` shows it. */
      object?: {
        [key: string]: unknown;
      };
      /** @description Why an expected Kubernetes object could not be decoded. */
      remark?: string;
      /** @description The revision at which the key was last written. */
      revision: number;
      /** @description The size of the value. */
      size: number;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      /** @description Fields of the object that this version cannot decode and has omitted. */
      unknownFields?: string[];
      /** @description The raw value, if it is not a Kubernetes object or with `as=value`. */
      value?: string;
      /** @description Replaces `value` if the value is not valid UTF-8. */
      valueBase64?: string;
      /** @description The number of writes to the key since it was created. */
      version: number;
      /** @description Replaces `object` with `as=yaml`. The format is that of `kubectl get -o yaml`. */
      yaml?: string;
    };
    /** @description One version of a key, or its deletion. */
    KeyVersion: {
      createRevision: number;
      /** @constant */
      deleted?: true;
      key?: string;
      /** @description Replaces `key` if the key is not valid UTF-8. */
      keyBase64?: string;
      /** @description The lease id in hex, as `etcdctl lease list` prints it. */
      lease: string | null;
      /** @description The revision at which the key was last written. */
      revision: number;
      /** @description The size of the value. */
      size: number;
      /** @description The number of writes to the key since it was created. */
      version: number;
    };
    KeyVersionPage: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /** @description Oldest first. */
      items: components['schemas']['KeyVersion'][];
      /** @description The cursor of the next page. */
      next?: string;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
    };
    LastSnapshot: {
      ageSeconds: number;
      /** @description The etcd alarms at the time of the snapshot, such as `NOSPACE` and `CORRUPT`. Missing if there were none. */
      alarms?: string[];
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      id: string;
      /** @enum {string} */
      proof: 'proven' | 'mismatch' | 'unproven';
      revision: number;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
    };
    LookCommands: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      commands: {
        /** @description Lists the cluster’s recent changes, to revert one. */
        changes?: string;
        diff?: string;
        /** @description Exports objects as manifests. */
        export?: string;
        /** @description Lists the key’s versions in all snapshots. */
        history?: string;
        /** @description Lists the keys under the prefix, like a directory. */
        levels?: string;
        /** @description Restores the object. */
        manifest?: string;
        value?: string;
        /** @description Lists the key’s versions in this snapshot. */
        versions?: string;
      };
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      store: components['schemas']['ToldStore'];
    };
    LostPeriod: {
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      from: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      until: string;
    };
    Maintenance: {
      check: {
        everySeconds: number;
        /** @description The error of the last run, if it failed. */
        failed?: components['schemas']['FailedTask'];
        last?: components['schemas']['CheckRun'];
        /**
         * @description The state of a requested run. Scheduled tasks do not change it.
         * @enum {string}
         */
        state: 'idle' | 'waiting' | 'running';
      };
      paused: boolean;
      prune: {
        everySeconds: number;
        /** @description The error of the last run, if it failed. */
        failed?: components['schemas']['FailedTask'];
        last?: components['schemas']['PruneRun'];
        /**
         * @description The state of a requested run. Scheduled tasks do not change it.
         * @enum {string}
         */
        state: 'idle' | 'waiting' | 'running';
      };
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
    };
    ManifestCommands: {
      apply: string[];
      /** @description Free the volumes that are still reserved for the deleted claims. */
      freeVolumes: string[];
    };
    ManifestRemark: {
      keys: string[];
      text: string;
    };
    MassDeletion: {
      /** @description The command that restores the whole cluster to that revision. */
      command: string;
      /** @description The number of deleted keys, without routine kinds such as events, leases and pods. */
      deleted: number;
      /** @description Further deletions of keys that were created or restored during the period. */
      deletedAgain?: number;
      /** @description The namespaces that were deleted. */
      deletedNamespaces?: string[];
      /** @description The kinds that lost all their objects: `nodes`, or custom resources whose definition was deleted. */
      emptiedKinds?: string[];
      /** @description Retention keeps that revision at least until this time (RFC 3339). */
      heldUntil: string;
      /** @description More keys were lost than the cluster had left. */
      isMostKeys?: boolean;
      /** @description Apart from the deleted namespaces, too few keys were deleted to be reported. */
      isOnlyNamespaces?: boolean;
      /** @description The cluster was restored to a point before the deletion. */
      isRestored?: boolean;
      /** @description The number of deleted keys by resource kind. */
      kinds: {
        [key: string]: number;
      };
      /** @description The last revision of the period that is known to have deleted a key. */
      lastRevision?: number;
      /** @description The namespaces that lost objects, the most affected one first. */
      namespaces?: string[];
      /** @description Prefixes that cover the deleted keys outside Kubernetes. An event names only their first folder. An empty one stands for all keys. */
      prefixes?: string[];
      /** @description The last revision before the deletion. */
      revisionBefore: number;
      /** @description The start of the first minute of the deletion (RFC 3339). */
      since: string;
      /** @description The end of the last minute of the deletion (RFC 3339). */
      until: string;
    };
    MemberProbe: {
      alarms: ('NOSPACE' | 'CORRUPT' | 'UNKNOWN')[];
      clientUrls: string[];
      error?: components['schemas']['Failure'];
      id: string;
      learner: boolean;
      name: string;
      peerUrls: string[];
      /** @description The member’s status. Missing if it did not answer. */
      status?: {
        dbSize: number;
        dbSizeInUse: number;
        endpoint: string;
        errors: string[];
        leader?: string;
        leads: boolean;
        raftAppliedIndex: number;
        raftIndex: number;
        raftTerm: number;
        revision: number;
        storageVersion?: string;
        version: string;
      };
    };
    MomentsPage: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      items: components['schemas']['HeldRevisions'][];
      /** @description The cursor of the next page. */
      next?: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      warnings: string[];
    };
    NamespacePage: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      items: components['schemas']['NamespaceSummary'][];
      /** @description The cursor of the next page. */
      next?: string;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
    };
    NamespaceSummary: {
      /** @description The key of the Namespace object. */
      key?: string;
      kinds: {
        keys: number;
        /** @description The kind, or the plural and group of a custom resource. */
        kind: string;
        /** @description Pass it to `/levels` to list the objects. */
        prefix: string;
        /** @description The total size of the values. */
        size: number;
      }[];
      /** @description Empty for the objects without a namespace. */
      namespace: string;
    };
    NewCluster: {
      /** @description The only addresses that services connect to, advertised member URLs included: host names with `*`, IP addresses and CIDR ranges, each with an optional `:PORT`. Default: any address. */
      allowedEndpoints?: string[];
      /** @description Files in `secrets.folder` to attach, encrypted, to each snapshot under their file names. */
      attach?: string[];
      /** @description Files to keep with each snapshot, in Base64, 1 MiB in total. Only the store's owner can decrypt them. If this field is omitted, the stored files are kept. An empty list removes them. */
      attachments?: {
        /** Format: base64 */
        content: string;
        name: string;
      }[];
      auth?: {
        passwordFile?: string;
        user: string;
      };
      credentials?: components['schemas']['ClusterCredentials'];
      /** @description Any text that identifies this version of the credentials and attachments. The API returns it to admins, so that a client can tell whether it must send the credentials again. */
      credentialsTag?: string;
      /**
       * @description Client URLs of its members. Omit them for a cluster that backs itself up.
       * @default []
       */
      endpoints?: string[];
      /** @description Enables continuous backup: a `follower` stores all changes at this interval. Default: off. */
      followSeconds?: number;
      /** @description The interval between full snapshots. Backups in between are incremental. Default: every backup is full. */
      fullEverySeconds?: number;
      /** @description Set for a cluster whose join job maintains its connection and its host files. To hand a definition over to a job, set only `id`. */
      join?: {
        /** @description The digest of what that host has sent. */
        digest?: string;
        etcdClusterId?: string;
        /** @description The public key of the job behind each endpoint. The services connect only to these jobs. */
        hosts?: {
          /**
           * Format: etcd-endpoint
           * @description host:port, http://host:port or https://host:port
           */
          endpoint: string;
          key: string;
        }[];
        /** @description Identifies the one cluster that may update this definition with a join key. */
        id: string;
        /** @description The name of the join key that the cluster uses. */
        joinKey?: string;
        /** @description The epoch of the store's key for which the host files are encrypted. */
        keyEpoch?: number;
        /** @description The etcd member whose host supplies the host files. */
        member?: string;
        /**
         * Format: date-time
         * @description Stored definitions may have it. It has no effect.
         */
        renewAt?: string;
        /** @description The public key of `credentials.tunnelKey`. */
        servicesKey?: string;
      };
      /**
       * @description Labels that are stored with each snapshot. An API key can be limited to clusters with certain labels.
       * @default {}
       */
      labels?: {
        [key: string]: string;
      };
      name: string;
      objectiveSeconds?: number;
      /**
       * @description Connects only to the configured endpoints, not to the URLs that members advertise.
       * @default false
       */
      onlyEndpoints?: boolean;
      /** @description A route by port-forwarding, which a stored definition may still have. It cannot be set, and the cluster is not backed up until its join job has replaced it. */
      portForward?: {
        pods: {
          endpoint: string;
          name: string;
          namespace: string;
        }[];
        server: string;
      };
      /**
       * @description Which members verify each snapshot by their hash: all voters, the member that was read, or none, which accepts unverified snapshots.
       * @default all
       * @enum {string}
       */
      proof?: 'all' | 'source' | 'none';
      /**
       * @description An unverified backup fails with either value. Only `proof: none` accepts it.
       * @default false
       */
      requireProof?: boolean;
      /** @description The backup schedule. */
      schedule?: {
        /**
         * Format: cron
         * @description minute, hour, day of the month, month, day of the week; or a macro such as `@daily`
         * @example 17 * * * *
         */
        cron: string;
        /**
         * @description The maximum delay that is added to each scheduled backup to spread the load. Each cluster always gets the same delay.
         * @default 0
         */
        jitterSeconds?: number;
        /**
         * @description Pauses the schedule.
         * @default false
         */
        paused?: boolean;
        /**
         * Format: time-zone
         * @description IANA time zone
         * @default UTC
         * @example Europe/Berlin
         */
        timeZone?: string;
      };
      store: string;
      /** @description Set this while etcd is intentionally stopped. It stops the schedule, continuous backup and connection tests, and the RPO does not apply. */
      suspended?: boolean;
      tls?: {
        caFile?: string;
        certFile?: string;
        /** @default false */
        insecureSkipVerify?: boolean;
        keyFile?: string;
        serverName?: string;
      };
    };
    NewSession: {
      /** @description An API key. */
      key: string;
    };
    ObjectQuery:
      | {
          after?: string;
          /** @enum {string} */
          operation: 'list' | 'folders';
          prefix: string;
        }
      | {
          after?: string;
          failIfDenied?: boolean;
          /** @constant */
          operation: 'removed';
          prefix: string;
        }
      | {
          after?: string;
          limit: number;
          /** @constant */
          operation: 'history';
          prefix: string;
        }
      | {
          name: string;
          /** @enum {string} */
          operation: 'stat' | 'versions' | 'lock';
        }
      | {
          name: string;
          /** @constant */
          operation: 'retrieval';
          version?: string;
        }
      | {
          /** @constant */
          operation: 'now';
        };
    ObjectQueryResult: {
      folders?: string[];
      /** @description Whether a `list` continues after its last object. */
      hasMore?: boolean;
      histories?: {
        deletions: string[];
        name: string;
        versions: {
          contentTag?: string;
          isCurrent: boolean;
          /**
           * Format: date-time
           * @example 2026-11-24T19:31:45.123Z
           */
          modified: string;
          size: number;
          storageClass?: string;
          version: string;
        }[];
      }[];
      lock?: {
        /** @enum {string} */
        mode: 'governance' | 'compliance' | 'legal-hold' | 'event-hold' | 'unknown';
        /**
         * Format: date-time
         * @example 2026-11-24T19:31:45.123Z
         */
        until?: string;
      };
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      now?: string;
      objects?: {
        /**
         * Format: date-time
         * @example 2026-11-24T19:31:45.123Z
         */
        modified: string;
        name: string;
        size: number;
        storageClass?: string;
      }[];
      /** @description The storage classes in this result that need no retrieval. */
      readableClasses?: string[];
      retrieval?: {
        /** @enum {string} */
        state: 'hot' | 'frozen' | 'thawing' | 'thawed';
        storageClass?: string;
        /**
         * Format: date-time
         * @example 2026-11-24T19:31:45.123Z
         */
        until?: string;
      };
      versions?: {
        contentTag?: string;
        isCurrent: boolean;
        /**
         * Format: date-time
         * @example 2026-11-24T19:31:45.123Z
         */
        modified: string;
        size: number;
        storageClass?: string;
        version: string;
      }[];
    };
    ObjectRead: {
      name: string;
      range?: {
        length: number;
        offset: number;
      };
      version?: string;
    };
    ObjectRetrieval: {
      /** @enum {string} */
      outcome: 'asked' | 'under-way' | 'readable';
    };
    ObjectRetrievalRequest: {
      days: number;
      name: string;
      /** @enum {string} */
      tier: 'expedited' | 'standard' | 'bulk';
      version?: string;
    };
    OmittedObject: {
      group?: string;
      key: string;
      name?: string;
      namespace?: string;
      /** @enum {string} */
      reason: 'secret' | 'owned' | 'not-an-object';
      resource?: string;
    };
    OpenProblem: {
      /**
       * @description The request that carries out the remedy. `back-up`: POST /v1/clusters/{cluster}/backups. `acknowledge`, `accept-retention` and `confirm-new-cluster`: POST /v1/clusters/{cluster}/confirmations, and for a new cluster then a backup. `drill`: POST /v1/clusters/{cluster}/drill. `check`: POST /v1/stores/{store}/maintenance/check. `resume-schedule`: POST /v1/clusters/{cluster}/schedule/resume.
       * @enum {string}
       */
      action?:
        | 'back-up'
        | 'confirm-new-cluster'
        | 'acknowledge'
        | 'accept-retention'
        | 'drill'
        | 'check'
        | 'resume-schedule'
        | 'renew-key';
      cause: string;
      /** @description The id of the problem that explains this one. Notifications report only that problem. */
      causedBy?: string;
      /** @description The affected clusters that the caller may see. */
      clusters: string[];
      /** @enum {string} */
      code:
        | 'redis.unavailable'
        | 'redis.full'
        | 'store.unavailable'
        | 'store.full'
        | 'redis.emptied'
        | 'api.interrupted'
        | 'worker.stopped'
        | 'follower.stopped'
        | 'store.tampered'
        | 'policy.violated'
        | 'etcd.data-lost'
        | 'etcd.mass-deletion'
        | 'name.ambiguous'
        | 'cluster.left-out'
        | 'join.outdated'
        | 'etcd.unavailable'
        | 'backup.blocked'
        | 'backup.failed'
        | 'backup.unverified'
        | 'etcd.corrupt'
        | 'store.damaged'
        | 'backup.missing'
        | 'backup.predates-cluster'
        | 'backup.in-the-future'
        | 'backup.too-old'
        | 'backup.due'
        | 'backup.incomplete'
        | 'backup.revoked-key'
        | 'etcd.alarm'
        | 'change-log.unusable'
        | 'change-log.mismatch'
        | 'change-log.lagging'
        | 'drill.failed'
        | 'store.endangered'
        | 'etcd.v2-keys'
        | 'encryption-key.missing'
        | 'copy.lagging'
        | 'restore.failed'
        | 'restore.stuck'
        | 'restore.refused'
        | 'etcd.member-down'
        | 'host.not-installed'
        | 'host.departed'
        | 'etcd.near-quota'
        | 'certificate.expiring'
        | 'lock.expiring'
        | 'key.expiring'
        | 'host-files.missing'
        | 'join.stopped'
        | 'schedule.too-slow'
        | 'retention.stopped'
        | 'change-log.gap'
        | 'drill.overdue'
        | 'copy.failed'
        | 'maintenance.failed'
        | 'request.refused'
        | 'thaw.failed'
        | 'channel.failing'
        | 'configuration.invalid'
        | 'retention.held'
        | 'schedule.paused';
      /** @description The command that restores the whole cluster to that state, or recovers it from an outage of etcd. */
      command?: string;
      /** @description Introduces `command`, and says who runs it. */
      commandNote?: string;
      /**
       * Format: date-time
       * @description When an outage ended. It stays open while its clusters catch up.
       * @example 2026-11-24T19:31:45.123Z
       */
      endedAt?: string;
      /** @description The same while the problem is open. With `since`, it identifies one occurrence. */
      id: string;
      /** @description The id that a confirmation of this problem names. */
      incident?: string;
      /** @description Lines of text with the commands that restore only the deleted keys, and that confirm the incident. */
      instructions?: string;
      /**
       * @description The caller is limited to some clusters, and cannot fix this problem of the installation. It has no steps, and follows the caller’s own problems.
       * @constant
       */
      isForPlatformTeam?: true;
      /**
       * @description The problem is an outage of a store or of the services.
       * @constant
       */
      isOutage?: true;
      remedy: string;
      /** @description The last state before a loss of data: a revision, or a snapshot with the time `now`, which is the last write that continues it. */
      restorePoint?: {
        revision?: number;
        /**
         * @description The id of a snapshot.
         * @example 20261124t193145123z-9f86d081
         */
        snapshot?: string;
        /** @constant */
        time?: 'now';
      };
      /**
       * @description A critical problem makes its clusters unhealthy.
       * @enum {string}
       */
      severity: 'critical' | 'error' | 'warning' | 'info';
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      since: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store?: string;
      title: string;
    };
    OpenProblemPage: {
      items: components['schemas']['OpenProblem'][];
      /** @description The cursor of the next page. */
      next?: string;
    };
    PinRequest: {
      /**
       * Format: date-time
       * @description When the pin expires. Default: never.
       * @example 2026-11-24T19:31:45.123Z
       */
      until?: string;
    };
    ProbeDiagnosis: {
      advice?: string;
      /** @description Stable, such as `etcd.unreachable`. */
      code: string;
      /** @description The field to correct, such as `credentials.ca`. */
      field?: string;
      message: string;
      /**
       * @description With `error` a backup would fail. With `warning` it would be stored, but not fully verified, or continuous backup or one of the endpoints would fail.
       * @enum {string}
       */
      severity: 'error' | 'warning';
    };
    /**
     * @example {
     *       "type": "urn:etcd-kloset:problem:cluster.unknown",
     *       "title": "Not found",
     *       "status": 404,
     *       "detail": "There is no cluster \"prod-7\".",
     *       "code": "cluster.unknown",
     *       "advice": "See GET /v1/clusters for the clusters that your API key can access, and add ?retired=true for the retired ones; names are case-sensitive.",
     *       "instance": "urn:uuid:0195f3b0-0d1c-7cc3-98c4-dc0c0c07398f"
     *     }
     */
    Problem: {
      /** @description What can be done about it. */
      advice?: string;
      /** @description A stable error code for programs. */
      code: string;
      /** @description A human-readable description of the error. */
      detail: string;
      /** @description The validation errors of the request. */
      errors?: {
        at: string;
        message: string;
      }[];
      /** @description The request id, which also appears in the API log. */
      instance: string;
      /** @description If a time is refused: the restore point on its other side, which can have later writes. */
      laterRestorePoint?: {
        revision?: number;
        snapshot: string;
      };
      /** @description If `latest` or a time is refused: the older or doubtful state that a request can name instead. */
      restorePoint?: {
        revision?: number;
        snapshot: string;
        /** @constant */
        time?: 'now';
      };
      status: number;
      title: string;
      /** @description `urn:etcd-kloset:problem:` and the code. */
      type: string;
    };
    ProblemReport: {
      items: components['schemas']['ReportedProblem'][];
    };
    PruneRun: {
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      finishedAt: string;
      /** @description The number of snapshots that the retention policy no longer keeps. */
      forgotten: number;
      freed: {
        bytes: number;
        objects: number;
      };
      /** @description Forgotten snapshots whose records were removed. */
      removed: number;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      startedAt: string;
      /** @description Clusters for which retention or pruning is stopped, with the reason. */
      stopped: {
        /**
         * @description The name of a cluster.
         * @example prod-1
         */
        cluster: string;
        error: components['schemas']['Failure'];
        /** @enum {string} */
        what: 'forget' | 'prune';
      }[];
      /** @description Objects that cannot be deleted yet, with the reason and the earliest time. */
      waiting: {
        bytes: number;
        /**
         * Format: date-time
         * @example 2026-11-24T19:31:45.123Z
         */
        from?: string;
        objects: number;
        why: string;
      }[];
    };
    QueuedDrill: {
      /** @enum {string} */
      state: 'queued' | 'running';
    };
    Recovery: {
      /** @description True if the distribution was requested or identified from the snapshot. False if it is a guess. */
      certain: boolean;
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /** @enum {string} */
      distribution: 'kubeadm' | 'k3s' | 'rke2' | 'openshift' | 'talos' | 'etcd';
      /** @description The cluster’s hosts at the time of the snapshot. */
      hosts: {
        /** @description The host’s peer address. */
        address?: string;
        name: string;
      }[];
      /** @description The newest stored write, if these commands leave it out. Request `latest` to include it. */
      newerChanges?: {
        revision: number;
        /**
         * Format: date-time
         * @example 2026-11-24T19:31:45.123Z
         */
        time: string;
      };
      /** @enum {string} */
      proof: 'proven' | 'mismatch' | 'unproven';
      /** @description Notes to read before starting. */
      remarks: string[];
      revision: number;
      /** @description The recovery sheet of the cluster: one page of text to keep outside the cluster. It contains no secret. */
      sheet: string;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      store: components['schemas']['ToldStore'];
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
      /** @description The warnings of the restore plan that need no owner key. `restore-plan` and the commands themselves show all of them. */
      warnings: string[];
      /** @description Alternative recovery procedures. The usual one comes first. */
      ways: components['schemas']['RecoveryWay'][];
      /**
       * Format: date-time
       * @description The revision had been written by this time. It is absent if that is unknown.
       * @example 2026-11-24T19:31:45.123Z
       */
      writtenAt?: string;
    };
    RecoveryStep: {
      /** @description Shell commands, one per line. Replace words in capitals and `…` with your values. */
      command: string;
      /** @description The known hosts for this step. */
      hosts: {
        /** @description The host’s peer address. */
        address?: string;
        name: string;
      }[];
      /** @description What the step does, and what to check before the next one. */
      next: string;
      /**
       * @description Where to run the step: on the `first` control-plane host, on the `others` one at a time, on `all` of them, or `elsewhere`, on an administrator’s machine.
       * @enum {string}
       */
      on: 'first' | 'others' | 'all' | 'elsewhere';
      title: string;
    };
    RecoveryWay: {
      /** @description Set if GET /v1/snapshots/{snapshot}/download can replace the first step. Pass it these parameters and the restore point. */
      download?: {
        bumpRevision?: number;
      };
      /**
       * @description `alone`, `member` and `folder` are no longer offered, because they need the owner key on a host.
       * @enum {string}
       */
      name: 'restore-run' | 'snapshot' | 'ssh' | 'download' | 'alone' | 'member' | 'folder';
      steps: components['schemas']['RecoveryStep'][];
      title: string;
      /** @description When this procedure applies. */
      when: string;
    };
    ReportedProblem: {
      cause: string;
      /**
       * @description The affected cluster. It need not be registered.
       * @example prod-1
       */
      cluster?: string;
      /** @enum {string} */
      code: 'restore.failed' | 'restore.stuck' | 'restore.refused';
      remedy: string;
      /**
       * @description Default: that of the code.
       * @enum {string}
       */
      severity?: 'critical' | 'error' | 'warning';
      /**
       * Format: date-time
       * @description The problem opens at this time, which may be in the future.
       * @example 2026-11-24T19:31:45.123Z
       */
      since: string;
      /** @description Identifies the problem within the report, such as `NAMESPACE/NAME`. */
      subject: string;
    };
    RestoreAuthentication: {
      /** @description Whether the restored cluster has authentication enabled. It is absent for an opaque snapshot. */
      enabled?: boolean;
      /**
       * @description Authentication in the cluster `into`.
       * @enum {string}
       */
      live: 'enabled' | 'disabled' | 'unknown';
      /** @description True if no snapshot has the live users yet. Back the cluster `into` up, and plan again. */
      needsBackup: boolean;
      /** @description Why the restore must not run with this choice of `users`. */
      refusal?: string;
      summary: string;
      /** @description The value for the ticket. It is absent if the base snapshot keeps its users. */
      usersFrom?:
        | 'none'
        | {
            /**
             * @description The name of a cluster.
             * @example prod-1
             */
            cluster?: string;
            /**
             * @description The id of a snapshot.
             * @example 20261124t193145123z-9f86d081
             */
            snapshot: string;
            /**
             * @description The store to use if several have the snapshot. Default: the first reachable one in the configuration.
             * @example main
             */
            store?: string;
          };
      warnings: string[];
    };
    RestoreManifest: {
      commands: components['schemas']['ManifestCommands'];
      /** @description The name of the file that `commands` read. */
      file: string;
      included: components['schemas']['IncludedObject'][];
      leftOut: components['schemas']['OmittedObject'][];
      /** @description What to know before the objects with these keys are applied. */
      remarks: components['schemas']['ManifestRemark'][];
      /** @description The highest revision that was read. */
      revision: number;
      /** @description The commands that restore the selected keys that are not Kubernetes objects. */
      writeBack: string[];
      /** @description The objects, in an order that `kubectl apply -f` accepts. */
      yaml: string;
    };
    RestoreManifestRequest: {
      /** @description Include owned objects that controllers recreate, such as the Pods of a Deployment. */
      all?: boolean;
      /** @description Give claims new, empty volumes, or Services new cluster IPs. By default, both keep the old ones. */
      recreate?: ('volumes' | 'addresses')[];
      /** @description Include Secrets. The API key must have `showSecrets`. */
      showSecrets?: boolean;
      sources: {
        /** @description Set this if the keys were deleted at or before that revision. Their last state before the deletion is used. */
        deleted?: boolean;
        /** @description etcd keys. Without `deleted`, a key that ends with a slash selects all keys below it. */
        keys: string[];
        /** @description Set this for the objects of an incident, at their `revision`. Owned ones are then included too. */
        lost?: boolean;
        /** @description Default: the revision of the snapshot. */
        revision?: number;
        /**
         * @description The id of a snapshot.
         * @example 20261124t193145123z-9f86d081
         */
        snapshot: string;
      }[];
      /**
       * @description The store to use if several have the snapshot. Default: the first reachable one in the configuration.
       * @example main
       */
      store?: string;
    };
    RestorePlan: {
      /** @description It is absent with `prefix`. */
      authentication?: components['schemas']['RestoreAuthentication'];
      /** @description The revision bump that lifts the restored cluster above every known revision. */
      bumpRevision: number;
      /** @description The size of the snapshot file. */
      bytes: number;
      /** @description With `prefix` and `into`: how many keys of the live cluster the restore would change now. */
      changes?: {
        created: number;
        deleted: number;
        overwritten: number;
      };
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /** @description The keys with which Kubernetes has encrypted values of the base snapshot. */
      encryptionKeys?: {
        name: string;
        provider: string;
      }[];
      /**
       * Format: date-time
       * @description For the newest stored write: when the follower last had every write. Later writes may be missing.
       * @example 2026-11-24T19:31:45.123Z
       */
      followerSeenAt?: string;
      /** @description The labels of the base snapshot. */
      labels: {
        [key: string]: string;
      };
      /** @description The newest stored write, if the restore leaves it out. */
      newerChanges?: {
        revision: number;
        /**
         * Format: date-time
         * @example 2026-11-24T19:31:45.123Z
         */
        time: string;
      };
      /** @description What the restore takes from the base snapshot, leaves out or needs. */
      notes: string[];
      revision: number;
      /**
       * @description The base snapshot of the restore point.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      snapshotTime: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      /** @description For a requested time: the state can be up to this much older than that time. */
      uncertaintySeconds?: number;
      /**
       * @description Whether etcd’s own hashes confirm the restore point.
       * @enum {string}
       */
      verification: 'verified' | 'unverified' | 'mismatch';
      warnings: string[];
      /**
       * Format: date-time
       * @description The revision had been written by this time. It is absent if that is unknown.
       * @example 2026-11-24T19:31:45.123Z
       */
      writtenAt?: string;
    };
    RestorePoint: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /**
       * Format: date-time
       * @description For the newest stored write: when the follower last had every write. Later writes may be missing.
       * @example 2026-11-24T19:31:45.123Z
       */
      followerSeenAt?: string;
      /** @description Whether the revision is that of the snapshot itself. */
      isSnapshot: boolean;
      revision: number;
      /**
       * @description The base snapshot. Together with `revision`, it identifies the restore point.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      /**
       * Format: date-time
       * @description The revision had been written by this time.
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
      /** @description For a requested time: the state can be up to this much older than that time. */
      uncertaintySeconds?: number;
      /** @description Whether the data up to this revision was verified against etcd’s hashes. */
      verified: boolean;
      warnings: string[];
    };
    RetentionDecision: {
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      id: string;
      /** @description False if the next prune removes the snapshot. */
      keep: boolean;
      /** @enum {string} */
      proof: 'proven' | 'mismatch' | 'unproven';
      /** @description Why the snapshot is kept. `last`, `hourly`, `daily`, `weekly`, `monthly`, `yearly` and `within` are rules of the policy. `newest` and `newest-proven` are always kept. `pinned`: it is pinned. `not-copied`: replication is pending. `followed`: it is a base for the change log. `host-files`: it has the newest copy of the host files. `requested`: its own lifetime has not ended. `held`: an incident has not been confirmed. More reasons may be added. */
      reasons: string[];
      revision: number;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
    };
    RetentionPage: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      goes: number;
      items: components['schemas']['RetentionDecision'][];
      /** @description The periods that point-in-time recovery no longer reaches after the next prune, oldest first. */
      lostPeriods: components['schemas']['LostPeriod'][];
      /**
       * @description The id of the newest snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      newest?: string;
      /** @description The cursor of the next page. */
      next?: string;
      /** @description The retention policy. Missing if all snapshots are kept. */
      rules?: components['schemas']['RetentionRules'];
      stays: number;
      /** @description An incident holds restore points of this cluster until an administrator confirms it. */
      stopped?: components['schemas']['RetentionStop'];
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
    };
    RetentionPolicy: {
      /**
       * @example {
       *       "team": "payments"
       *     }
       */
      labels: {
        [key: string]: string;
      };
      rules: components['schemas']['RetentionRules'];
    };
    RetentionRules: {
      keepDaily?: number;
      keepHourly?: number;
      keepLast?: number;
      keepMonthly?: number;
      keepWeekly?: number;
      keepWithin?: string;
      keepYearly?: number;
      timeZone?: string;
    };
    RetentionStop: {
      advice?: string;
      /** @description Stable, such as `etcd.unreachable`. */
      code: string;
      message: string;
      /**
       * @description The snapshot that triggered the safety check.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
    };
    Rollback: {
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
      timeline: number;
    };
    Schedule: {
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      cron: string;
      /** @description The constant delay of this cluster within the jitter. */
      delayMs: number;
      /** @description The maximum delay of a backup after its scheduled time. */
      jitterSeconds: number;
      /** @description The next five start times, including jitter. Empty while paused. */
      nextRuns: string[];
      paused: boolean;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      timeZone: string;
    };
    SchedulePage: {
      items: components['schemas']['Schedule'][];
      /** @description The cursor of the next page. */
      next?: string;
    };
    SchedulePreview: {
      nextRuns: string[];
    };
    Session: {
      /**
       * Format: date-time
       * @description When the session expires. Missing if the request used an API key.
       * @example 2026-11-24T19:31:45.123Z
       */
      endsAt?: string;
      /**
       * @description Set if the configuration has a join key.
       * @constant
       */
      hasJoinKey?: true;
      key: {
        /** @description The label selector for the clusters that the caller may see. */
        clusters?: {
          [key: string]: string;
        };
        /** @description The etcd key prefixes that a reader is limited to. */
        keyPrefixes?: string[];
        name: string;
        /**
         * @description The most powerful of its roles.
         * @enum {string}
         */
        role: 'viewer' | 'requester' | 'reader' | 'operator' | 'admin';
        roles: ('viewer' | 'requester' | 'reader' | 'operator' | 'admin')[];
        /** @description Whether a reader may ask for the values of Secrets. */
        showSecrets?: boolean;
      };
      /** @description The stores for which the API has the owner key, and so can read snapshot contents. */
      owner: string[];
      /**
       * @description Set if the API has the signing key, which pins and releases of restore points need.
       * @constant
       */
      signsOrders?: true;
    };
    SignIn: {
      signIn: {
        /**
         * @description With an API key: `POST /v1/session`.
         * @constant
         */
        key: true;
        /** @description With OpenID Connect: open `GET /v1/session/openid` in the browser. */
        openid?: {
          /** @description The provider’s display name. */
          name: string;
        };
      };
    };
    Snapshot: {
      /** @description The etcd alarms at the time of the snapshot, such as `NOSPACE` and `CORRUPT`. Missing if there were none. */
      alarms?: string[];
      bytes: {
        /** @description The bytes that the snapshot added to the store. */
        added: number;
        /** @description The size of the database. */
        database: number;
        /** @description The bytes that were read from etcd. For an incremental snapshot, these are only the changes. */
        stream: number;
      };
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /** @description One entry for each direct or indirect replication target (`replicateTo`) of the snapshot’s store. */
      copies: components['schemas']['Copy'][];
      /** @enum {string} */
      encoding: 'rows' | 'opaque';
      /**
       * @description The snapshot was made with a key that had already been rotated, so it does not count as a backup.
       * @constant
       */
      endedKeys?: true;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      id: string;
      /**
       * @description Present if the snapshot was taken after etcd lost its data, or if two clusters seem to share this name. It is the id of the last snapshot with the earlier data. A restore of `latest` is then refused.
       * @example 20261124t193145123z-9f86d081
       */
      insteadOf?: string;
      /**
       * @example {
       *       "team": "payments"
       *     }
       */
      labels: {
        [key: string]: string;
      };
      /** @enum {string} */
      proof: 'proven' | 'mismatch' | 'unproven';
      proofReason?: string;
      revision: number;
      rows: {
        new: number;
        total: number;
      };
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      /**
       * Format: date-time
       * @description When the revision was read.
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
      warnings: string[];
    };
    SnapshotDetail: {
      attachments: {
        name: string;
        sha256: string;
        size: number;
      }[];
      /** @description Present for an incremental snapshot. `full` is the last full snapshot before it. */
      basis?: {
        full?: string;
      };
      buckets: {
        bytes: number;
        name: string;
        rows: number;
        sequence: string;
      }[];
      bytes: {
        /** @description The bytes that the snapshot added to the store. */
        added: number;
        /** @description The size of the database. */
        database: number;
        /** @description The bytes that were read from etcd. For an incremental snapshot, these are only the changes. */
        stream: number;
      };
      chunks: {
        new: number;
        total: number;
      };
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      compactRevision: number;
      /** @description The original location of a snapshot that was copied and re-encrypted with other keys. */
      copiedFrom?: {
        snapshot: string;
        store: string;
      };
      /** @description One entry for each direct or indirect replication target (`replicateTo`) of the snapshot’s store. */
      copies: components['schemas']['Copy'][];
      durationMs: number;
      /** @enum {string} */
      encoding: 'rows' | 'opaque';
      /**
       * @description The snapshot was made with a key that had already been rotated, so it does not count as a backup.
       * @constant
       */
      endedKeys?: true;
      etcd: {
        alarms: {
          alarm: string;
          memberId: string;
        }[];
        clusterId?: string;
        endpoint?: string;
        member?: string;
        memberId?: string;
        members: {
          id: string;
          learner: boolean;
          name: string;
          peerUrls: string[];
        }[];
        storageVersion?: string;
        version?: string;
      };
      /** @description The HashKV of each voting member, compared with the snapshot’s rows. */
      hashKV: {
        compactRevision: number;
        equal: boolean;
        hash: number;
        member: string;
        memberId: string;
        revision: number;
        source: boolean;
      }[];
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      id: string;
      /**
       * @description Present if the snapshot was taken after etcd lost its data, or if two clusters seem to share this name. It is the id of the last snapshot with the earlier data. A restore of `latest` is then refused.
       * @example 20261124t193145123z-9f86d081
       */
      insteadOf?: string;
      /** @description The backup job, if the services took the snapshot. */
      job?: string;
      kubernetes?: {
        encrypted: {
          key: string;
          provider: string;
          resources: string[];
          /** @description The number of encrypted values, or 0 if they were not counted. */
          values: number;
        }[];
        keys: number;
        /** @description The key prefixes of the API servers, such as `/registry`. Missing in older snapshots. */
        prefixes?: string[];
        /** @description The version of the API servers, if their mirror pods show it. */
        version?: string;
      };
      /**
       * @example {
       *       "team": "payments"
       *     }
       */
      labels: {
        [key: string]: string;
      };
      opaqueReason?: string;
      parent?: string;
      /** @enum {string} */
      proof: 'proven' | 'mismatch' | 'unproven';
      proofReason?: string;
      revision: number;
      rows: {
        new: number;
        total: number;
      };
      /** @enum {string} */
      source: 'cluster' | 'file';
      /** @description The hash that `etcdutl snapshot status` prints, as a number. */
      statusHash: number;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      /**
       * Format: date-time
       * @description When the revision was read.
       * @example 2026-11-24T19:31:45.123Z
       */
      time: string;
      tool: {
        name: string;
        version: string;
      };
      warnings: string[];
    };
    SnapshotPage: {
      items: components['schemas']['Snapshot'][];
      /** @description The cursor of the next page. */
      next?: string;
      /** @description Stores that have not been scanned since startup. Their snapshots are missing from the list. If all requested snapshots may be in such a store, the status is 503. */
      unreachable?: components['schemas']['UnreachableStore'][];
    };
    Store: {
      /**
       * Format: date-time
       * @description The time of the last scan attempt.
       * @example 2026-11-24T19:31:45.123Z
       */
      checkedAt?: string;
      /** @description The number of clusters that your API key may see. */
      clusters: number;
      /** @description The replication state of each target. Missing for an API key that is limited to some clusters. */
      copies?: components['schemas']['StoreCopies'][];
      /** @description Bucket lifecycle rules that delete or archive objects that the store needs. */
      endangeredBy?: string[];
      /** @description Why it is unreachable or full. */
      error?: components['schemas']['Failure'];
      /** @description 32 hex digits. Missing until the store has been opened once. */
      id?: string;
      /** @enum {string} */
      kind: 'local' | 's3' | 'sftp' | 'azblob';
      /** @description The object lock that protects new objects from deletion, as requested in the store’s URL. */
      lock?: {
        days: number;
        /** @enum {string} */
        mode: 'governance' | 'compliance';
      };
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      name: string;
      /** @description Whether the API has the owner key, which downloads need. */
      ownerKey: boolean;
      /** @description The default rules. Without them, all snapshots are kept. */
      retention?: components['schemas']['RetentionRules'];
      /** @description Rules for the clusters that have certain labels. The first match applies. */
      retentionFor: components['schemas']['RetentionPolicy'][];
      /**
       * Format: date-time
       * @description The time of the last successful scan.
       * @example 2026-11-24T19:31:45.123Z
       */
      scannedAt?: string;
      /** @description The sizes for the clusters that your API key may see. They are measured hourly, less often above 100,000 objects, and after each new snapshot in stores of up to 10,000 objects. */
      sizes?: components['schemas']['StoreSizes'];
      /** @description The number of snapshots of those clusters. */
      snapshots: number;
      /**
       * @description `unknown` until the first scan, shortly after startup. `full`: the store can be read, but rejects writes for lack of space.
       * @enum {string}
       */
      state: 'unknown' | 'reachable' | 'unreachable' | 'full';
      /** @description The number of snapshot records that cannot be read. */
      unreadable: number;
    };
    StoreCopies: {
      copied: number;
      failed: number;
      /** @description True if the target lacks snapshots that are older than `replication.lagAfter`. */
      lagging: boolean;
      /**
       * Format: date-time
       * @description The time of the oldest snapshot that is not copied yet.
       * @example 2026-11-24T19:31:45.123Z
       */
      oldestMissing?: string;
      running: number;
      /** @description Snapshots that the target’s retention policy would not keep. */
      skipped: number;
      /**
       * @description The store that gets the copies.
       * @example main
       */
      store: string;
      waiting: number;
    };
    StoreDay: {
      /** Format: date */
      day: string;
      /** @description The total size of the stored objects. */
      kept: number;
      objects: number;
      snapshots: number;
      /** @description The total size of the databases in all snapshots. */
      streamed: number;
    };
    StoreGrowth: {
      /** @description Up to two years, oldest first. Days without a measurement are missing. */
      days: components['schemas']['StoreDay'][];
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
    };
    StorePage: {
      items: components['schemas']['Store'][];
      /** @description The cursor of the next page. */
      next?: string;
    };
    StoreSession: {
      cold?: {
        chunkClass?: string;
        staysThawed?: boolean;
      };
      hasVersions: boolean;
      /** @description True if the store is not the cluster’s own. */
      isReplica: boolean;
      /** @description Public keys, and keys that open only this cluster’s metadata. */
      keys: {
        cluster: {
          id: string;
          /**
           * @description The name of a cluster.
           * @example prod-1
           */
          name: string;
        };
        epoch: number;
        readonly epochs: {
          copiedUntilMs?: number;
          created: string;
          epoch: number;
          /** Format: base64 */
          maintenancePublicKey: string;
          /** Format: base64 */
          metadataKey: string;
          /** Format: base64 */
          ownerPublicKey: string;
        }[];
        /** Format: base64 */
        keyListKey: string;
        store: string;
      };
      lock?: {
        requestedTerms?: {
          days: number;
          /** @enum {string} */
          mode: 'governance' | 'compliance';
        };
      };
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      /** @description Send it in `X-Kloset-Session`, together with the API key. */
      token: string;
    };
    StoreSessionRequest: {
      /** @description The name of the command, for the audit trail. */
      command: string;
      /**
       * @description Default: the cluster’s own store, or a replica while that is unavailable.
       * @example main
       */
      store?: string;
    };
    StoreSizes: {
      /**
       * Format: date-time
       * @description When the store was measured.
       * @example 2026-11-24T19:31:45.123Z
       */
      asOf: string;
      /** @description The total size of the stored objects. */
      kept: number;
      objects: number;
      snapshots: number;
      /** @description The total size of the databases in all snapshots. */
      streamed: number;
    };
    TemporaryKey: {
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      expiresAt: string;
      /** @description Keep it secret. */
      key: string;
    };
    Thaw: {
      /** @description Chunks that are missing from the store or do not match the record. */
      absent: number;
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      days: number;
      frozen: {
        bytes: number;
        objects: number;
      };
      /** @description Chunks that can be read without retrieval. */
      hot: {
        bytes: number;
        objects: number;
      };
      /** @description The most recent retrieval that was started through the API. */
      job?: components['schemas']['ThawJob'];
      /** @description Whether all chunks can be read now. */
      readable: boolean;
      /**
       * @description The id of a snapshot.
       * @example 20261124t193145123z-9f86d081
       */
      snapshot: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      thawed: {
        bytes: number;
        objects: number;
        /**
         * Format: date-time
         * @description When the first retrieved copy expires.
         * @example 2026-11-24T19:31:45.123Z
         */
        until?: string;
      };
      thawing: {
        bytes: number;
        objects: number;
      };
      /** @description For each retrieval tier, an estimate for the chunks that are not requested yet. */
      tiers: {
        /** @description The bytes to retrieve. */
        bytes: number;
        /** @description An estimate from the price list in `prices`. Missing if the provider’s prices are unknown. */
        cost?: components['schemas']['ThawCost'];
        /** @description False if a storage class of the chunks does not offer this tier. */
        possible: boolean;
        /** @description The number of retrieval requests. */
        requests: number;
        /** @enum {string} */
        tier: 'expedited' | 'standard' | 'bulk';
        /** @description The usual duration according to the provider. Missing if unknown. */
        usualMs?: {
          least: number;
          most: number;
        };
      }[];
    };
    ThawCost: {
      /** @description The cost of storing the retrieved copies. */
      copies: number;
      currency: string;
      prices: {
        asOf: string;
        source: string;
      };
      /** @description The cost of reading objects in storage classes that charge for reads. */
      reading: number;
      requests: number;
      retrieval: number;
      total: number;
    };
    ThawJob: {
      days: number;
      error?: components['schemas']['Failure'];
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      finishedAt?: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      requestedAt: string;
      requestedBy?: string;
      /**
       * @description `waiting`: all chunks were requested, and the job polls until they are readable.
       * @enum {string}
       */
      state: 'queued' | 'running' | 'waiting' | 'completed' | 'failed';
      /** @enum {string} */
      tier: 'expedited' | 'standard' | 'bulk';
    };
    ThawRequest: {
      /**
       * @description The number of days for which the retrieved copies stay readable.
       * @default 7
       */
      days?: number;
      /** @enum {string} */
      tier: 'expedited' | 'standard' | 'bulk';
    };
    Ticket: {
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      expiresAt: string;
      /** @description Keep it secret. */
      ticket: string;
    };
    TicketRequest: {
      /** @description For the audit event. */
      approvedBy?: string;
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster?: string;
      /** @description Leaves out the leases whose TTL is unknown or at most this age of the restore point, and their keys. Give all members the same value. It has no effect with `prefix`. */
      leaseAgeSeconds?: number;
      /** @description Only keys with this prefix. */
      prefix?: string;
      /** @description For the audit event. */
      purpose?: string;
      /** @description Default: the snapshot’s last revision, or for `latest` the newest stored write. */
      revision?: number;
      /**
       * @description The store to use if several have the snapshot. Default: the first reachable one in the configuration.
       * @example main
       */
      store?: string;
      /** @description Replaces the users, roles and authentication setting by those of another snapshot, or removes them. It has no effect with `prefix`. */
      usersFrom?:
        | 'none'
        | {
            /**
             * @description The name of a cluster.
             * @example prod-1
             */
            cluster?: string;
            /**
             * @description The id of a snapshot.
             * @example 20261124t193145123z-9f86d081
             */
            snapshot: string;
            /**
             * @description The store to use if several have the snapshot. Default: the first reachable one in the configuration.
             * @example main
             */
            store?: string;
          };
    };
    Timeline: {
      /** @description Counts from the change log. `deletions` includes the routine ones, such as events, leases and pods. */
      activity: components['schemas']['Activity'][];
      /** @description The period that one entry of `activity` covers. */
      bucketSeconds: number;
      /**
       * @description The name of a cluster.
       * @example prod-1
       */
      cluster: string;
      /** @description The periods in which the change log was interrupted. */
      gaps: components['schemas']['Gap'][];
      massDeletions: components['schemas']['MassDeletion'][];
      /** @description The periods in which every time can be restored. Without a change log, each is only the time of a snapshot. */
      ranges: components['schemas']['CoveredPeriod'][];
      /** @description When a new timeline got its first snapshot. */
      rollbacks: components['schemas']['Rollback'][];
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      since: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      until: string;
    };
    ToldStore: {
      /** @description The store’s address, without references to this service’s files. Shown only to operators and administrators. For other roles the commands have `STORE` instead. */
      address?: string;
      /** @description Set if the commands read the store through the API at this address, with an API key. */
      api?: string;
      /** @description The store’s owner keys. A restore needs one of them. Shown only with `address`. */
      keys?: {
        name: string;
        /** @enum {string} */
        opensWith: 'identity' | 'passphrase';
      }[];
      /** @enum {string} */
      kind: 'local' | 's3' | 'sftp' | 'azblob';
      /** @description The host that has the folder of a local store. Shown only with `address`. */
      machine?: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      name: string;
    };
    UnreachableStore: {
      advice?: string;
      /** @description Stable, such as `etcd.unreachable`. */
      code: string;
      message: string;
      /**
       * @description The name of a store in the configuration.
       * @example main
       */
      store: string;
    };
    Version: {
      key: {
        /** @description The label selector for the clusters that the caller may see. */
        clusters?: {
          [key: string]: string;
        };
        /** @description The etcd key prefixes that a reader is limited to. */
        keyPrefixes?: string[];
        name: string;
        /**
         * @description The most powerful of its roles.
         * @enum {string}
         */
        role: 'viewer' | 'requester' | 'reader' | 'operator' | 'admin';
        roles: ('viewer' | 'requester' | 'reader' | 'operator' | 'admin')[];
        /** @description Whether a reader may ask for the values of Secrets. */
        showSecrets?: boolean;
      };
      /** @constant */
      service: 'etcd-kloset';
      version: string;
    };
    Webhook: {
      clusterNames?: string[];
      /**
       * @example {
       *       "team": "payments"
       *     }
       */
      clusters?: {
        [key: string]: string;
      };
      deadLetters: number;
      /** @description Present if the most recent attempt failed. */
      error?: components['schemas']['FailedDelivery'];
      /** @description The event types that the webhook receives. Missing if it receives the default types for its format. */
      events?: (
        | 'backup.requested'
        | 'backup.started'
        | 'backup.progress'
        | 'backup.committed'
        | 'backup.failed'
        | 'backup.unproven'
        | 'backup.mismatch'
        | 'request.refused'
        | 'cluster.unreachable'
        | 'cluster.registered'
        | 'cluster.changed'
        | 'cluster.removed'
        | 'cluster.due'
        | 'cluster.overdue'
        | 'cluster.recovered'
        | 'cluster.gap'
        | 'cluster.mass-deletion'
        | 'cluster.behind'
        | 'cluster.caught-up'
        | 'schedule.missed'
        | 'snapshot.found'
        | 'snapshots.forgotten'
        | 'retention.stopped'
        | 'retention.resumed'
        | 'drill.passed'
        | 'drill.failed'
        | 'copy.completed'
        | 'copy.failed'
        | 'copy.lagging'
        | 'copy.recovered'
        | 'thaw.completed'
        | 'thaw.failed'
        | 'values.read'
        | 'ticket.issued'
        | 'snapshot.downloaded'
        | 'restore.started'
        | 'incident.confirmed'
        | 'store.unreachable'
        | 'store.reachable'
        | 'store.full'
        | 'store.writable'
        | 'store.pruned'
        | 'store.checked'
        | 'store.damaged'
        | 'store.endangered'
        | 'problem.opened'
        | 'problem.resolved'
        | 'webhook.dead'
        | 'webhook.test'
      )[];
      /** @enum {string} */
      format: 'cloudevents' | 'bullmq' | 'slack' | 'teams' | 'pagerduty' | 'email' | 'heartbeat';
      /**
       * Format: date-time
       * @example 2026-11-24T19:31:45.123Z
       */
      lastSuccessAt?: string;
      name: string;
      /** @description The number of events that are waiting for delivery or for a retry. */
      pending: number;
      /** @description For the format `bullmq`: the name of the queue. */
      queue?: string;
      /** @description The scheme and the host of its URL. Missing if one of its files cannot be read, and for a queue in the Redis of the services. */
      server?: string;
    };
    WebhookPage: {
      items: components['schemas']['Webhook'][];
      /** @description The cursor of the next page. */
      next?: string;
    };
    WebhookTest: {
      delivered: boolean;
      error?: components['schemas']['Failure'];
    };
    WorkerCount: {
      /** @enum {string} */
      kind:
        'snapshot-worker' | 'chunk-worker' | 'storage-writer' | 'follower' | 'store-keeper' | 'drill-worker';
      /** @description The number of processes that are connected to Redis. Missing if Redis does not allow `CLIENT LIST`. */
      live?: number;
      /**
       * @description Missing for a kind of worker that serves all stores.
       * @example main
       */
      store?: string;
    };
    Workers: {
      workers: components['schemas']['WorkerCount'][];
    };
  };
  responses: never;
  parameters: never;
  requestBodies: never;
  headers: never;
  pathItems: never;
}
export type $defs = Record<string, never>;
export interface operations {
  readLive: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The service is healthy. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Health'];
        };
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description A critical check failed. Or: Service unavailable: `service.stopping`. */
      503: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Health'];
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readMetrics: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description Metrics. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'text/plain': string;
        };
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.limited`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readOpenApi: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description OpenAPI 3.1. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': {
            openapi: string;
          } & {
            [key: string]: unknown;
          };
        };
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readReady: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The service is healthy. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Health'];
        };
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description A critical check failed. Or: Service unavailable: `service.stopping`. */
      503: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Health'];
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readAuditReport: {
    parameters: {
      query?: {
        cluster?: string;
        /** @description The `next` value of the previous page. */
        cursor?: string;
        /** @description The first day, in UTC. A report covers 30 days by default, and at most 400. */
        from?: string;
        limit?: number;
        /** @description Only the clusters that are backed up to this store. */
        store?: string;
        /** @description The last day. Default: today. */
        to?: string;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of clusters. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['AuditPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`, `store.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `audit.bad-period`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  exportAuditReport: {
    parameters: {
      query?: {
        cluster?: string;
        /** @description The first day, in UTC. A report covers 30 days by default, and at most 400. */
        from?: string;
        /** @description Only the clusters that are backed up to this store. */
        store?: string;
        /** @description The last day. Default: today. */
        to?: string;
        /** @description Lists only the access of users whose name contains this text, in any case. */
        user?: string;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description A row for each fact. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'text/csv': string;
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`, `store.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `audit.bad-period`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listClusters: {
    parameters: {
      query?: {
        /** @description The `next` value of the previous page. */
        cursor?: string;
        label?: string[];
        limit?: number;
        /** @description Lists the retired clusters instead of the others. */
        retired?: 'true' | 'false';
        store?: string;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of clusters. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['ClusterPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  createCluster: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "name": "prod-1",
         *       "store": "main",
         *       "endpoints": [
         *         "https://etcd-0.prod-1.example.net:2379",
         *         "https://etcd-1.prod-1.example.net:2379"
         *       ],
         *       "tls": {
         *         "caFile": "prod-1/ca.pem",
         *         "certFile": "prod-1/client.pem",
         *         "keyFile": "prod-1/client.key"
         *       },
         *       "schedule": {
         *         "cron": "17 * * * *",
         *         "timeZone": "Europe/Berlin",
         *         "jitterSeconds": 600
         *       },
         *       "objectiveSeconds": 7200,
         *       "labels": {
         *         "team": "payments"
         *       }
         *     }
         */
        'application/json': components['schemas']['NewCluster'];
      };
    };
    responses: {
      /** @description The registered cluster. */
      201: {
        headers: {
          /** @description The version, in quotes. */
          ETag: string;
          /** @description The path of the new resource. */
          Location: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Cluster'];
        };
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.limited`, `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `cluster.exists`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `cluster.invalid`, `store.bad-definition`, `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readCluster: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The cluster. */
      200: {
        headers: {
          /** @description The version, in quotes. */
          ETag: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Cluster'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  putCluster: {
    parameters: {
      query?: never;
      header?: {
        /** @description Applies the change only if the version still equals this ETag. */
        'if-match'?: string;
        /** @description With `*`, the request fails if the name already exists. */
        'if-none-match'?: '*';
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "store": "main",
         *       "endpoints": [
         *         "https://etcd-0.prod-1.example.net:2379",
         *         "https://etcd-1.prod-1.example.net:2379"
         *       ],
         *       "tls": {
         *         "caFile": "prod-1/ca.pem",
         *         "certFile": "prod-1/client.pem",
         *         "keyFile": "prod-1/client.key"
         *       },
         *       "schedule": {
         *         "cron": "17 * * * *",
         *         "timeZone": "Europe/Berlin",
         *         "jitterSeconds": 600
         *       },
         *       "objectiveSeconds": 7200,
         *       "labels": {
         *         "team": "payments"
         *       }
         *     }
         */
        'application/json': components['schemas']['ClusterChange'];
      };
    };
    responses: {
      /** @description The updated cluster. */
      200: {
        headers: {
          /** @description The version, in quotes. */
          ETag: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Cluster'];
        };
      };
      /** @description The registered cluster. */
      201: {
        headers: {
          /** @description The version, in quotes. */
          ETag: string;
          /** @description The path of the new resource. */
          Location: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Cluster'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.limited`, `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `cluster.in-configuration`, `cluster.other-store`, `cluster.exists`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Precondition failed: `cluster.conflict`, `http.precondition-failed`. */
      412: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `cluster.invalid`, `cluster.credentials-required`, `store.bad-definition`, `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `credentials.unreadable`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  deleteCluster: {
    parameters: {
      query?: never;
      header?: {
        /** @description Applies the change only if the version still equals this ETag. */
        'if-match'?: string;
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The cluster was retired. */
      204: {
        headers: {
          /** @description When its backups expire (RFC 3339), or `never`. */
          'Backups-Expire-At': string;
          [name: string]: unknown;
        };
        content?: never;
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `cluster.in-configuration`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Precondition failed: `cluster.conflict`. */
      412: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  patchCluster: {
    parameters: {
      query?: never;
      header?: {
        /** @description Applies the change only if the version still equals this ETag. */
        'if-match'?: string;
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "schedule": {
         *         "cron": "47 * * * *"
         *       }
         *     }
         */
        'application/json': components['schemas']['ClusterPatch'];
      };
    };
    responses: {
      /** @description The updated cluster. */
      200: {
        headers: {
          /** @description The version, in quotes. */
          ETag: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Cluster'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.limited`, `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `cluster.in-configuration`, `cluster.other-store`, `cluster.exists`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Precondition failed: `cluster.conflict`, `http.precondition-failed`. */
      412: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `cluster.invalid`, `cluster.credentials-required`, `store.bad-definition`, `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `credentials.unreadable`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listBackups: {
    parameters: {
      query?: {
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
        /** @description Only in this state; may be given several times. */
        state?: ('delayed' | 'queued' | 'running' | 'committed' | 'failed' | 'cancelled')[];
      };
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of jobs. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['JobPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  requestBackup: {
    parameters: {
      query?: {
        /** @description Waits up to this many seconds for the result. The status is then 200 only if the store confirms that the backup has succeeded. */
        wait?: number;
      };
      header?: {
        /** @description A new random value for each backup, such as a UUID. */
        'idempotency-key'?: string;
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: {
      content: {
        /**
         * @example {
         *       "labels": {
         *         "reason": "before-upgrade"
         *       }
         *     }
         */
        'application/json': components['schemas']['BackupRequest'];
      };
    };
    responses: {
      /** @description With `wait`: the snapshot is stored, follows no data loss, and is verified unless the cluster has `proof: none`. */
      200: {
        headers: {
          /** @description The path of the new resource. */
          Location: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['AcceptedBackup'];
        };
      };
      /** @description The backup that was queued or joined. */
      202: {
        headers: {
          /** @description The path of the new resource. */
          Location: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['AcceptedBackup'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`, `job.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `idempotency.under-way`, `job.failed`, `job.unverified`, `job.after-data-loss`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `job.too-large`, `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `idempotency.other-request`, `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `job.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `job.lost`, `redis.unreachable`, `redis.full`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Timeout: `job.unfinished`. */
      504: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  searchBursts: {
    parameters: {
      query?: {
        /** @description Only the bursts that wrote to this namespace. */
        namespace?: string;
        /** @description The start of the period. Default: an hour before the newest stored write. */
        since?: string;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
      };
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The bursts. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Bursts'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  confirmIncidents: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "incidents": [
         *         "deletion/2026-11-24T19:31/81734/1#412"
         *       ]
         *     }
         */
        'application/json': components['schemas']['Confirmation'];
      };
    };
    responses: {
      /** @description The change was applied. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeeperOrder'];
        };
      };
      /** @description The change is queued for the `store-keeper` service. */
      202: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeeperOrder'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-keeper`, `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`, `problem.not-found`, `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `incident.still-open`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `definitions.no-key`, `order.not-authentic`, `redis.unreachable`, `redis.full`, `storage.unreachable`, `cluster.unreadable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  searchDeleted: {
    parameters: {
      query?: {
        /** @description The id of a mass deletion, as its problem has it. It replaces `since` and `until`. */
        incident?: string;
        /** @description Include the keys that exist again. */
        recreated?: boolean;
        /** @description Also include the objects that `revert` does not restore, such as events, leases and the pods of a Deployment. */
        routine?: boolean;
        /** @description Words that must all occur in the key: a name, a namespace or a kind. */
        search?: string;
        /** @description The start of the period. Default: `24h ago`. */
        since?: string;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description The end of the period. Default: now. */
        until?: string;
      };
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The deleted keys. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['DeletedObjects'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `revert.not-stored`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  drillCluster: {
    parameters: {
      query?: {
        /** @description Any revision that the cluster’s `/moments` lists. */
        revision?: number;
        /** @description Default: the cluster’s own store. */
        store?: string;
        /** @description A point in time, instead of `revision`. If the change log does not cover it, the API needs the owner key. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The drill is queued or running. */
      202: {
        headers: {
          /** @description Present if the request had `time` or `beforeTime`. It gives the `revision` at that time, when that revision was `written` (as exactly as is known), and when the `next` write happened, if known. If write times are uncertain, `uncertain-up-to` is the highest revision that may also be from before that time. The state can be up to `uncertainty-seconds` older than the time. For the newest stored write, `follower-seen` is when the follower last had every write. */
          'X-Kloset-Moment'?: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['QueuedDrill'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`, `store.unknown`, `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.frozen`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `redis.full`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readDrills: {
    parameters: {
      query?: {
        /** @description Default: the cluster’s own store. */
        store?: string;
      };
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The reports. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Drills'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`, `store.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  buildRestoreManifest: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "sources": [
         *         {
         *           "snapshot": "20261124t193145123z-9f86d081",
         *           "keys": [
         *             "/registry/configmaps/shop/"
         *           ]
         *         }
         *       ]
         *     }
         */
        'application/json': components['schemas']['RestoreManifestRequest'];
      };
    };
    responses: {
      /** @description The manifest. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['RestoreManifest'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.no-secrets`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `look.no-such-key`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listMoments: {
    parameters: {
      query?: {
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
      };
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of revision ranges. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['MomentsPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  probeCluster: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The status of the members. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['ClusterProbe'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  resolveRestorePoint: {
    parameters: {
      query?: {
        /** @description Default: the revision of the snapshot. */
        revision?: number;
        /** @description A snapshot id. Default: `latest`. */
        snapshot?: string;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description An alternative to `revision`. `now` is the newest stored write. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The restore point. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['RestorePoint'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  previewRetention: {
    parameters: {
      query?: {
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
        /** @description Default: the cluster’s own store. */
        store?: string;
      };
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of its snapshots. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['RetentionPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`, `store.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `storage.unreachable`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  pauseSchedule: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The schedule. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Schedule'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `cluster.in-configuration`, `schedule.none`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Precondition failed: `cluster.conflict`. */
      412: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  resumeSchedule: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The schedule. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Schedule'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `cluster.in-configuration`, `schedule.none`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Precondition failed: `cluster.conflict`. */
      412: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  openStoreSession: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "command": "restore"
         *     }
         */
        'application/json': components['schemas']['StoreSessionRequest'];
      };
    };
    responses: {
      /** @description The session. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['StoreSession'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`, `store.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  recordStoreAccess: {
    parameters: {
      query?: never;
      header?: {
        /** @description The session’s token. */
        'x-kloset-session'?: string;
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "action": "restore",
         *       "detail": "snapshot file",
         *       "revision": 81734
         *     }
         */
        'application/json': components['schemas']['AccessRecord'];
      };
    };
    responses: {
      /** @description The entry is in the journal. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['AccessRecordId'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `auth.session-expired`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `storage.denied`, `storage.full`, `storage.read-only`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  deriveChunkKeys: {
    parameters: {
      query?: never;
      header?: {
        /** @description The session’s token. */
        'x-kloset-session'?: string;
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "chunks": []
         *     }
         */
        'application/json': components['schemas']['ChunkKeysRequest'];
      };
    };
    responses: {
      /** @description The keys. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['ChunkKeys'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `auth.session-expired`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `storage.denied`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  queryStoredObjects: {
    parameters: {
      query?: never;
      header?: {
        /** @description The session’s token. */
        'x-kloset-session'?: string;
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "operation": "list",
         *       "prefix": "clusters/"
         *     }
         */
        'application/json': components['schemas']['ObjectQuery'];
      };
    };
    responses: {
      /** @description The fields of the operation. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['ObjectQueryResult'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `auth.session-expired`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `storage.denied`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readStoredObject: {
    parameters: {
      query?: never;
      header?: {
        /** @description The session’s token. */
        'x-kloset-session'?: string;
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "name": "kloset.json"
         *     }
         */
        'application/json': components['schemas']['ObjectRead'];
      };
    };
    responses: {
      /** @description The bytes, as they are stored. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/octet-stream': string;
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`, `storage.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `auth.session-expired`, `storage.frozen`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `storage.bad-range`, `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `storage.denied`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  retrieveStoredObject: {
    parameters: {
      query?: never;
      header?: {
        /** @description The session’s token. */
        'x-kloset-session'?: string;
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "name": "kloset.json",
         *       "tier": "standard",
         *       "days": 7
         *     }
         */
        'application/json': components['schemas']['ObjectRetrievalRequest'];
      };
    };
    responses: {
      /** @description The state of the retrieval. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['ObjectRetrieval'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`, `storage.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `auth.session-expired`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `storage.no-such-tier`, `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `storage.denied`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  createTemporaryKey: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The key. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['TemporaryKey'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.no-session`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readTimeline: {
    parameters: {
      query?: {
        /** @description The start of the period. Default: `24h ago`. */
        since?: string;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
      };
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The timeline up to now. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Timeline'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  testConnection: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "store": "main",
         *       "endpoints": [
         *         "https://etcd-0.prod-1.example.net:2379",
         *         "https://etcd-1.prod-1.example.net:2379"
         *       ],
         *       "tls": {
         *         "caFile": "prod-1/ca.pem",
         *         "certFile": "prod-1/client.pem",
         *         "keyFile": "prod-1/client.key"
         *       },
         *       "schedule": {
         *         "cron": "17 * * * *",
         *         "timeZone": "Europe/Berlin",
         *         "jitterSeconds": 600
         *       },
         *       "objectiveSeconds": 7200,
         *       "labels": {
         *         "team": "payments"
         *       }
         *     }
         */
        'application/json': components['schemas']['ConnectionTest'];
      };
    };
    responses: {
      /** @description The result of the test. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['ClusterProbe'];
        };
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `cluster.invalid`, `cluster.credentials-required`, `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `credentials.unreadable`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  streamEvents: {
    parameters: {
      query?: {
        cluster?: string;
        /** @description Like the `Last-Event-ID` header, for clients that cannot set it. */
        'last-event-id'?: string;
        /** @description Only of this type; may be given several times. */
        type?: (
          | 'backup.requested'
          | 'backup.started'
          | 'backup.progress'
          | 'backup.committed'
          | 'backup.failed'
          | 'backup.unproven'
          | 'backup.mismatch'
          | 'request.refused'
          | 'cluster.unreachable'
          | 'cluster.registered'
          | 'cluster.changed'
          | 'cluster.removed'
          | 'cluster.due'
          | 'cluster.overdue'
          | 'cluster.recovered'
          | 'cluster.gap'
          | 'cluster.mass-deletion'
          | 'cluster.behind'
          | 'cluster.caught-up'
          | 'schedule.missed'
          | 'snapshot.found'
          | 'snapshots.forgotten'
          | 'retention.stopped'
          | 'retention.resumed'
          | 'drill.passed'
          | 'drill.failed'
          | 'copy.completed'
          | 'copy.failed'
          | 'copy.lagging'
          | 'copy.recovered'
          | 'thaw.completed'
          | 'thaw.failed'
          | 'values.read'
          | 'ticket.issued'
          | 'snapshot.downloaded'
          | 'restore.started'
          | 'incident.confirmed'
          | 'store.unreachable'
          | 'store.reachable'
          | 'store.full'
          | 'store.writable'
          | 'store.pruned'
          | 'store.checked'
          | 'store.damaged'
          | 'store.endangered'
          | 'problem.opened'
          | 'problem.resolved'
          | 'webhook.dead'
          | 'webhook.test'
        )[];
      };
      header?: {
        /** @description Resume after this event. */
        'last-event-id'?: string;
      };
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description An endless stream. Each `data:` field holds a `CloudEvent`. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'text/event-stream': string;
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `events.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listJobs: {
    parameters: {
      query?: {
        cluster?: string;
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
        /** @description Only in this state; may be given several times. */
        state?: ('delayed' | 'queued' | 'running' | 'committed' | 'failed' | 'cancelled')[];
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of jobs. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['JobPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readJob: {
    parameters: {
      query?: {
        /** @description Waits up to this many seconds for the result. The status is then 200 only if the store confirms that the backup has succeeded. */
        wait?: number;
      };
      header?: never;
      path: {
        /** @description The id of a backup. */
        job: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The job. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Job'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `job.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `job.failed`, `job.unverified`, `job.after-data-loss`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `job.lost`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Timeout: `job.unfinished`. */
      504: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  cancelJob: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The id of a backup. */
        job: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description Cancellation was requested. */
      202: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Job'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `job.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `job.finished`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  retryJob: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The id of a backup. */
        job: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The backup that was queued or joined. */
      202: {
        headers: {
          /** @description The path of the new resource. */
          Location: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['AcceptedBackup'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `job.not-found`, `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `job.not-failed`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `job.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `job.lost`, `redis.unreachable`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  joinCluster: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "secret": "5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f",
         *       "hostKey": "hSDwCYkwp1R0i33ctD73Wg2_Og0mOBr066SpjqqbTmo",
         *       "process": "0b8f6c1e-5d0a-4c57-9a53-2f6f3d1c7e44",
         *       "hostFilesKey": "3p7bfXt9wbTTW2HC7OQ1Nz+DQ8hbeGdNrfx+FG+IK08=",
         *       "etcd": {
         *         "etcdClusterId": "cdf818194e3a8c32",
         *         "members": [
         *           {
         *             "name": "cp1",
         *             "endpoint": "https://10.0.0.1:2379"
         *           }
         *         ],
         *         "member": "cp1"
         *       }
         *     }
         */
        'application/json': components['schemas']['JoinUpdate'];
      };
    };
    responses: {
      /** @description The definition is stored. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['JoinUpdateResult'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `join.name-taken`, `join.other-etcd`, `join.not-connected`, `cluster.exists`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Precondition failed: `cluster.conflict`. */
      412: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `cluster.invalid`, `store.bad-definition`, `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  checkJoin: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "secret": "5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f5f",
         *       "hostKey": "hSDwCYkwp1R0i33ctD73Wg2_Og0mOBr066SpjqqbTmo",
         *       "process": "0b8f6c1e-5d0a-4c57-9a53-2f6f3d1c7e44",
         *       "hostFilesKey": "3p7bfXt9wbTTW2HC7OQ1Nz+DQ8hbeGdNrfx+FG+IK08=",
         *       "etcd": {
         *         "etcdClusterId": "cdf818194e3a8c32",
         *         "members": [
         *           {
         *             "name": "cp1",
         *             "endpoint": "https://10.0.0.1:2379"
         *           }
         *         ],
         *         "member": "cp1"
         *       }
         *     }
         */
        'application/json': components['schemas']['JoinCheck'];
      };
    };
    responses: {
      /** @description What the host must do. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['JoinCheckResult'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `join.name-taken`, `join.other-etcd`, `join.not-connected`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  openJoinConnection: {
    parameters: {
      query?: never;
      header: {
        /** @description The public key of the job's host. */
        'join-host-key': string;
        /** @description Chosen by the job at its start. */
        'join-process': string;
        /** @description Proves which cluster sends the request. Its digest is `join.id` of the definition. */
        'join-secret': string;
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
        ticket: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The WebSocket is open. */
      101: {
        headers: {
          [name: string]: unknown;
        };
        content?: never;
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `join.not-connected`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  openJoinTunnel: {
    parameters: {
      query?: never;
      header: {
        /** @description The public key of the job's host. */
        'join-host-key': string;
        /** @description Chosen by the job at its start. */
        'join-process': string;
        /** @description Proves which cluster sends the request. Its digest is `join.id` of the definition. */
        'join-secret': string;
      };
      path: {
        /** @description The name of a cluster. */
        cluster: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The WebSocket is open. */
      101: {
        headers: {
          [name: string]: unknown;
        };
        content?: never;
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `join.other-etcd`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readJoinManifest: {
    parameters: {
      query?: {
        /** @description Default: the name that kubeadm has for the cluster. */
        cluster?: string;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The manifest. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/yaml': string;
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listOpenProblems: {
    parameters: {
      query?: {
        /** @description Only the problems that affect this cluster. */
        cluster?: string;
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description A page of problems. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['OpenProblemPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `cluster.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  reportProblems: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description Names the reporting component. */
        source: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "items": []
         *     }
         */
        'application/json': components['schemas']['ProblemReport'];
      };
    };
    responses: {
      /** @description The report is stored. */
      204: {
        headers: {
          [name: string]: unknown;
        };
        content?: never;
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  previewSchedule: {
    parameters: {
      query?: {
        cron?: string;
        timeZone?: string;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The next five runs, without jitter. The list is empty without `cron`. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['SchedulePreview'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listSchedules: {
    parameters: {
      query?: {
        cluster?: string;
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of schedules, by cluster. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['SchedulePage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readSession: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The session, or the sign-in methods. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Session'] | components['schemas']['SignIn'];
        };
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  beginSession: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "key": "ek_payments_…"
         *     }
         */
        'application/json': components['schemas']['NewSession'];
      };
    };
    responses: {
      /** @description The session. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Session'];
        };
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.other-site`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  endSession: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The session has ended. */
      204: {
        headers: {
          /** @description With `api.openid.signOutAtProvider`: the page that the browser opens to end the session at the provider. */
          'X-Kloset-Sign-Out'?: string;
          [name: string]: unknown;
        };
        content?: never;
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.other-site`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  beginOpenId: {
    parameters: {
      query?: {
        /** @description The console location to return to, as a URL fragment that starts with `#`. */
        return?: string;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description To the provider. */
      303: {
        headers: {
          /** @description The redirect target. */
          Location: string;
          [name: string]: unknown;
        };
        content?: never;
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `openid.none`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `openid.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  finishOpenId: {
    parameters: {
      query?: {
        state?: string;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The user is signed in and redirected to the console. */
      303: {
        headers: {
          /** @description The redirect target. */
          Location: string;
          [name: string]: unknown;
        };
        content?: never;
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.sign-in-failed`, `auth.no-group`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `openid.none`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `openid.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listSnapshots: {
    parameters: {
      query?: {
        cluster?: string;
        /** @description The `next` value of the previous page. */
        cursor?: string;
        label?: string[];
        limit?: number;
        proof?: 'proven' | 'mismatch' | 'unproven';
        /** @description Only snapshots taken at or after this time. */
        since?: string;
        store?: string;
        /** @description Only snapshots taken before this time. */
        until?: string;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of snapshots. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['SnapshotPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readSnapshot: {
    parameters: {
      query?: {
        cluster?: string;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The snapshot. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['SnapshotDetail'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readLookCommands: {
    parameters: {
      query?: {
        /** @description Key and prefix are given in base64. */
        base64?: boolean;
        /** @description The snapshot with the old state. Default: the same snapshot. */
        before?: string;
        /** @description The revision with the old state. */
        beforeRevision?: number;
        /** @description The time of the old state, instead of `beforeRevision`. */
        beforeTime?: string;
        cluster?: string;
        /** @description An etcd key, or a Kubernetes object named as in kubectl. */
        key?: string;
        /** @description A Kubernetes namespace. */
        namespace?: string;
        /** @description Only keys with this prefix. */
        prefix?: string;
        /** @description The revision to read. */
        revision?: number;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description The point in time to read, instead of `revision`. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The commands. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['LookCommands'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  retryCopy: {
    parameters: {
      query?: {
        cluster?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
        /** @description The name of a store in the configuration. */
        store: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The current state of the copy. */
      202: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Copy'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `copy.none`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `copy.not-waiting`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  diffSnapshots: {
    parameters: {
      query?: {
        /** @description `yaml` returns objects as YAML text, without fields that change constantly. */
        as?: 'object' | 'yaml';
        /** @description The key or prefix is base64-encoded, for bytes that are not valid UTF-8. */
        base64?: boolean;
        /** @description The snapshot with the old state, from any cluster that the API key may see. Default: the same snapshot. */
        before?: string;
        /** @description The revision with the old state. Default: the last revision of another snapshot, or the first revision of the same one. */
        beforeRevision?: number;
        /** @description The time of the old state, instead of `beforeRevision`. */
        beforeTime?: string;
        cluster?: string;
        /** @description Omits `before` and `after`. No values are returned, so no audit event is emitted. */
        keysOnly?: boolean;
        /** @description Only the objects in this Kubernetes namespace, and the Namespace itself. */
        namespace?: string;
        /** @description Includes events, leases, heartbeats and similar constant changes. */
        noise?: boolean;
        /** @description Only keys with this prefix, such as `/registry/deployments/shop/`. Default: all keys. */
        prefix?: string;
        /** @description The revision to read, from the snapshot or the change log after it. Default: the snapshot’s last revision, or the newest stored write for `latest`. */
        revision?: number;
        /** @description Includes the values of Secrets, which are otherwise masked. The API key needs `showSecrets`. */
        showSecrets?: boolean;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description The point in time to read, instead of `revision`. `latest` then means the first snapshot that covers this time, or else the last one before it. `X-Kloset-Moment` reports how exact the match is. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The changes. */
      200: {
        headers: {
          /** @description Present if the request had `time` or `beforeTime`. It gives the `revision` at that time, when that revision was `written` (as exactly as is known), and when the `next` write happened, if known. If write times are uncertain, `uncertain-up-to` is the highest revision that may also be from before that time. The state can be up to `uncertainty-seconds` older than the time. For the newest stored write, `follower-seen` is when the follower last had every write. */
          'X-Kloset-Moment'?: string;
          [name: string]: unknown;
        };
        content: {
          'application/jsonl': string;
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.no-secrets`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  downloadSnapshot: {
    parameters: {
      query?: {
        /** @description The key or prefix is base64-encoded, for bytes that are not valid UTF-8. */
        base64?: boolean;
        /** @description Raises the revision in the file by this amount, and marks all earlier revisions as compacted. Use it for k3s, RKE2 and Talos, whose own restore does not bump the revision. Kubernetes needs 1000000000. By default the file is not bumped, and the command in `X-Kloset-Restore-Command` bumps it if needed. */
        bumpRevision?: number;
        cluster?: string;
        /** @description Only keys with this prefix, such as `/tenant-a/`, for a separate etcd. Users and roles are omitted. Default: all keys. */
        prefix?: string;
        /** @description The revision to restore, from the snapshot or the change log after it. Users, roles and alarms have no history and come from the snapshot. A lease that has expired since is recreated for an hour. Default: the snapshot’s last revision, or for `latest` the newest stored write. */
        revision?: number;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description The point in time to restore, instead of `revision`. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The file. */
      200: {
        headers: {
          /** @description The name of the file. */
          'Content-Disposition': string;
          /** @description Bytes of the file. */
          'Content-Length': string;
          /** @description Present if the request had `time` or `beforeTime`. It gives the `revision` at that time, when that revision was `written` (as exactly as is known), and when the `next` write happened, if known. If write times are uncertain, `uncertain-up-to` is the highest revision that may also be from before that time. The state can be up to `uncertainty-seconds` older than the time. For the newest stored write, `follower-seen` is when the follower last had every write. */
          'X-Kloset-Moment'?: string;
          /** @description The complete `etcdutl snapshot restore` command, in UTF-8. Every member of the new cluster needs the same file, token and bump, and its own name and peer URLs. For several members, `NAME` and `HOST` are placeholders. Each response has a new token, so use one response’s command for all members. */
          'X-Kloset-Restore-Command': string;
          /** @description The hash that `etcdutl snapshot status` must print for the file, in hex. */
          'X-Kloset-Status-Hash': string;
          /** @description Whether etcd’s own hashes confirm the data. `latest` is refused if they contradict it, but a named snapshot is sent. */
          'X-Kloset-Verification': 'verified' | 'unverified' | 'mismatch';
          [name: string]: unknown;
        };
        content: {
          'application/octet-stream': string;
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `look.no-such-key`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `restore.opaque`, `restore.not-equal`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `restore.bad-bump`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  exportObjects: {
    parameters: {
      query?: {
        /** @description Includes objects that controllers recreate, such as the ReplicaSets and Pods of Deployments. */
        all?: boolean;
        /** @description The key or prefix is base64-encoded, for bytes that are not valid UTF-8. */
        base64?: boolean;
        cluster?: string;
        /** @description Only the objects in this Kubernetes namespace, and the Namespace itself. */
        namespace?: string;
        /** @description Only keys with this prefix, such as `/registry/deployments/shop/`. Default: all keys. */
        prefix?: string;
        /** @description The revision to read, from the snapshot or the change log after it. Default: the snapshot’s last revision, or the newest stored write for `latest`. */
        revision?: number;
        /** @description Includes the values of Secrets, which are otherwise masked. The API key needs `showSecrets`. */
        showSecrets?: boolean;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description The point in time to read, instead of `revision`. `latest` then means the first snapshot that covers this time, or else the last one before it. `X-Kloset-Moment` reports how exact the match is. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The archive. */
      200: {
        headers: {
          /** @description The name of the file. */
          'Content-Disposition': string;
          /** @description Present if the request had `time` or `beforeTime`. It gives the `revision` at that time, when that revision was `written` (as exactly as is known), and when the `next` write happened, if known. If write times are uncertain, `uncertain-up-to` is the highest revision that may also be from before that time. The state can be up to `uncertainty-seconds` older than the time. For the newest stored write, `follower-seen` is when the follower last had every write. */
          'X-Kloset-Moment'?: string;
          [name: string]: unknown;
        };
        content: {
          'application/x-tar': string;
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.no-secrets`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `look.no-such-key`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`, `look.several-clusters`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readKeyHistory: {
    parameters: {
      query: {
        /** @description The key or prefix is base64-encoded, for bytes that are not valid UTF-8. */
        base64?: boolean;
        cluster?: string;
        /** @description The etcd key. */
        key: string;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The history of the key. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeyHistory'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `look.no-such-key`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `storage.frozen`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  countSnapshotKeys: {
    parameters: {
      query?: {
        cluster?: string;
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of prefixes. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeyPrefixPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.incomplete`, `snapshot.frozen`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listSnapshotLevels: {
    parameters: {
      query?: {
        /** @description The key or prefix is base64-encoded, for bytes that are not valid UTF-8. */
        base64?: boolean;
        cluster?: string;
        /** @description Only keys that contain this text, ignoring case. */
        contains?: string;
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
        /** @description Only keys with this prefix, such as `/registry/deployments/shop/`. Default: all keys. */
        prefix?: string;
        /** @description Lists every key instead of one level. */
        recursive?: boolean;
        /** @description The revision to read, from the snapshot or the change log after it. Default: the snapshot’s last revision, or the newest stored write for `latest`. */
        revision?: number;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description The point in time to read, instead of `revision`. `latest` then means the first snapshot that covers this time, or else the last one before it. `X-Kloset-Moment` reports how exact the match is. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of keys and prefixes. */
      200: {
        headers: {
          /** @description Present if the request had `time` or `beforeTime`. It gives the `revision` at that time, when that revision was `written` (as exactly as is known), and when the `next` write happened, if known. If write times are uncertain, `uncertain-up-to` is the highest revision that may also be from before that time. The state can be up to `uncertainty-seconds` older than the time. For the newest stored write, `follower-seen` is when the follower last had every write. */
          'X-Kloset-Moment'?: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeyLevelPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readManifest: {
    parameters: {
      query: {
        /** @description The key or prefix is base64-encoded, for bytes that are not valid UTF-8. */
        base64?: boolean;
        cluster?: string;
        /** @description An etcd key, or a Kubernetes object named as in kubectl. */
        key: string;
        /** @description The namespace of an object named as in kubectl. Default: `default`. */
        namespace?: string;
        /** @description The revision to read, from the snapshot or the change log after it. Default: the snapshot’s last revision, or the newest stored write for `latest`. */
        revision?: number;
        /** @description Includes the values of Secrets, which are otherwise masked. The API key needs `showSecrets`. */
        showSecrets?: boolean;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description The point in time to read, instead of `revision`. `latest` then means the first snapshot that covers this time, or else the last one before it. `X-Kloset-Moment` reports how exact the match is. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The manifest. */
      200: {
        headers: {
          /** @description Present if the request had `time` or `beforeTime`. It gives the `revision` at that time, when that revision was `written` (as exactly as is known), and when the `next` write happened, if known. If write times are uncertain, `uncertain-up-to` is the highest revision that may also be from before that time. The state can be up to `uncertainty-seconds` older than the time. For the newest stored write, `follower-seen` is when the follower last had every write. */
          'X-Kloset-Moment'?: string;
          [name: string]: unknown;
        };
        content: {
          'application/yaml': string;
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.no-secrets`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `look.no-such-key`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`, `look.no-object`, `look.masked`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readManifests: {
    parameters: {
      query: {
        /** @description Includes objects that controllers recreate, such as the ReplicaSets and Pods of Deployments. */
        all?: boolean;
        cluster?: string;
        /** @description An etcd key. A key that ends with a slash selects all keys under it. */
        key: string[];
        /** @description The revision to read, from the snapshot or the change log after it. Default: the snapshot’s last revision, or the newest stored write for `latest`. */
        revision?: number;
        /** @description Includes the values of Secrets, which are otherwise masked. The API key needs `showSecrets`. */
        showSecrets?: boolean;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description The point in time to read, instead of `revision`. `latest` then means the first snapshot that covers this time, or else the last one before it. `X-Kloset-Moment` reports how exact the match is. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The manifests. */
      200: {
        headers: {
          /** @description Present if the request had `time` or `beforeTime`. It gives the `revision` at that time, when that revision was `written` (as exactly as is known), and when the `next` write happened, if known. If write times are uncertain, `uncertain-up-to` is the highest revision that may also be from before that time. The state can be up to `uncertainty-seconds` older than the time. For the newest stored write, `follower-seen` is when the follower last had every write. */
          'X-Kloset-Moment'?: string;
          [name: string]: unknown;
        };
        content: {
          'application/yaml': string;
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.no-secrets`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `look.no-such-key`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`, `look.no-object`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listSnapshotNamespaces: {
    parameters: {
      query?: {
        cluster?: string;
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
        /** @description The revision to read, from the snapshot or the change log after it. Default: the snapshot’s last revision, or the newest stored write for `latest`. */
        revision?: number;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of namespaces, sorted by name. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['NamespacePage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  pinSnapshot: {
    parameters: {
      query?: {
        cluster?: string;
        store?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: {
      content: {
        /**
         * @example {
         *       "until": "2027-12-31T00:00:00Z"
         *     }
         */
        'application/json': components['schemas']['PinRequest'];
      };
    };
    responses: {
      /** @description The change was applied. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeeperOrder'];
        };
      };
      /** @description The change is queued for the `store-keeper` service. */
      202: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeeperOrder'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-keeper`, `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `definitions.no-key`, `order.not-authentic`, `redis.unreachable`, `redis.full`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readRecovery: {
    parameters: {
      query?: {
        cluster?: string;
        /** @description The Kubernetes distribution. Default: detected from the snapshot. */
        distribution?: 'kubeadm' | 'k3s' | 'rke2' | 'openshift' | 'talos' | 'etcd';
        /** @description The host to restore first, by member name or address. It can be a new host. Default: the host that the snapshot was taken from. */
        host?: string;
        /** @description The revision to restore, from the snapshot or the change log after it. */
        revision?: number;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description Restores the state at this time, instead of `revision`; `now` is the newest stored write. If only the owner key can resolve the time, the commands contain `--time`, and `revision` in the answer is that of the snapshot. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The recovery procedures. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Recovery'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readRestorePlan: {
    parameters: {
      query?: {
        /** @description A revision that the cluster has reached, although the store may not know of it. */
        aboveRevision?: number;
        /** @description Whether to plan a revision bump always, as `recover` and a RestoreRun do (the default), or only for Kubernetes, as `restore` does. */
        bump?: 'always' | 'kubernetes';
        cluster?: string;
        /** @description The registered cluster to compare the restore point with. */
        into?: string;
        /** @description Whether to restore expired leases (the default), or to end them, as a ticket with `leaseAgeSeconds` does. It has no effect with `prefix`. */
        leases?: 'keep' | 'end';
        /** @description Only keys with this prefix. */
        prefix?: string;
        /** @description The revision to restore. */
        revision?: number;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description The point in time to restore, instead of `revision`. */
        time?: string;
        /** @description Whether to keep the users of the cluster `into`, restore those of the snapshot (the default), or remove all. */
        users?: 'current' | 'snapshot' | 'none';
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The restore point. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['RestorePlan'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `look.no-such-key`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `restore.opaque`, `restore.not-equal`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  planThaw: {
    parameters: {
      query?: {
        cluster?: string;
        days?: number;
        store?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The storage state of the chunks, with estimates. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Thaw'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  thawSnapshot: {
    parameters: {
      query?: {
        cluster?: string;
        store?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "tier": "standard",
         *       "days": 7
         *     }
         */
        'application/json': components['schemas']['ThawRequest'];
      };
    };
    responses: {
      /** @description The current state of the retrieval. */
      202: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Thaw'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `thaw.absent`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `thaw.no-such-tier`, `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `redis.full`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  createTicket: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "purpose": "RestoreRun payments/undo-deletion",
         *       "approvedBy": "kubernetes-admin"
         *     }
         */
        'application/json': components['schemas']['TicketRequest'];
      };
    };
    responses: {
      /** @description The ticket. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Ticket'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `redis.full`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  unpinSnapshot: {
    parameters: {
      query?: {
        cluster?: string;
        store?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The change was applied. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeeperOrder'];
        };
      };
      /** @description The change is queued for the `store-keeper` service. */
      202: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeeperOrder'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-keeper`, `auth.role-needed`, `auth.over-quota`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `definitions.no-key`, `order.not-authentic`, `redis.unreachable`, `redis.full`, `storage.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readKeyValue: {
    parameters: {
      query: {
        /** @description `yaml` returns an object as YAML text. `value` returns the raw value, even for an object. */
        as?: 'object' | 'yaml' | 'value';
        /** @description The key or prefix is base64-encoded, for bytes that are not valid UTF-8. */
        base64?: boolean;
        cluster?: string;
        /** @description An etcd key, or a Kubernetes object named as in kubectl. */
        key: string;
        /** @description The namespace of an object named as in kubectl. Default: `default`. */
        namespace?: string;
        /** @description The revision to read, from the snapshot or the change log after it. Default: the snapshot’s last revision, or the newest stored write for `latest`. */
        revision?: number;
        /** @description Includes the values of Secrets, which are otherwise masked. The API key needs `showSecrets`. */
        showSecrets?: boolean;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
        /** @description The point in time to read, instead of `revision`. `latest` then means the first snapshot that covers this time, or else the last one before it. `X-Kloset-Moment` reports how exact the match is. */
        time?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The value. */
      200: {
        headers: {
          /** @description Present if the request had `time` or `beforeTime`. It gives the `revision` at that time, when that revision was `written` (as exactly as is known), and when the `next` write happened, if known. If write times are uncertain, `uncertain-up-to` is the highest revision that may also be from before that time. The state can be up to `uncertainty-seconds` older than the time. For the newest stored write, `follower-seen` is when the follower last had every write. */
          'X-Kloset-Moment'?: string;
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeyValue'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.no-secrets`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `look.no-such-key`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listKeyVersions: {
    parameters: {
      query: {
        /** @description The key or prefix is base64-encoded, for bytes that are not valid UTF-8. */
        base64?: boolean;
        cluster?: string;
        /** @description The `next` value of the previous page. */
        cursor?: string;
        /** @description An etcd key, or a Kubernetes object named as in kubectl. */
        key: string;
        limit?: number;
        /** @description The namespace of an object named as in kubectl. Default: `default`. */
        namespace?: string;
        /** @description The store to use if several have the snapshot. Default: the first reachable one in the configuration. */
        store?: string;
      };
      header?: never;
      path: {
        /** @description A snapshot id, or `latest` together with the `cluster` parameter. */
        snapshot: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of versions. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['KeyVersionPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`, `auth.role-needed`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `look.no-such-key`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `look.opaque`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listStores: {
    parameters: {
      query?: {
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of stores. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['StorePage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readStore: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a store in the configuration. */
        store: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The store. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Store'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `store.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  createClusterKey: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a store in the configuration. */
        store: string;
      };
      cookie?: never;
    };
    requestBody: {
      content: {
        /**
         * @example {
         *       "cluster": "edge-1"
         *     }
         */
        'application/json': components['schemas']['ClusterKeyRequest'];
      };
    };
    responses: {
      /** @description The cluster is listed after the command has made its first backup. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['ClusterKey'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.limited`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `store.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request timeout: `http.too-slow`. */
      408: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `cluster.exists`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request too large: `http.too-large`. */
      413: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Unsupported media type: `http.wrong-type`. */
      415: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Invalid request: `http.bad-body`. */
      422: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `store.no-key`, `key.wrong-cluster`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readGrowth: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a store in the configuration. */
        store: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description Its sizes. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['StoreGrowth'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.limited`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `store.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readMaintenance: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a store in the configuration. */
        store: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The last runs. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Maintenance'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.limited`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `store.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  runMaintenance: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of a store in the configuration. */
        store: string;
        task: 'prune' | 'check';
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The task is queued or running. */
      202: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Maintenance'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.limited`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `store.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  downloadWithTicket: {
    parameters: {
      query?: never;
      header?: {
        /** @description The ticket. */
        'x-kloset-ticket'?: string;
      };
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The file. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/octet-stream': string;
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `key.needs-owner`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `snapshot.not-found`, `look.no-such-key`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Conflict with the current state: `snapshot.ambiguous`, `snapshot.incomplete`, `snapshot.frozen`, `restore.opaque`, `restore.not-equal`, `moment.compacted`, `moment.ahead`, `moment.no-times`, `moment.none`, `moment.ambiguous`, `moment.doubtful`. */
      409: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `download.too-many`, `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `cluster.unreadable`, `storage.unreachable`, `storage.missing`, `store.not-a-store`, `store.hangs`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  readVersion: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The version. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Version'];
        };
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listWebhooks: {
    parameters: {
      query?: {
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of webhooks, sorted by name. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['WebhookPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.limited`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  testWebhook: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The name of the webhook in the configuration. */
        webhook: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The result of the attempt. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['WebhookTest'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.limited`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `webhook.unknown`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  listDeadLetters: {
    parameters: {
      query?: {
        /** @description The `next` value of the previous page. */
        cursor?: string;
        limit?: number;
      };
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description One page of dead letters. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['DeadLetterPage'];
        };
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.limited`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Request headers too large: `http.headers-too-large`. */
      431: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  retryDeadLetter: {
    parameters: {
      query?: never;
      header?: never;
      path: {
        /** @description The id of the dead letter. */
        letter: string;
      };
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The event was queued again. */
      202: {
        headers: {
          [name: string]: unknown;
        };
        content?: never;
      };
      /** @description Bad request: `http.malformed`, `http.bad-parameter`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Forbidden: `auth.role-needed`, `auth.limited`. */
      403: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Not found: `webhook.no-dead-letter`. */
      404: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`, `redis.full`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
  countWorkers: {
    parameters: {
      query?: never;
      header?: never;
      path?: never;
      cookie?: never;
    };
    requestBody?: never;
    responses: {
      /** @description The kinds of workers, in the order of the pipeline. */
      200: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/json': components['schemas']['Workers'];
        };
      };
      /** @description Bad request: `http.malformed`. */
      400: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Authentication required: `auth.unauthenticated`. */
      401: {
        headers: {
          /** @description `Bearer`. */
          'WWW-Authenticate': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Too many requests: `http.too-many`. */
      429: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Internal server error: `service.failed`. */
      500: {
        headers: {
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
      /** @description Service unavailable: `service.stopping`, `redis.unreachable`. */
      503: {
        headers: {
          /** @description Seconds. */
          'Retry-After': string;
          [name: string]: unknown;
        };
        content: {
          'application/problem+json': components['schemas']['Problem'];
        };
      };
    };
  };
}
