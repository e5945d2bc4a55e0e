import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ConfigurationInput, newApiKey } from '@etcd-kloset/platform';
import { describeWith, EtcdCluster, requireEtcd, requireRedis } from '@etcd-kloset/testing';
import { parse } from 'yaml';
import { backupThroughApi, callApi } from '../support/services/api-calls.ts';
import { type ServiceProcess } from '../support/services/service-process.ts';
import { TestSystem } from '../support/services/test-system.ts';
import { WebhookReceiver } from '../support/services/webhook-receiver.ts';

const RELOADED = 'The configuration was reloaded.';
const REJECTED = 'The new configuration is invalid. The previous one stays in force.';

await describeWith(Promise.all([requireRedis(), requireEtcd('3.5')]), 'running services', ([redisServer]) => {
  const team = newApiKey('team');
  let etcd: EtcdCluster;
  let slack: WebhookReceiver;
  let system: TestSystem;
  let api: ServiceProcess;
  let first: Required<ConfigurationInput>;
  let second: Required<ConfigurationInput>;

  beforeAll(async () => {
    [etcd, slack] = await Promise.all([EtcdCluster.start(), WebhookReceiver.start(() => ({ status: 200 }))]);
    system = await TestSystem.start({ redisServer, stores: ['main'] });
    [api] = (await system.runAll(['api', 'snapshot-worker', 'chunk-worker', 'storage-writer'])) as [
      ServiceProcess,
    ];
    first = parse(readFileSync(system.configFile, 'utf8')) as typeof first;
    const url = `http://127.0.0.1:${slack.port}/slack`;
    second = {
      ...first,
      api: { ...first.api, keys: [...first.api.keys!, { name: 'team', role: 'operator', hash: team.hash }] },
      clusters: { added: { store: 'main', endpoints: [...etcd.endpoints] } },
      webhooks: [{ name: 'slack', format: 'slack', url, allowPrivate: true, events: ['backup.committed'] }],
    };
  });
  afterAll(async () => {
    await system.stop();
    await Promise.all([etcd.stop(), slack.stop()]);
  });

  /** Runs the action and waits until every service has logged the message once more. */
  async function untilAllLog(message: string, action: () => void): Promise<void> {
    const count = ({ log }: ServiceProcess): number => log.filter(({ msg }) => msg === message).length;
    const before = system.services.map(count);
    action();
    while (system.services.some((service, at) => count(service) === before[at])) await sleep(50);
  }
  /** Replaces the configuration file by an atomic rename, as Kubernetes and editors do. */
  const replaceFile = (content: object | string) => (): void => {
    writeFileSync(
      `${system.configFile}.new`,
      typeof content === 'string' ? content : JSON.stringify(content),
    );
    renameSync(`${system.configFile}.new`, system.configFile);
  };
  const asTeam = () => ({ apiUrl: system.apiUrl, apiKey: team.token });
  const reloadFailed = async (): Promise<string | undefined> =>
    /^kloset_config_reload_failed\S* (\d)$/m.exec(
      await (await callApi(system, 'GET', '/metrics')).text(),
    )?.[1];

  it('use a new API key, cluster and webhook without a restart', async () => {
    await expect(callApi(asTeam(), 'GET', '/v1/version')).rejects.toThrow('401');
    await untilAllLog(RELOADED, replaceFile(second));
    expect(await backupThroughApi(asTeam(), 'added')).toMatchObject({ proof: 'proven' });
    while (slack.received.length === 0) await sleep(50);
    expect(slack.received[0]!.body.toString()).toContain('The backup of cluster \\"added\\"');
    expect(await (await callApi(system, 'GET', '/queues/api/queues')).text()).toContain('webhooks.slack');
  });

  it('keep their configuration when the new one is invalid, empty, or needs a store that they lack', async () => {
    const stores = { ...first.stores, other: { url: `${system.folder}/other` } };
    const moved = { ...second, stores, clusters: { added: { ...second.clusters['added'], store: 'other' } } };
    for (const content of [{ ...first, webhook: [] }, '', moved]) {
      await untilAllLog(REJECTED, () => {
        replaceFile(content)();
        for (const service of system.services) service.signal('SIGHUP');
      });
      await callApi(asTeam(), 'GET', '/v1/clusters/added');
    }
    expect(await reloadFailed()).toBe('1');
  });

  it('forget a removed key, keep listing a removed cluster, and name the changes that need a restart', async () => {
    await untilAllLog(RELOADED, replaceFile({ ...first, limits: { ...first.limits, drain: '7s' } }));
    await expect(callApi(asTeam(), 'GET', '/v1/version')).rejects.toThrow('401');
    while (!(await (await callApi(system, 'GET', '/v1/clusters')).text()).includes('"origin":"discovered"'))
      await sleep(500);
    const warning = await api.waitForLogLine(
      ({ msg }) => msg === 'Some changes to the configuration need a restart.',
    );
    expect([warning['sections'], await reloadFailed()]).toEqual([['limits'], '0']);
  });
});
