import { globSync } from 'node:fs';
import { describeWith, helmTemplate, provideTool } from '@etcd-kloset/testing';
import { parseObjects } from './support/chart.ts';
import { type KubeObject } from './support/kube-object.ts';
import { inRepository, text } from './support/repository.ts';

const KINDS_WITH_DATA = ['PersistentVolumeClaim', 'CustomResourceDefinition'];

function expectProtection(objects: readonly KubeObject[]): void {
  const kept = objects.filter(
    ({ kind, metadata }) =>
      KINDS_WITH_DATA.includes(kind) || metadata.annotations?.['helm.sh/resource-policy'] === 'keep',
  );
  expect(kept.map(({ kind }) => kind)).toEqual(expect.arrayContaining(KINDS_WITH_DATA));
  const unprotected = kept.filter(
    ({ metadata }) =>
      metadata.annotations?.['argocd.argoproj.io/sync-options'] !== 'Prune=false,Delete=false',
  );
  expect(unprotected.map(({ metadata }) => metadata.name)).toEqual([]);
}

await describeWith(provideTool('helm'), 'Argo CD may neither prune nor delete', () => {
  it("the chart's store volume, its custom resource definitions, or anything else that Helm keeps", async () => {
    expectProtection(
      parseObjects(await helmTemplate({ controller: { enabled: true, restores: { enabled: true } } })),
    );
  });

  it('the store volumes and the custom resource definitions of the plain manifests', () => {
    const objects = globSync('k8s/**/*.yaml', { cwd: inRepository() }).flatMap((file) =>
      parseObjects(text(file)),
    );
    expectProtection(objects.filter(({ kind }) => KINDS_WITH_DATA.includes(kind)));
  });
});
