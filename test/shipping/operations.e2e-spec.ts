import { existsSync, globSync } from 'node:fs';
import { parse } from 'yaml';
import { configurationJsonSchema } from '@etcd-kloset/platform';
import { findCommands, readHelp, parseSubcommand } from './support/commands.ts';
import { type KubeObject } from './support/kube-object.ts';
import { validateObjects } from './support/kube-schemas.ts';
import { inRepository, text } from './support/repository.ts';

const kustomize = text('docs/reference/kustomize.md');
const kubernetes = text('docs/services/kubernetes.md') + text('docs/services/chart.md') + kustomize;
const operations = text('docs/reference/compose.md') + text('docs/services/operations.md') + kubernetes;
const runbook = text('docs/runbook.md');
const headings = [...runbook.matchAll(/^#+ (.+)$/gm)].map(([, heading]) => heading!);

interface Rule {
  readonly alert: string;
  readonly annotations: { readonly runbook: string };
}
const alerts = (parse(text('observability/alerts.yaml')) as { groups: { rules: Rule[] }[] }).groups.flatMap(
  ({ rules }) => rules,
);

describe('docs/runbook.md', () => {
  it.each(alerts)('has the section that the alert $alert links to', ({ alert, annotations }) => {
    expect(headings).toContain(alert);
    const [file, anchor] = annotations.runbook.split('#');
    expect([file, anchor]).toEqual(['docs/runbook.md', alert.toLowerCase()]);
  });

  it('has commands in every section', () => {
    const sections = runbook.split('\n## ').slice(1);
    for (const section of sections) expect(section).toContain('```sh\n');
  });

  it('has no section for an unknown alert', () => {
    const known = alerts.map(({ alert }) => alert);
    expect(headings.filter((heading) => heading.startsWith('Kloset') && !known.includes(heading))).toEqual(
      [],
    );
  });
});

describe('the pages on the services', () => {
  it('mention only files and folders that exist', () => {
    const named = [...operations.matchAll(/\b(?:k8s|observability|libs|docker)\/[\w./-]*\w/g)].map(
      // The reader creates k8s/mine as a copy of the example.
      ([name]) => name.replace('k8s/mine', 'k8s/example'),
    );
    expect([...new Set(named)].filter((name) => !existsSync(inRepository(name)))).toEqual([]);
    expect(named).toEqual(
      expect.arrayContaining(
        ['small', 'large', 'large-hpa', 's3', 'replicated', 'redis', 'monitoring'].map(
          (overlay) => `k8s/overlays/${overlay}`,
        ),
      ),
    );
  });

  it.each(
    [...(operations + runbook).matchAll(/\b(GET|POST|PUT|DELETE) (\/v1\/[\w/{}-]*)/g)].map(
      ([, method, route]) => ({
        method,
        route,
      }),
    ),
  )('call only existing API routes: $method $route', ({ method, route }) => {
    const routes = globSync('apps/api/src/contract/routes/*.ts', { cwd: inRepository() }).flatMap((file) =>
      [...text(file).matchAll(/method: '(\w+)',\s+path: '([^']+)'/g)].map(
        ([, known, pattern]) =>
          new RegExp(`^${known!.toUpperCase()} ${pattern!.replaceAll(/\{\w+\}/g, '[^/]+')}$`),
      ),
    );
    expect(routes.length).toBeGreaterThan(0);
    expect(routes.filter((known) => known.test(`${method!} ${route!}`))).toHaveLength(1);
  });

  it('warn about turning autoscaling on, and about ElastiCache Serverless', () => {
    // When `replicas` is removed from a Deployment, Kubernetes scales it down to one pod once.
    expect(operations).toMatch(/Turn autoscaling on while no backup runs/);
    // BullMQ, "AWS Elasticache": the serverless version uses an incompatible maxmemory-policy.
    expect(operations).toMatch(/ElastiCache Serverless cannot be used/);
  });

  it('recommend a writer key that works for every cluster', () => {
    const [, section] = text('docs/reference/compose.md').split('## Install with systemd\n');
    expect(section).toMatch(/omit `--cluster`, so that the key works for every cluster/);
  });

  it('mention only existing configuration keys', () => {
    const sections = Object.keys((configurationJsonSchema() as { properties: object }).properties);
    const named = [...(operations + runbook).matchAll(/`((?:\w+\.)+\w+)(?:: [^`]*)?`/g)]
      .map(([, key]) => key!)
      .filter((key) => sections.includes(key.split('.')[0]!));
    expect(named.length).toBeGreaterThan(5);
    expect([...new Set(named)].filter((key) => !hasKey(configurationJsonSchema(), key.split('.')))).toEqual(
      [],
    );
  });
});

describe('the pages of the manual', () => {
  const pages = [
    'README.md',
    ...globSync('docs/{,kubernetes/,stores/,services/,reference/}*.md', { cwd: inRepository() }),
  ];

  it.each([...new Set(pages.flatMap((page) => findCommands(text(page))))])(
    'use only existing commands and options: etcd-kloset %s',
    async (line) => {
      const help = await readHelp(parseSubcommand(line));
      for (const option of line.split(/\s+/).filter((word) => word.startsWith('--'))) {
        expect(help).toMatch(new RegExp(`\\s${option.replace(/^--no-/, '--(no-)?')}\\b`));
      }
    },
  );
});

describe('the installation with kustomize', () => {
  const section = kustomize.slice(0, kustomize.indexOf('## Other CronJobs'));
  const place = (line: string): number => {
    expect(section).toContain(line);
    return section.indexOf(line);
  };

  it('lists its steps in a working order', () => {
    const order = [
      'etcd-kloset init "$KEYS/store"',
      'kubectl apply -f k8s/base/namespace.yaml',
      'create secret generic etcd-kloset-redis',
      'create secret generic etcd-kloset-api-keys',
      'create secret generic etcd-kloset-writer-key',
      'create secret generic etcd-kloset-etcd-clients',
      'cp -r k8s/example k8s/mine',
      'kubectl apply -f k8s/mine/volume.yaml',
      'kubectl -n etcd-kloset apply -f k8s/components/wide/store.yaml',
      'kubectl apply -k k8s/mine/carrier',
      'wait --for=condition=Ready pod/store-carrier',
      'cp "$KEYS/store" store-carrier:/var/lib/etcd-kloset/store',
      'kubectl delete -k k8s/mine/carrier',
      'kubectl apply -k k8s/overlays/redis',
      'kubectl apply -k k8s/mine\n',
      'kubectl apply -k k8s/overlays/monitoring',
    ];
    const places = order.map(place);
    expect(places).toEqual([...places].sort((a, b) => a - b));
  });

  it('lists exactly the files of the example', () => {
    const named = [...section.matchAll(/^\| `([\w/.-]+\.yaml)`/gm)].map(([, file]) => file!);
    const there = globSync('**/*.yaml', { cwd: inRepository('k8s/example') });
    expect(there.filter((file) => !named.includes(file))).toEqual(['cronjob/volume.yaml']);
    expect(named.filter((file) => !there.includes(file))).toEqual([]);
  });

  it('points every image of the example to the one published image', () => {
    const images = ['', 'carrier/', 'cronjob/'].flatMap((folder) => {
      const file = text(`k8s/example/${folder}kustomization.yaml`);
      return (parse(file) as { images: { name: string; newName: string }[] }).images;
    });
    expect(new Set(images.map(({ name }) => name))).toEqual(
      new Set(
        ['api', 'snapshot-worker', 'chunk-worker', 'storage-writer', 'cli'].map(
          (each) => `etcd-kloset/${each}`,
        ),
      ),
    );
    for (const { newName } of images) expect(newName).toBe('registry.example.net/etcd-kloset');
  });

  it.each([
    { volume: 'k8s/example/volume.yaml', claim: 'k8s/components/wide/store.yaml', namespace: 'etcd-kloset' },
    {
      volume: 'k8s/example/cronjob/volume.yaml',
      claim: 'k8s/cronjob/base/store.yaml',
      namespace: 'etcd-kloset-backup',
    },
  ])('has a volume to which the claim $claim binds', async ({ volume: file, claim: claimed, namespace }) => {
    const volume = parse(text(file)) as Volume;
    const claim = parse(text(claimed)) as Claim;
    expect(await validateObjects([volume])).toEqual([]);
    expect(claim.spec.volumeName).toBe(volume.metadata.name);
    expect(volume.spec.claimRef).toEqual({ namespace, name: claim.metadata.name });
    expect(volume.spec.storageClassName).toBe(claim.spec.storageClassName);
    expect(volume.spec.accessModes).toEqual(claim.spec.accessModes);
    expect(parseInt(volume.spec.capacity.storage)).toBeGreaterThanOrEqual(
      parseInt(claim.spec.resources.requests.storage),
    );
    // Deleting a claim must not delete the store, and listings must not be cached.
    expect(volume.spec.persistentVolumeReclaimPolicy).toBe('Retain');
    expect(volume.spec.mountOptions).toContain('actimeo=0');
  });

  it('has a separate volume for each claim', () => {
    const names = ['k8s/example/volume.yaml', 'k8s/example/cronjob/volume.yaml'].map(
      (file) => (parse(text(file)) as Volume).metadata.name,
    );
    expect(new Set(names).size).toBe(2);
  });
});

describe('a command in a container', () => {
  const commands = [
    ...operations.replaceAll(/\\\n\s*/g, ' ').matchAll(/^docker (?:compose )?run --rm .+$/gm),
  ].map(([command]) => command);

  it.each(commands.filter((command) => / --(output|data-dir) /.test(command)))(
    'writes to a mounted folder, as the user that owns the store: %s',
    (command) => {
      const outside = / -v "\$PWD\/out:(\/\w+)"/.exec(command)![1]!;
      const [, , target] = / --(output|data-dir) (\S+)/.exec(command)!;
      expect(target!.startsWith(`${outside}/`)).toBe(true);
      expect(command).not.toContain('--user');
    },
  );

  it('is shown for a file and for a data directory', () => {
    expect(commands.filter((command) => / --(output|data-dir) /.test(command))).toHaveLength(2);
  });
});

describe('the installation with systemd', () => {
  const unit = /```ini\n# \/etc\/systemd\/system\/etcd-kloset@\.service\n([\s\S]*?)```/.exec(operations)![1]!;

  it('starts each service, and gives each a port', () => {
    const services = [...operations.matchAll(/\betcd-kloset@([a-z][\w-]*)/g)].map(([, name]) => name!);
    expect(services).toEqual(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer']);
    const ports = [.../for each in ([^;]+);/.exec(operations)![1]!.matchAll(/([\w-]+)=(\d+)/g)];
    expect(ports.map(([, name]) => name)).toEqual(services);
    expect(new Set(ports.map(([, , port]) => port)).size).toBe(services.length);
    const program = / (apps\/\S+) --config /.exec(unit)![1]!;
    for (const service of services) {
      const built = program.replace('%i', service);
      expect(text('Dockerfile')).toContain(`ENTRYPOINT ["node", "${built}"]`);
      expect(existsSync(inRepository(built.replace('dist/main.js', 'src/main.ts')))).toBe(true);
    }
  });

  it('sets only existing variables, and gives the services time to shut down', () => {
    const configuration = text('docs/reference/configuration.md');
    const variables = [...operations.replace(kubernetes, '').matchAll(/\bETCD_KLOSET_[A-Z_]+/g)].map(
      ([name]) => name,
    );
    expect(variables).toContain('ETCD_KLOSET_LIMITS_SPOOL_FOLDER');
    for (const name of variables) expect(configuration).toContain(`\`${name}\``);
    expect(Number(/TimeoutStopSec=(\d+)/.exec(unit)![1])).toBeGreaterThan(25 + 15);
  });
});

interface Claim {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly volumeName: string;
    readonly storageClassName: string;
    readonly accessModes: readonly string[];
    readonly resources: { readonly requests: { readonly storage: string } };
  };
}
interface Volume extends KubeObject {
  readonly spec: {
    readonly claimRef: unknown;
    readonly storageClassName: string;
    readonly accessModes: readonly string[];
    readonly capacity: { readonly storage: string };
    readonly persistentVolumeReclaimPolicy: string;
    readonly mountOptions: readonly string[];
  } & Record<string, unknown>;
}

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
}

function hasKey(schema: unknown, [key, ...rest]: string[]): boolean {
  if (key === undefined) return true;
  const { properties = {}, additionalProperties } = schema as Schema;
  const next =
    properties[key] ?? (typeof additionalProperties === 'object' ? additionalProperties : undefined);
  return next !== undefined && hasKey(next, rest);
}
