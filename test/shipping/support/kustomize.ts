import { readdirSync, readFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ensureSharedFixtureFolder, provideTool, run } from '@etcd-kloset/testing';
import { parseAllDocuments } from 'yaml';
import { type KubeObject } from './kube-object.ts';
import { inRepository, ROOT } from './repository.ts';

export interface Kustomization {
  /** Below k8s/, such as `overlays/small`. */
  readonly name: string;
  readonly objects: readonly KubeObject[];
}

/** Builds every kustomization in k8s/ as `kubectl apply -k` would. */
export async function buildKustomizations(): Promise<Kustomization[]> {
  const folder = await ensureSharedFixtureFolder('kustomizations', build);
  return JSON.parse(await readFile(path.join(folder, BUILT), 'utf8')) as Kustomization[];
}

const BUILT = 'all.json';

async function build(into: string): Promise<void> {
  const { programs } = await provideTool('kubectl');
  const all = listKustomizations('').map(async (name): Promise<Kustomization> => {
    const { stdout } = await run(programs['kubectl']!, ['kustomize', inRepository('k8s', name)]);
    const objects = parseAllDocuments(stdout).map((document) => document.toJS() as KubeObject);
    return { name, objects };
  });
  await writeFile(path.join(into, BUILT), JSON.stringify(await Promise.all(all)));
}

/** Lists the kustomizations below a folder. Components are skipped, because they cannot be built alone. */
function listKustomizations(folder: string): string[] {
  const here = path.join(ROOT, 'k8s', folder);
  return readdirSync(here, { withFileTypes: true }).flatMap((entry) => {
    if (entry.isDirectory()) return listKustomizations(path.join(folder, entry.name));
    if (entry.name !== 'kustomization.yaml') return [];
    return readFileSync(path.join(here, entry.name), 'utf8').includes('kind: Component') ? [] : [folder];
  });
}
