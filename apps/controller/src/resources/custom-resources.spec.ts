import { clusterDefinitionSchema } from '@etcd-kloset/platform';
import { parseAllDocuments } from 'yaml';
import { readCrdFile } from '../../custom-resources.ts';
import { buildBackupCrds } from './custom-resources.ts';
import { buildRestoreRunManifests } from './restore-run-crd.ts';

interface Definition {
  readonly spec: {
    readonly versions: readonly [
      { readonly schema: { readonly openAPIV3Schema: { properties: { spec: { properties: object } } } } },
    ];
  };
}

describe('the CustomResourceDefinitions', () => {
  it.each([
    ['custom-resources.yaml', buildBackupCrds],
    ['restore-run.yaml', buildRestoreRunManifests],
  ] as const)('are up to date in %s (regenerate with: npm run generate)', (file, build) => {
    expect(parseAllDocuments(readCrdFile(file)).map((document) => document.toJS() as unknown)).toEqual(
      JSON.parse(JSON.stringify(build())),
    );
  });

  it('give a BackupTarget every field of a cluster definition, except those that the controller sets', () => {
    const [target] = buildBackupCrds() as [Definition];
    const { spec } = target.spec.versions[0].schema.openAPIV3Schema.properties;
    const {
      name: _,
      allowedEndpoints: _limit,
      suspended: _suspended,
      ...definition
    } = clusterDefinitionSchema.shape;
    expect(Object.keys(spec.properties).sort()).toEqual(
      [...Object.keys(definition), 'retention', 'suspend'].sort(),
    );
  });
});
