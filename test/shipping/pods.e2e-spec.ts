import { describeWith } from '@etcd-kloset/testing';
import { buildConfigurationFromObject } from '@etcd-kloset/platform';
import { type Container, type Labels, selects } from './support/kube-object.ts';
import { buildKustomizations } from './support/kustomize.ts';
import { type Pod, listPods } from './support/pods.ts';

/**
 * A service exits by force this long after its drain timeout: see libs/services/platform/src/service/run-service.ts.
 */
const BEYOND_DRAIN_MS = 15_000;
/**
 * The only kustomization that uses the node: an init container copies certificates that only root can read.
 */
const USES_NODE = 'cronjob/control-plane';
const UID_OF_IMAGES = 65532;

await describeWith(buildKustomizations(), 'every pod for Kubernetes', (kustomizations) => {
  const pods = kustomizations.flatMap(({ name, objects }) =>
    listPods(objects).map((pod) => ({ of: name, who: `${pod.owner} of ${name}`, pod })),
  );
  const containers = pods.flatMap(({ who, of, pod }) =>
    [...(pod.spec.initContainers ?? []), ...pod.spec.containers].map((container) => ({
      who,
      of,
      pod,
      container,
    })),
  );

  it('is covered by these tests', () => {
    expect(new Set(pods.map(({ pod }) => pod.name))).toEqual(
      new Set([
        ...['api', 'snapshot-worker', 'chunk-worker', 'storage-writer'],
        ...['redis', 'etcd-backup', 'store-carrier', 'locks-keeper'],
      ]),
    );
  });

  it.each(pods)('runs as a non-root user: $who', ({ pod: { spec } }) => {
    const { runAsNonRoot, runAsUser, seccompProfile } = spec.securityContext!;
    expect({ runAsNonRoot, seccompProfile }).toEqual({
      runAsNonRoot: true,
      seccompProfile: { type: 'RuntimeDefault' },
    });
    expect(runAsUser).toBeGreaterThan(0);
  });

  it.each(pods.filter(({ of }) => of !== USES_NODE))(
    'shares nothing with its node: $who',
    ({ pod: { spec } }) => {
      expect([spec.hostNetwork, spec.hostPID, spec.hostIPC]).toEqual([undefined, undefined, undefined]);
      expect((spec.volumes ?? []).filter(({ hostPath }) => hostPath !== undefined)).toEqual([]);
    },
  );

  it('uses root only to copy certificates from the node', () => {
    const roots = containers.filter(({ container }) => container.securityContext?.runAsUser === 0);
    expect(
      roots.map(({ of, container }) => ({ of, name: container.name, command: container.command?.[0] })),
    ).toEqual([{ of: USES_NODE, name: 'certificates', command: 'install' }]);
    const [{ pod }] = roots as [(typeof roots)[number]];
    const ofNode = (pod.spec.volumes ?? [])
      .filter(({ hostPath }) => hostPath !== undefined)
      .map(({ name }) => name);
    const seen = pod.spec.containers.flatMap(({ volumeMounts = [] }) => volumeMounts.map(({ name }) => name));
    expect(seen.filter((name) => ofNode.includes(name))).toEqual([]);
  });

  it.each(pods)('gets no service account token: $who', ({ pod: { spec } }) => {
    expect(spec.automountServiceAccountToken).toBe(false);
    expect(spec.serviceAccountName).toBeDefined();
  });

  it.each(containers)('has no privileges and a read-only root: $container.name, $who', ({ container }) => {
    const { privileged, ...securityContext } = container.securityContext!;
    expect(privileged).toBeUndefined();
    expect(securityContext).toMatchObject({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
    });
    expect(securityContext.capabilities).toEqual({ drop: ['ALL'] });
  });

  it.each(containers)('declares resource requests and limits: $container.name, $who', ({ container }) => {
    const { requests = {}, limits = {} } = container.resources ?? {};
    expect(Object.keys(requests).sort()).toEqual(['cpu', 'ephemeral-storage', 'memory']);
    expect(Object.keys(limits).sort()).toEqual(['ephemeral-storage', 'memory']);
    for (const resource of ['memory', 'ephemeral-storage']) {
      expect(bytes(limits[resource]!)).toBeGreaterThanOrEqual(bytes(requests[resource]!));
    }
  });

  it.each(containers)(
    'has an ephemeral storage limit that covers its emptyDir volumes: $container.name, $who',
    (each) => {
      const mounted = new Set((each.container.volumeMounts ?? []).map(({ name }) => name));
      // Volumes in memory do not count as ephemeral storage.
      const sum = (each.pod.spec.volumes ?? [])
        .filter(
          ({ name, emptyDir }) => mounted.has(name) && emptyDir !== undefined && emptyDir.medium !== 'Memory',
        )
        .reduce((total, { emptyDir }) => total + bytes(emptyDir!.sizeLimit!), 0);
      expect(bytes(each.container.resources!.limits!['ephemeral-storage']!)).toBeGreaterThanOrEqual(sum);
    },
  );

  it.each(containers.filter(isService))(
    'enforces its spool limit itself, because the kubelet does not count unlinked files: $container.name, $who',
    ({ container, pod }) => {
      const { value } = container.env!.find(({ name }) => name === 'ETCD_KLOSET_LIMITS_SPOOL_BYTES')!;
      const { emptyDir } = pod.spec.volumes!.find(({ name }) => name === 'spool')!;
      expect(bytes(value!.replace(/B$/, ''))).toBe(bytes(emptyDir!.sizeLimit!));
    },
  );

  it.each(containers)('pins its image to a version: $container.image, $who', ({ container: { image } }) => {
    const [, tag] = /:([^/:@]+)(@sha256:[0-9a-f]{64})?$/.exec(image!) ?? [];
    expect(tag).toMatch(/\d+\.\d+\.\d+/);
  });

  it.each(containers.filter(({ pod }) => pod.kind !== 'CronJob' && pod.kind !== 'Pod'))(
    'has startup, liveness and readiness probes: $container.name, $who',
    ({ container }) => {
      for (const probe of [container.startupProbe, container.livenessProbe, container.readinessProbe]) {
        const port = probe?.httpGet?.port ?? probe?.tcpSocket?.port;
        expect(container.ports!.map(({ name }) => name)).toContain(port);
      }
    },
  );

  it.each(containers.filter(isService))(
    'is probed on its operations port: $container.name, $who',
    ({ container }) => {
      const { startupProbe, livenessProbe, readinessProbe, ports } = container;
      expect(startupProbe?.httpGet).toEqual({ path: '/healthz', port: 'ops' });
      expect(livenessProbe?.httpGet).toEqual({ path: '/healthz', port: 'ops' });
      expect(readinessProbe?.httpGet).toEqual({ path: '/readyz', port: 'ops' });
      expect(ports).toContainEqual({ name: 'ops', containerPort: buildConfigurationFromObject({}).ops.port });
    },
  );

  it.each(pods.filter(isService))(
    'has a grace period that is longer than its drain: $who',
    ({ pod: { spec } }) => {
      const { drain: drainMs } = buildConfigurationFromObject({}).limits;
      const answersOnMs = Math.max(...spec.containers.map(preStopSeconds)) * 1000;
      expect(spec.terminationGracePeriodSeconds! * 1000).toBeGreaterThan(
        answersOnMs + drainMs + BEYOND_DRAIN_MS,
      );
    },
  );

  it('keeps serving for a few seconds after termination begins, if a Service routes to it', () => {
    const reached = kustomizations.flatMap(({ name, objects }) => {
      const selectors = objects
        .filter(({ kind }) => kind === 'Service')
        .map(({ spec }) => ({ matchLabels: spec!['selector'] as Labels }));
      return pods.filter(
        ({ of, pod }) =>
          of === name && isService({ pod }) && selectors.some((each) => selects(each, pod.labels)),
      );
    });
    expect(new Set(reached.map(({ pod }) => pod.name))).toEqual(new Set(['api']));
    for (const { pod } of reached) {
      for (const container of pod.spec.containers)
        expect(preStopSeconds(container)).toBeGreaterThanOrEqual(5);
    }
  });

  it.each(containers.filter((each) => each.pod.name !== 'redis'))(
    'can write only to the folders that the image expects, and mounts secrets read-only: $container.name, $who',
    ({ pod, container }) => {
      const writable = (container.volumeMounts ?? []).filter(({ readOnly }) => readOnly !== true);
      const allowed = [
        '/var/spool/etcd-kloset',
        '/var/cache/etcd-kloset',
        '/tmp',
        '/var/lib/etcd-kloset',
        '/certificates',
      ];
      expect(
        writable.map(({ mountPath }) => mountPath).filter((folder) => !allowed.includes(folder)),
      ).toEqual([]);
      const volumes = new Map((pod.spec.volumes ?? []).map((volume) => [volume.name, volume]));
      for (const { name, readOnly } of container.volumeMounts ?? []) {
        const volume = volumes.get(name)!;
        if (volume.secret ?? volume.projected ?? volume.configMap ?? volume.hostPath)
          expect(readOnly).toBe(true);
      }
      expect(pod.spec.securityContext).toMatchObject({ runAsUser: UID_OF_IMAGES, fsGroup: UID_OF_IMAGES });
    },
  );

  it.each(pods)('mounts exactly the volumes that it declares: $who', ({ pod: { kind, spec } }) => {
    const mounts = [...(spec.initContainers ?? []), ...spec.containers].flatMap(
      (each) => each.volumeMounts ?? [],
    );
    const claims = kind === 'StatefulSet' ? ['data'] : [];
    expect(new Set(mounts.map(({ name }) => name))).toEqual(
      new Set([...(spec.volumes ?? []).map(({ name }) => name), ...claims]),
    );
  });

  it.each(pods.filter(({ pod }) => ['api', 'snapshot-worker'].includes(pod.name)))(
    'sees the certificates of a new cluster without a restart: $who',
    ({ pod: { spec } }) => {
      const { name, subPath } = spec.containers[0]!.volumeMounts!.find(
        ({ mountPath }) => mountPath === buildConfigurationFromObject({}).secrets.folder,
      )!;
      // Kubernetes never updates a subPath mount.
      expect(subPath).toBeUndefined();
      const sources = spec.volumes!.find((volume) => volume.name === name)!.projected!.sources!;
      // Whole Secrets are projected, and some of them may be created later.
      expect(sources.length).toBeGreaterThan(1);
      for (const { secret } of sources) expect(secret).toEqual({ name: secret!.name, optional: true });
    },
  );

  it('has no writer key if it only uploads encrypted chunks', () => {
    const writers = pods.filter(({ pod }) => pod.name === 'storage-writer');
    expect(writers.length).toBeGreaterThan(0);
    for (const { pod } of writers) {
      const secrets = (pod.spec.volumes ?? []).flatMap(({ secret }) => secret?.secretName ?? []);
      // The credentials of a store's server do not decrypt anything in the store.
      expect(secrets.filter((name) => name !== 'etcd-kloset-remote-stores')).toEqual(['etcd-kloset-redis']);
    }
  });
});

function isService({ pod }: { readonly pod: Pod }): boolean {
  return pod.kind === 'Deployment';
}

/** The seconds between the start of termination and SIGTERM. */
function preStopSeconds({ lifecycle }: Container): number {
  const command = lifecycle?.preStop?.exec?.command;
  if (command === undefined) return 0;
  expect(command).toEqual(['sleep', expect.stringMatching(/^\d+$/)]);
  return Number(command[1]);
}

function bytes(quantity: string | number): number {
  const [, digits, unit = ''] = /^(\d+)(Ki|Mi|Gi|Ti)?$/.exec(String(quantity)) ?? [];
  if (digits === undefined) throw new Error(`${quantity} is not a valid size`);
  return Number(digits) * 1024 ** ['', 'Ki', 'Mi', 'Gi', 'Ti'].indexOf(unit);
}
