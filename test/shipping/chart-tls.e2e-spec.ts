import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { buildConfigurationFromObject, type Configuration } from '@etcd-kloset/platform';
import { describeWith, helmTemplate, provideTool, run, temporaryFolder } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { parseObjects } from './support/chart.ts';
import { type KubeObject, type PodSpec } from './support/kube-object.ts';
import { readPrintedValues } from './support/manual-values.ts';
import { listPods } from './support/pods.ts';
import { inRepository } from './support/repository.ts';

const folder = temporaryFolder();
const CONTROLLER = { enabled: true, restores: { enabled: true } };

function findPod(objects: readonly KubeObject[], component: string): PodSpec {
  return listPods(objects).find(({ labels }) => labels['app.kubernetes.io/component'] === component)!.spec;
}

function readVariables({ containers }: PodSpec): Record<string, string> {
  return Object.fromEntries(containers[0]!.env!.map(({ name, value = '' }) => [name, value]));
}

/** The settings of the API and the controller, from their variables and the controller's file. */
function loadSettings(objects: readonly KubeObject[]): Configuration {
  const files = objects.flatMap(({ data }) => data?.['etcd-kloset.yaml'] ?? []);
  const environment = {
    ...readVariables(findPod(objects, 'api')),
    ...readVariables(findPod(objects, 'controller')),
  };
  return buildConfigurationFromObject(parse(files.find((file) => /^controller:/m.test(file))!) as object, {
    environment,
  });
}

/** The Secret that a pod mounts at the folder of `file`, and the entries to which the mount is limited. */
function findSecret({ containers, volumes }: PodSpec, file: string): [string, string[] | undefined] {
  const { name } = containers[0]!.volumeMounts!.find(({ mountPath }) => mountPath === path.dirname(file))!;
  const { secretName, items } = volumes!.find((volume) => volume.name === name)!.secret!;
  return [secretName!, items?.map(({ key }) => key)];
}

/** Asserts that the controller and its Jobs use TLS, with a name and a key that the API's certificate has. */
function expectTls(objects: readonly KubeObject[]): void {
  const { api, controller } = loadSettings(objects);
  const { port } = (
    objects.find(({ kind, metadata }) => kind === 'Service' && metadata.name.endsWith('api'))!.spec![
      'ports'
    ] as [{ port: number }]
  )[0];
  const certifiedUrls = api.tls!.hostNames.map((name) => `https://${name}:${port}`);
  expect(certifiedUrls).toContain(controller.apiUrl);
  expect(certifiedUrls).toContain(controller.restores.apiUrl ?? controller.apiUrl);
  expect(controller.apiPublicKeyFile).toBe(`${api.tls!.signingKeyFile}.pub`);
  expect([
    findSecret(findPod(objects, 'api'), api.tls!.signingKeyFile),
    findSecret(findPod(objects, 'controller'), controller.apiPublicKeyFile!),
  ]).toEqual([
    ['etcd-kloset-definitions', undefined],
    ['etcd-kloset-definitions', ['signing.key.pub']],
  ]);
}

await describeWith(
  Promise.all([provideTool('kubectl'), provideTool('helm')]),
  'the controller and its Jobs',
  ([{ programs }]) => {
    it.each([
      ["with the manual's values", readPrintedValues()],
      ['without the setup job, and on another port', { service: { port: 443 } }],
    ])('reach the API over TLS %s', async (_, values) => {
      expectTls(parseObjects(await helmTemplate({ ...values, controller: CONTROLLER })));
    });

    it("reach the API over TLS with kustomize, also with a user's copy of an earlier ConfigMap", async () => {
      const relative = (name: string): string => path.relative(folder, inRepository('k8s', name));
      const configMap = {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: 'etcd-kloset-controller-config' },
        data: { 'etcd-kloset.yaml': 'controller: { apiUrl: "http://api" }' },
      };
      const kustomization = {
        resources: [relative('example')],
        components: [relative('components/controller')],
        patches: [{ patch: JSON.stringify(configMap) }],
      };
      writeFileSync(path.join(folder, 'kustomization.yaml'), JSON.stringify(kustomization));
      expectTls(parseObjects((await run(programs['kubectl']!, ['kustomize', folder])).stdout));
    });

    it('keep the addresses that the values give', async () => {
      const config = { apiUrl: 'https://one.example.net', restores: { apiUrl: 'https://two.example.net' } };
      const objects = parseObjects(await helmTemplate({ controller: { ...CONTROLLER, config } }));
      expect(loadSettings(objects).controller).toMatchObject(config);
    });
  },
);

await describeWith(provideTool('helm'), 'the smoke test', () => {
  it('reaches the API over TLS without a controller', async () => {
    const objects = parseObjects(await helmTemplate(readPrintedValues()));
    expect(readVariables(findPod(objects, 'api'))['ETCD_KLOSET_API_TLS_HOST_NAMES']).toMatch(/^unnamed-api,/);
    expect(findPod(objects, 'smoke-test').containers[0]!.env).toEqual(
      expect.arrayContaining([
        { name: 'API_URL', value: 'https://unnamed-api:80' },
        {
          name: 'API_PUBLIC_KEY',
          valueFrom: { secretKeyRef: { name: 'etcd-kloset-definitions', key: 'signing.key.pub' } },
        },
      ]),
    );
  });
});
