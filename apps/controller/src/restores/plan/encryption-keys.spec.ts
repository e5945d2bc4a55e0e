import { buildObjectPath } from '../../kube/workloads.ts';
import { buildSecretPath } from '../../secrets/read-secrets.ts';
import { addEtcd, NAMESPACE } from '../spec-support/control-planes.ts';
import { findRefusal, type PlanCase, planRun } from '../spec-support/plan-run.ts';
import { FakeRestoreApi } from '../spec-support/restore-api.ts';

const CONFIG_FLAG = '--encryption-provider-config=/etc/keys/config.yaml';

/** A backup that needs the key `old`, and an API server whose Secret has a key of this name. */
function arrange(
  keyName: string | undefined,
  flags = [CONFIG_FLAG],
  acceptUnreadableSecrets = false,
): PlanCase {
  const api = new FakeRestoreApi();
  api.plan = {
    encryptionKeys: [
      { provider: 'aescbc', name: 'old' },
      { provider: 'kms', name: 'vault' },
    ],
  };
  const providers = [{ aescbc: { keys: [{ name: keyName, secret: btoa('k'.repeat(32)) }] } }];
  const config = { kind: 'EncryptionConfiguration', resources: [{ resources: ['secrets'], providers }] };
  const container = {
    name: 'apiserver',
    args: ['--etcd-servers=https://etcd:2379', ...flags],
    volumeMounts: [{ name: 'keys', mountPath: '/etc/keys/' }],
  };
  const podSpec = { containers: [container], volumes: [{ name: 'keys', secret: { secretName: 'keys' } }] };
  return {
    api,
    into: {
      statefulSet: 'etcd',
      clients: [{ kind: 'Deployment', name: 'encrypting' }],
      acceptUnreadableSecrets,
    },
    change: (kube) => {
      kube.apply(buildObjectPath('Deployment', NAMESPACE, 'encrypting'), {
        spec: { replicas: 1, selector: { matchLabels: { app: 'encrypting' } }, template: { spec: podSpec } },
      });
      if (keyName !== undefined)
        kube.apply(buildSecretPath(NAMESPACE, 'keys'), {
          data: { 'config.yaml': btoa(JSON.stringify(config)) },
        });
    },
  };
}

const listWarnings = async (given: PlanCase): Promise<readonly string[]> =>
  (await planRun(addEtcd, given)).warnings.filter((each) => each.includes('encryption keys'));

describe('a run for a backup with encrypted Secrets', () => {
  it('is planned if an API server has the key', async () => {
    expect(await listWarnings(arrange('old'))).toEqual([]);
  });

  it.each([
    ['another key', [CONFIG_FLAG]],
    ['no EncryptionConfiguration', []],
  ])('must be accepted if the API server has %s', async (_, flags) => {
    expect(await findRefusal(addEtcd, arrange('new', flags))).toMatch(
      /^restore-run.unreadable-secrets: .*cannot be read: aescbc old\. .*into.acceptUnreadableSecrets/,
    );
    expect(await listWarnings(arrange('new', flags, true))).toEqual([
      expect.stringContaining('cannot be read'),
    ]);
  });

  it('warns if the configuration cannot be read', async () => {
    expect(await listWarnings(arrange(undefined))).toEqual([expect.stringContaining('it is unknown')]);
  });
});
