/*
 * Tries to change the cluster prod with the configuration and the keys of the services, and prints the outcome of each call as
 * JSON. It runs in the network of the services' host. Its arguments are the configuration file, and a folder with the
 * cluster's etcd certificates, which an API with the owner key can decrypt.
 */
import path from 'node:path';
import { connectEtcd, type EtcdClient, type EtcdConnection, EtcdError } from '@etcd-kloset/etcd';
import { createServiceInfrastructure, loadConfiguration, resolveConnection } from '@etcd-kloset/platform';

const [configFile, certificates] = process.argv.slice(2) as [string, string];
const key = Buffer.from('/registry/configmaps/default/marker');

const CALLS: Readonly<Record<string, (client: EtcdClient) => Promise<unknown>>> = {
  read: (client) => client.linearizableRevision(),
  put: (client) => client.writeIf([], [{ key, value: Buffer.from('overwritten') }]),
  delete: (client) => client.writeIf([], [{ key, value: undefined }]),
  grantLease: (client) => client.grantLease(1n, 60),
  disarmAlarm: (client) => client.disarmAlarm({ memberId: '0', type: 'NOSPACE' }),
  addLearner: (client) => client.addLearner(['https://10.77.0.19:2380']),
  removeMember: async (client) => client.removeMember((await client.members())[0]!),
};

function toOutcome(error: unknown): string {
  if (error instanceof EtcdError) return error.code;
  throw error;
}

/** @returns the error code of the connection, or `done` or an error code for each call */
async function tryCalls(connection: EtcdConnection): Promise<string | Record<string, string>> {
  const client = await connectEtcd(connection).catch(toOutcome);
  if (typeof client === 'string') return client;
  const outcomes: Record<string, string> = {};
  for (const [name, call] of Object.entries(CALLS))
    outcomes[name] = await call(client).then(() => 'done', toOutcome);
  client.close();
  return outcomes;
}

const boot = await createServiceInfrastructure({ service: 'api', config: loadConfiguration(configFile) });
try {
  const { registry, config, redis } = boot;
  const definition = (await registry.getFromStore('prod'))!;
  const { credentials } = await registry.readSecrets(definition);
  const connection = await resolveConnection(definition, config.secrets.folder, { credentials, redis });
  const tls = {
    caFile: path.join(certificates, 'ca.crt'),
    certFile: path.join(certificates, 'healthcheck-client.crt'),
    keyFile: path.join(certificates, 'healthcheck-client.key'),
  };
  const { endpoints } = connection;
  const report = {
    storedCredentials: Object.keys(credentials),
    members: await Promise.all(
      endpoints.map((endpoint) => tryCalls({ ...connection, endpoints: [endpoint], onlyEndpoints: true })),
    ),
    withCertificate: await tryCalls({ ...connection, tls }),
    withoutTunnel: await tryCalls({ endpoints, tls }),
  };
  process.stdout.write(`${JSON.stringify(report)}\n`);
} finally {
  await boot.close();
}
