/**
 * The template for `apps/<service>/dist/main.js`. It checks the Node version before it loads the service,
 * which would fail with a SyntaxError on an old Node.
 */
if (Number.parseInt(process.versions.node) < 26) {
  console.error(
    `etcd-kloset needs Node 26 or later, and this is Node ${process.versions.node}. ` +
      'In the repository, use node_modules/.bin/node.',
  );
  process.exitCode = 1;
} else {
  // This must load before any bundle chunk that uses decorators.
  await import('./reflect-metadata.js');
  await import('./the-service.js');
}
