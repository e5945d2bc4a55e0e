import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';

const VERSION = String.raw`\d+\.\d+\.\d+(?:-rc\.\d+)?`;

/** Where the product's version is repeated: in which files, and after which text. */
const REFERENCES: readonly (readonly [files: string, before: string])[] = [
  ['{apps/*,libs/*/*,test}/package.json', '^ {2}"version": "'],
  ['package-lock.json', String.raw`"name": "@?etcd-kloset[^"]*",\s+"version": "`],
  ['{apps,libs/*}/*/src/**/version.ts', "^export const version = '"],
  ['Dockerfile', String.raw`org\.opencontainers\.image\.version="`],
  ['charts/etcd-kloset/Chart.yaml', '^(?:version|appVersion): '],
  ['docs/install.md', '^etcd-kloset '],
  ['k8s/**/kustomization.yaml', String.raw`etcd-kloset(?:/[a-z-]+)?,?\s+newTag: `],
  [
    '{*.md,docker-compose.yml,docker/compose/*.yml,{docs,k8s,charts}/**/*.{md,yaml},{apps,libs/*}/*/README.md}',
    // Image tags, and the file names of packages and archives.
    String.raw`etcd-kloset(?:(?:/[$a-z-]+)?:|_|-(?:client-|jobs-)?)`,
  ],
];

/** These pages name older releases on purpose. */
const HISTORY = /CHANGELOG|upgrad/;

/** Returns the new content of each file whose version differs from the one in the root `package.json`. */
export function findOutdatedVersions(root: string): ReadonlyMap<string, string> {
  const read = (file: string): string => readFileSync(path.join(root, file), 'utf8');
  const { version } = JSON.parse(read('package.json')) as { version: string };
  const updated = new Map<string, string>();
  for (const [files, before] of REFERENCES) {
    for (const file of globSync(files, { cwd: root }).filter((each) => !HISTORY.test(each))) {
      const text = updated.get(file) ?? read(file);
      const fixed = text.replace(
        new RegExp(`(${before})${VERSION}`, 'gm'),
        (_, head: string) => head + version,
      );
      if (fixed !== text) updated.set(file, fixed);
    }
  }
  return updated;
}
