/** Divides the end-to-end tests into suites, and derives from their imports what each suite depends on. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';

/** Tests start helper programs from these folders by path, which no import reveals. */
const SUPPORT = ['test/package.json', 'test/{e2e,shipping}/support/**/*'];
const DOCUMENTS = ['{docs,charts,observability}/**/*'];
const SHIPPED_FILES = ['*', '.dockerignore', '**/*.md', '{.ci,docker,k8s}/**/*', ...DOCUMENTS];

/**
 * Returns each suite's name, its test `files`, the workspace `packages` that it runs, and the patterns of its
 * other `inputs`. Every end-to-end test file is in exactly one suite.
 */
export function listE2eSuites(root) {
  const suites = new Map();
  for (const file of globSync('test/{e2e,shipping}/**/*.e2e-spec.ts', { cwd: root }).sort()) {
    const sources = readWithImports(root, file, new Map());
    const name = chooseSuite(file, sources);
    const suite = suites.get(name) ?? { files: [], sources: new Map() };
    suites.set(name, { files: [...suite.files, file], sources: new Map([...suite.sources, ...sources]) });
  }
  const apps = globSync('apps/*/package.json', { cwd: root }).map(
    (file) => JSON.parse(readFileSync(path.join(root, file), 'utf8')).name,
  );
  return Array.from(suites, ([name, { files, sources }]) => {
    const text = [...sources.values()].join('\n');
    const programs = ['shipping', 'services'].includes(name) ? apps : ['@etcd-kloset/cli'];
    return {
      name,
      files,
      packages: [...new Set([...programs, ...(text.match(/(?<=from ')@etcd-kloset\/[a-z-]+/g) ?? [])])],
      inputs: [
        ...SUPPORT,
        ...sources.keys(),
        ...(text.includes('/simulation/') ? ['test/simulation/**/*'] : []),
        ...(/['`](\.\.\/)*(docs|charts|observability)[/']/.test(text) ? DOCUMENTS : []),
        ...(name === 'shipping' ? SHIPPED_FILES : []),
      ],
    };
  });
}

function chooseSuite(file, sources) {
  if (file.startsWith('test/shipping/')) return 'shipping';
  if ([...sources.keys()].some((source) => source.includes('/services/'))) return 'services';
  if (file.startsWith('test/e2e/storage/')) return 'storage';
  return /\/(recover|rehearsal)/.test(file) ? 'recovery' : 'cli';
}

/** Adds the text of a file to `sources`, with that of every file that it imports by a relative path. */
function readWithImports(root, file, sources) {
  if (sources.has(file) || !existsSync(path.join(root, file))) return sources;
  const text = readFileSync(path.join(root, file), 'utf8');
  sources.set(file, text);
  for (const [, specifier] of text.matchAll(/(?:from |import[ (])'(\.[^']+\.ts)'/g))
    readWithImports(root, path.posix.join(path.posix.dirname(file), specifier), sources);
  return sources;
}
