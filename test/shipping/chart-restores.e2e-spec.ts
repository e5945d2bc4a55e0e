import { describeWith, helmTemplate, provideTool } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { parseObjects } from './support/chart.ts';
import { type KubeObject } from './support/kube-object.ts';
import { validateObjects } from './support/kube-schemas.ts';

interface Role extends KubeObject {
  readonly rules?: readonly { readonly resources: readonly string[]; readonly verbs: readonly string[] }[];
  readonly roleRef?: { readonly kind: string; readonly name: string };
}

async function render(restores: object | null | undefined, enabled = true): Promise<Role[]> {
  const config = { rules: [{ namespaces: ['clusters-*'], stores: ['main'], allowRestores: true }] };
  return parseObjects(await helmTemplate({ controller: { enabled, config, restores } }));
}

/** Lists what the bindings of one kind grant, such as `delete jobs`, followed by the namespace of a RoleBinding. */
function listPermissions(objects: readonly Role[], kind: 'ClusterRoleBinding' | 'RoleBinding'): string[] {
  return objects
    .filter((binding) => binding.kind === kind)
    .flatMap(({ roleRef, metadata: { namespace = '' } }) =>
      objects
        .filter((role) => role.kind === roleRef!.kind && role.metadata.name === roleRef!.name)
        .flatMap(({ rules = [] }) => rules)
        .flatMap(({ verbs, resources }) =>
          verbs.flatMap((verb) => resources.map((resource) => `${verb} ${resource} ${namespace}`.trim())),
        ),
    );
}

function readSettings(objects: readonly KubeObject[]): unknown {
  const files = objects.flatMap(({ kind, data = {} }) => (kind === 'ConfigMap' ? Object.values(data) : []));
  const file = files.find((each) => /^controller:/m.test(each))!;
  return (parse(file) as { controller: { restores?: unknown } }).controller.restores;
}

await describeWith(
  provideTool('helm').then(() => Promise.all([render(undefined), render({ enabled: true })])),
  'RestoreRuns in the chart',
  ([off, on]) => {
    it('are off by default, without their resource and their permissions', () => {
      expect(readSettings(off)).toBeUndefined();
      expect(off.filter(({ metadata }) => metadata.name.includes('restore'))).toEqual([]);
      expect(listPermissions(off, 'ClusterRoleBinding').join()).not.toMatch(
        /persistentvolume|jobs|scale|pods|restoreruns/,
      );
    });

    it('stay off if `helm upgrade --reuse-values` omits their section', async () => {
      expect(await render(null)).toEqual(off);
    });

    it('fail to render unless the controller is enabled', async () => {
      await expect(render({ enabled: true }, false)).rejects.toThrow('needs controller.enabled');
    });

    it('bring their resource and its policy, which both outlast the release', async () => {
      const added = on.filter(({ metadata }) => metadata.name.includes('restore'));
      const kept = added.filter(
        ({ metadata }) => metadata.annotations?.['helm.sh/resource-policy'] === 'keep',
      );
      expect(kept.map(({ kind }) => kind).sort()).toEqual([
        ...['CustomResourceDefinition', 'ValidatingAdmissionPolicy', 'ValidatingAdmissionPolicyBinding'],
      ]);
      expect(await validateObjects(added.filter(({ kind }) => kind !== 'CustomResourceDefinition'))).toEqual(
        [],
      );
    });

    it('give the Jobs an image, and an address of the API that works in any namespace', () => {
      expect(readSettings(on)).toEqual({
        enabled: true,
        image: expect.stringMatching(/.:./) as string,
        apiUrl: expect.stringMatching(/^https:\/\/unnamed-api\.etcd-kloset\.svc:\d+$/) as string,
      });
    });

    it('never let the controller approve a run or delete a volume', () => {
      const granted = on
        .filter(({ metadata }) => !metadata.name.endsWith('-approver'))
        .flatMap(({ rules = [] }) => rules)
        .flatMap(({ verbs, resources }) =>
          verbs.flatMap((verb) => resources.map((resource) => `${verb} ${resource}`)),
        );
      expect(granted).toEqual(
        expect.arrayContaining(['patch persistentvolumes', 'delete persistentvolumeclaims']),
      );
      expect(
        // eslint-disable-next-line house/absent-text-exists -- `listPermissions` joins a verb and a resource.
        granted.filter((each) => /^approve |\*|^delete persistentvolumes$|^list secrets/.test(each)),
      ).toEqual([]);
    });

    it('give the controller no access to Secrets in all namespaces, where it only lists pods, and neither do drills', async () => {
      const withDrills = parseObjects(
        await helmTemplate({ controller: { enabled: true }, drillWorker: { enabled: true } }),
      );
      expect(listPermissions(off, 'ClusterRoleBinding')).toContain('get secrets');
      const sensitive = [on, withDrills].map((objects) =>
        listPermissions(objects, 'ClusterRoleBinding').filter((each) => /secrets|pods|jobs/.test(each)),
      );
      expect(sensitive).toEqual([['list pods'], []]);
    });

    it.each([
      [{ secretNamespaces: ['shop', 'etcd-kloset'] }],
      [{ restores: { enabled: true, namespaces: ['etcd-kloset'] } }],
    ])('refuse %j, which would give the controller the owner key', async (values) => {
      const controller = { enabled: true, ...values };
      await expect(helmTemplate({ controller, ownerKey: { mountInApi: true } })).rejects.toThrow(
        'the owner key',
      );
    });

    it('limit the controller and the Jobs’ access to the API to the listed namespaces', async () => {
      const restores = { enabled: true, namespaces: ['shop', 'blog'] };
      const controller = { enabled: true, restores, secretNamespaces: ['shop'] };
      const objects: Role[] = parseObjects(await helmTemplate({ controller }));
      const before = listPermissions(off, 'ClusterRoleBinding');
      expect(
        listPermissions(objects, 'ClusterRoleBinding').filter(
          (each) => !before.includes(each) && !/^(get|list|watch) /.test(each),
        ),
      ).toEqual(['patch restoreruns', 'update restoreruns/status', 'patch persistentvolumes']);
      expect(
        listPermissions(objects, 'RoleBinding').filter((each) => each.startsWith('create jobs')),
      ).toEqual([...['create jobs shop', 'create jobs blog']]);
      expect(objects.find(({ metadata }) => metadata.name === 'unnamed-restores-to-api')?.spec).toMatchObject(
        {
          ingress: [{ from: [{ namespaceSelector: { matchExpressions: [{ values: ['shop', 'blog'] }] } }] }],
        },
      );
    });
  },
);
