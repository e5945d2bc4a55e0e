import { globSync } from 'node:fs';
import path from 'node:path';

const ROOT = path.resolve(import.meta.dirname, '../..');

/** A part should take at most this long on two cores, without downloading and building servers. */
export const PART_MINUTES = 20;

/**
 * The campaigns that run every night. `jest.config.js` selects their files. Each file is a
 * part of its own, unless one of these patterns groups it with other short files.
 */
const GROUPS: Readonly<Record<string, Readonly<Record<string, RegExp>>>> = {
  compat: {
    'etcd-versions': /\.int-spec\.ts$|\/(data-dir|older-tool|round-trip)\.compat/,
    kubernetes: /\/(kube-apiserver|kube-data|kubernetes-objects|manifests)\.compat/,
    network: /\/(openid-proxy|proxy|quota)\.compat/,
    upgrade: /\/(joined-clusters|policy|previous-release|upgrade)\.compat/,
  },
  chaos: {
    recover: /\/recover[^/]*\.e2e-spec/,
    memory: /\/(hostile-store|memory)\.chaos/,
  },
  extended: {
    console: /^test\/console\//,
    recover: /\/(recover|restore-plan)[^/]*\.e2e-spec/,
    services: /^test\/e2e\/services\//,
    simulation: /\/(history-|workload-)[^/]*\.e2e-spec/,
    commands: /^test\//,
    libraries: /./,
  },
  fuzz: {
    'store-properties': /^libs\/store\/kloset\//,
    properties: /\.spec\.ts$/,
  },
  image: { image: /\/(image|install)\.image/ },
  cluster: {},
};

export const CAMPAIGNS = Object.keys(GROUPS);

export interface Part {
  readonly name: string;
  /** Paths from the repository's root. */
  readonly files: readonly string[];
}

interface JestConfig {
  readonly projects: readonly { readonly displayName: string; readonly testMatch: readonly string[] }[];
}

/** Returns the test files of each Jest project. */
export async function listProjectFiles(): Promise<Map<string, string[]>> {
  const { default: config } = (await import(path.join(ROOT, 'jest.config.js'))) as { default: JestConfig };
  return new Map(
    config.projects.map(({ displayName, testMatch }) => {
      const patterns = testMatch.map((pattern) => pattern.replace('<rootDir>/', ''));
      return [displayName, globSync(patterns, { cwd: ROOT, exclude: ['**/node_modules'] }).sort()];
    }),
  );
}

/** Divides the files of a campaign into its parts. */
export function divideIntoParts(campaign: string, files: readonly string[]): Part[] {
  const groups = Object.entries(GROUPS[campaign]!);
  const getPartName = (file: string): string =>
    groups.find(([, pattern]) => pattern.test(file))?.[0] ?? path.basename(file).split('.')[0]!;
  return Array.from(Map.groupBy(files, getPartName), ([name, members]) => ({ name, files: members }));
}
