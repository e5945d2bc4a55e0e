import path from 'node:path';
import { run } from '../run.ts';
import { type ProvidedTool, provideTool } from '../tools/provide-tool.ts';

/** The chart of the services. */
export const CHART = path.resolve(import.meta.dirname, '../../../../../charts/etcd-kloset');

/** Labels and annotations that only Helm needs; the manifests in k8s/ have none of them. */
export const HELM_METADATA =
  /^(app\.kubernetes\.io\/(instance|managed-by|version)|helm\.sh\/.+|checksum\/config)$/;

const RELEASE = 'unnamed';
/** Shared, so that concurrent callers build Helm only once. */
let tool: Promise<ProvidedTool> | undefined;

/** Renders the chart with the given values. Object names start with `unnamed-`. */
export async function helmTemplate(values: object, options: readonly string[] = []): Promise<string> {
  const { programs } = await (tool ??= provideTool('helm'));
  const { stdout } = await run(
    programs['helm']!,
    ['template', RELEASE, CHART, '--namespace', 'etcd-kloset', '--values', '-', ...options],
    { input: JSON.stringify({ ...values, fullnameOverride: RELEASE }) },
  );
  return stdout;
}

/**
 * Converts rendered names to those in k8s/. The release name is removed, except that names which could
 * collide with other applications get the prefix `etcd-kloset`.
 */
export function replaceHelmReleaseNames(text: string, prefix = ''): string {
  return text
    .replaceAll(new RegExp(`\\b${RELEASE}-(?=(config|store|redis-config)(?![\\w-]))`, 'g'), 'etcd-kloset-')
    .replaceAll(`${RELEASE}-`, prefix)
    .replaceAll(new RegExp(`(?<=name: )${RELEASE}$`, 'gm'), 'etcd-kloset');
}
