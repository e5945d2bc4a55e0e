import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import { type AddressInfo } from 'node:net';
import path from 'node:path';
import {
  type CertificateFiles,
  type Certificates,
  makeCertificates,
  temporaryFolder,
} from '@etcd-kloset/testing';
import { type HostContext } from '../host-context.ts';
import { ADMIN_KUBECONFIG, callApiServer } from './host-probes.ts';
import { fetchClusterInfoFromPeerPort } from './probe-peer-ports.ts';

const root = temporaryFolder();
let certificates: Certificates;
let client: CertificateFiles;
let server: Server;
let url: string;

beforeAll(async () => {
  certificates = await makeCertificates(path.join(root, 'pki'), { intermediateCa: true });
  client = await certificates.client('admin');
  const { cert, key } = certificates.server;
  server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, (_, response) =>
    response.setHeader('x-etcd-cluster-id', 'abc').end('[]'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => void server.close());

async function reachesPeerPort(caFile: string): Promise<boolean> {
  const tls = { caFile, certFile: client.cert, keyFile: client.key };
  return (await fetchClusterInfoFromPeerPort([url], tls)) !== undefined;
}

async function reachesApiServer(caFile: string): Promise<boolean> {
  const onHost = (file: string): string => file.slice(root.length);
  const kubeconfig = {
    'current-context': 'a',
    contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
    clusters: [{ name: 'a', cluster: { server: url, 'certificate-authority': onHost(caFile) } }],
    users: [
      { name: 'a', user: { 'client-certificate': onHost(client.cert), 'client-key': onHost(client.key) } },
    ],
  };
  mkdirSync(path.dirname(root + ADMIN_KUBECONFIG), { recursive: true });
  writeFileSync(root + ADMIN_KUBECONFIG, JSON.stringify(kubeconfig));
  const context = { hostFileSystem: { root }, signal: new AbortController().signal } as HostContext;
  return (await callApiServer(context, url, '/readyz')).ok;
}

it.each([
  ['a peer port', reachesPeerPort],
  ['the API server', reachesApiServer],
])('the probe of %s trusts an intermediate CA, but not another CA of its root', async (_, reaches) => {
  expect([await reaches(certificates.ca), await reaches(certificates.stranger.ca)]).toEqual([true, false]);
});
