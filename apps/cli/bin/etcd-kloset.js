#!/usr/bin/env node
// The executable that npm links. It uses only ES5 and `import()`, so that an old Node can run it far enough to print a
// useful error.
if (parseInt(process.versions.node, 10) < 26) {
  fail(
    'etcd-kloset needs Node 26 or later, and this is Node ' +
      process.versions.node +
      '. Install a newer Node, or use a package or an archive of the release, which include one.',
  );
} else {
  import('../dist/etcd-kloset.js').catch(function (error) {
    if (error.code !== 'ERR_MODULE_NOT_FOUND' || !/dist.etcd-kloset\.js'/.test(error.message)) throw error;
    fail(
      'etcd-kloset is not built. In a clone, run `npm run build`. If npm installed it from a repository, install scripts ' +
        'were disabled: install it again with `--ignore-scripts=false`.',
    );
  });
}

function fail(sentence) {
  console.error(sentence);
  // For `diff`, exit code 1 means that something differs.
  process.exitCode = process.argv[2] === 'diff' ? 2 : 1;
}
