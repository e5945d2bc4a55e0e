import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { type Metafile } from 'esbuild';

interface PackageJson {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
}

export const NODE = 'Node.js';

/** Returns the folders of the npm packages that the bundles contain. */
export function findBundledPackages(bundles: readonly Metafile[], root: string): string[] {
  const folders = new Set<string>();
  for (const input of bundles.flatMap(({ inputs }) => Object.keys(inputs))) {
    const match = /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//.exec(input);
    if (match !== null) folders.add(path.resolve(root, match[1]!));
  }
  return [...folders].sort();
}

/**
 * Concatenates the names and licence texts of packages.
 *
 * @throws Error if a package declares no licence, because it must not be redistributed
 */
export function formatLicences(folders: readonly string[]): string {
  return folders.map(formatLicence).join('\n');
}

function formatLicence(folder: string): string {
  const packageJson = JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8')) as PackageJson;
  const { name, version, license } = packageJson;
  const licenceFileName = readdirSync(folder).find((entry) => /^(licen[cs]e|copying)/i.test(entry));
  if (license === undefined && licenceFileName === undefined)
    throw new Error(`${name} ${version} names no licence`);
  const text =
    licenceFileName === undefined
      ? `Licence: ${license!} (the package does not include the text)\n`
      : readFileSync(path.join(folder, licenceFileName), 'utf8');
  const title = `${name} ${version}${license === undefined ? '' : ` (${license})`}`;
  return `${'='.repeat(78)}\n${title}\n${'='.repeat(78)}\n${text.trim()}\n`;
}

/** Reads the packages back from the titles of a licence file, each once. */
export function listLicensedPackages(licenceFileText: string): PackageJson[] {
  const packageHeadingMatches = licenceFileText.matchAll(/^={78}\n(\S+) (\S+)(?: \((.*)\))?\n={78}$/gm);
  return [
    ...new Map(
      Array.from(packageHeadingMatches, ([title, name, version, license]) => [
        title,
        { name: name!, version: version!, license },
      ]),
    ).values(),
  ];
}

/** Returns Node's licence file, which also covers Node's own dependencies. */
export function readNodeLicence(folder: string, version: string): string {
  const file = path.join(folder, 'LICENSE');
  if (!existsSync(file)) throw new Error(`there is no LICENSE in the package of Node ${version}`);
  return `${'='.repeat(78)}\n${NODE} ${version}\n${'='.repeat(78)}\n${readFileSync(file, 'utf8').trim()}\n`;
}
