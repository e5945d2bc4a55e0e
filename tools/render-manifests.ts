/**
 * Generates the manifests in k8s/ from charts/etcd-kloset, and the chart's copies of files outside it:
 *
 *   npx node tools/render-manifests.ts [FOLDER]   default: this repository
 *
 * Helm's labels and release prefix are removed, so the chart's object RELEASE-api is named `api`.
 */
import { copyFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { CHART, helmTemplate, HELM_METADATA, replaceHelmReleaseNames } from '@etcd-kloset/testing';
import { format } from 'prettier';
import { type Document, isMap, isScalar, parseAllDocuments, parseDocument, visit, type YAMLMap } from 'yaml';

const ROOT = path.resolve(import.meta.dirname, '..');

interface Part {
  /** Maps each file below k8s/ to the chart templates that it contains. */
  readonly files: Readonly<Record<string, readonly string[]>>;
  readonly values?: object;
  /**
   * A prefix for object names. By default, only cluster-wide objects and those named in the configuration
   * have one.
   */
  readonly prefix?: string;
}

const ORIGIN = '# Generated from charts/etcd-kloset by tools/render-manifests.ts. Edit the chart instead.';
const REMOTE = { stores: { s3: { url: 's3://bucket/store' }, sftp: { url: 'sftp://host/store' } } };
const SHARED = { accessModes: ['ReadWriteMany'] };

const PARTS: readonly Part[] = [
  {
    files: {
      'base/services.yaml': [
        'service-accounts',
        'api',
        'snapshot-worker',
        'chunk-worker',
        'storage-writer',
        'services',
        'disruption-budgets',
      ],
      'base/network-policies.yaml': ['network-policies'],
    },
    values: { persistence: SHARED, networkPolicy: { wholeNamespace: true } },
  },
  { files: { 'overlays/small/store.yaml': ['store'] } },
  {
    files: {
      'components/store-keeper/store-keeper.yaml': ['store-keeper'],
      'components/drill-worker/drill-worker.yaml': ['drill-worker'],
      'components/follower/follower.yaml': ['follower'],
    },
    values: {
      persistence: SHARED,
      maintenance: { enabled: true },
      drillWorker: { enabled: true },
      follower: { enabled: true },
    },
  },
  {
    files: { 'components/controller/controller.yaml': ['custom-resources', 'controller'] },
    values: {
      persistence: SHARED,
      controller: { enabled: true, config: { apiUrl: 'https://api:80' } },
    },
    prefix: 'etcd-kloset-',
  },
  {
    files: { 'components/wide/store.yaml': ['store'] },
    values: {
      persistence: { ...SHARED, storageClass: '-', volumeName: 'etcd-kloset-store', size: '500Gi' },
    },
  },
  {
    files: { 'components/keda/scaled-objects.yaml': ['scaled-objects'] },
    values: { autoscaling: { enabled: true, type: 'keda' } },
  },
  {
    files: { 'components/hpa/autoscalers.yaml': ['autoscalers'] },
    values: { autoscaling: { enabled: true, type: 'hpa' } },
  },
  {
    files: {
      'components/remote-stores/network-policies.yaml': ['remote-stores'],
      'components/pod-identity/network-policy.yaml': ['pod-identity'],
      'components/machine-identity/network-policy.yaml': ['machine-identity'],
    },
    values: { config: REMOTE, networkPolicy: { identity: ['pod', 'machine'] } },
  },
  {
    files: { 'overlays/redis/redis.yaml': ['redis', 'redis-network-policy'] },
    values: { redis: { enabled: true } },
  },
  {
    files: {
      'overlays/monitoring/monitors.yaml': ['monitors'],
      'overlays/monitoring/prometheus-rule.yaml': ['prometheus-rule'],
    },
    // The kustomization adds the label by which Prometheus selects these objects.
    values: {
      serviceMonitor: { enabled: true, labels: null },
      prometheusRule: { enabled: true, labels: null },
    },
    prefix: 'etcd-kloset-',
  },
];

/**
 * Maps each configuration file to the chart examples that are merged into the chart's default configuration.
 */
const CONFIGURATIONS: Readonly<Record<string, readonly string[]>> = {
  'base/etcd-kloset.yaml': ['clusters'],
  'overlays/replicated/etcd-kloset.yaml': ['clusters', 'replicated'],
  'overlays/s3/etcd-kloset.yaml': ['clusters', 's3'],
  'example/etcd-kloset.yaml': ['clusters'],
};

/** The chart has copies of these files. Flux drops symbolic links, and kustomize reads no file outside its own folder. */
const COPIED_INTO_CHART = [
  'observability/alerts.yaml',
  'observability/dashboard.json',
  'k8s/overlays/redis/redis.conf',
];

/** Returns the content of every generated file, by its path in the repository. */
async function renderFiles(): Promise<ReadonlyMap<string, string>> {
  const files = new Map<string, string>();
  for (const part of PARTS) {
    const rendered = await renderPart(part);
    for (const [file, templates] of Object.entries(part.files)) {
      const text = templates.map((template) => rendered.get(template)!).join('---\n');
      files.set(`k8s/${file}`, await formatYaml(`${ORIGIN}\n${text}`));
    }
  }
  for (const [file, examples] of Object.entries(CONFIGURATIONS)) {
    files.set(`k8s/${file}`, await formatYaml(await renderConfiguration(file, examples)));
  }
  return files;
}

/** Returns the rendered text of each template, without Helm's metadata. */
async function renderPart({ files, values = {}, prefix }: Part): Promise<Map<string, string>> {
  const only = Object.values(files)
    .flat()
    .flatMap((template) => ['--show-only', `templates/${template}.yaml`]);
  const text = await helmTemplate(values, only);
  const templates = new Map<string, string>();
  for (const part of text.split(/^---\n# Source: /m).slice(1)) {
    const end = part.indexOf('\n');
    const template = path.basename(part.slice(0, end), '.yaml');
    const plain = replaceHelmReleaseNames(part.slice(end + 1), prefix);
    const objects = parseAllDocuments(plain).map((document) =>
      removeHelmMetadata(document).toString({ lineWidth: 0 }),
    );
    templates.set(template, [templates.get(template), ...objects].filter(Boolean).join('---\n'));
  }
  return templates;
}

/** Removes the labels and annotations that only Helm needs. */
function removeHelmMetadata(document: Document): Document {
  visit(document, {
    Pair: (_, { key, value }) => {
      if (isScalar(key) && HELM_METADATA.test(String(key.value))) return visit.REMOVE;
      if (!isMap(value) || !isScalar(key) || !/^(labels|annotations)$/.test(String(key.value)))
        return undefined;
      const left = value.items.filter((pair) => !HELM_METADATA.test(String(pair.key)));
      return left.length === 0 ? visit.REMOVE : undefined;
    },
  });
  return document;
}

/** Returns a complete configuration file, with the comments from values.yaml. */
async function renderConfiguration(file: string, examples: readonly string[]): Promise<string> {
  const [own, ...more] = await Promise.all(
    ['values.yaml', ...examples.map((name) => `examples/${name}.yaml`)].map(async (name) => {
      const values = parseDocument(await readFile(path.join(CHART, name), 'utf8'));
      return values.get('config') as YAMLMap;
    }),
  );
  for (const each of more) mergeInto(own!, each);
  const text = parseDocument('{}');
  text.contents = own! as never;
  const rendered = text.toString({ lineWidth: 0 });
  const folder = path.relative(path.dirname(path.join(ROOT, 'k8s', file)), ROOT);
  // The example's instructions create the Secret for cluster definitions, so the example enables that
  // section.
  const fileText = file.startsWith('example/') ? uncommentDefinitions(rendered) : rendered;
  return `# yaml-language-server: $schema=${folder}/docs/etcd-kloset.schema.json\n${fileText}`;
}

/** Uncomments the section about cluster definitions. */
function uncommentDefinitions(configuration: string): string {
  const [, lines] = /^# Once the Secret .*\n((?:# .*\n)+)/m.exec(configuration)!;
  return configuration.replace(/^# Once the Secret .*\n(?:# .*\n)+/m, lines!.replaceAll(/^# /gm, ''));
}

function mergeInto(target: YAMLMap, more: YAMLMap): void {
  for (const { key, value } of more.items) {
    const existing = target.get(key, true);
    if (isMap(existing) && isMap(value) && existing.items.length > 0) mergeInto(existing, value);
    else target.set(key, value);
  }
}

async function formatYaml(text: string): Promise<string> {
  const options = JSON.parse(await readFile(path.join(ROOT, '.prettierrc.json'), 'utf8')) as object;
  return format(text, { ...options, parser: 'yaml' });
}

const [folder = ROOT] = process.argv.slice(2);
const chartFiles = path.join(folder, path.relative(ROOT, CHART), 'files');
await mkdir(chartFiles, { recursive: true });
for (const file of COPIED_INTO_CHART)
  await copyFile(path.join(ROOT, file), path.join(chartFiles, path.basename(file)));
for (const [file, text] of await renderFiles()) {
  await mkdir(path.dirname(path.join(folder, file)), { recursive: true });
  await writeFile(path.join(folder, file), text);
}
