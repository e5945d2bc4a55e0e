// Runs on the workstation. It stands in for the cluster's DNS (A records of Services and their pods) and for a Slack webhook.
import { execFile } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';

const ADDRESS = '10.77.0.1';
const CACHE_MS = 3000;

async function listServices() {
  const { stdout } = await promisify(execFile)('kubectl', [
    'get',
    'services,endpointslices',
    '-A',
    '-o',
    'json',
  ]);
  return JSON.parse(stdout).items;
}

let cached = { until: 0 };

async function resolve(host) {
  const [, pod, name, namespace] =
    /^(?:([\w-]+)\.)?([\w-]+)\.([\w-]+)\.svc\.cluster\.local$/.exec(host) ?? [];
  if (name === undefined) return [];
  if (Date.now() > cached.until)
    cached = { until: Date.now() + CACHE_MS, objects: listServices().catch(() => []) };
  const objects = (await cached.objects).filter(({ metadata }) => metadata.namespace === namespace);
  const service = objects.find(({ kind, metadata }) => kind === 'Service' && metadata.name === name);
  if (service !== undefined && service.spec.clusterIP !== 'None') return [service.spec.clusterIP];
  return objects
    .filter(({ metadata }) => metadata.labels?.['kubernetes.io/service-name'] === name)
    .flatMap(({ endpoints }) => endpoints ?? [])
    .flatMap(({ conditions, addresses, hostname }) =>
      conditions.ready && (pod ?? hostname) === hostname ? addresses : [],
    );
}

const dns = createSocket('udp4', async (query, peer) => {
  const labels = [];
  let end = 12;
  for (; query[end] > 0; end += query[end] + 1)
    labels.push(query.toString('latin1', end + 1, end + 1 + query[end]));
  const addresses = await resolve(labels.join('.').toLowerCase());
  const answers = query.readUInt16BE(end + 1) === 1 ? addresses : [];
  // RFC 1035, section 4.1: an authoritative response, NXDOMAIN for an unknown name, and A records with a TTL of 5 s.
  const header = Buffer.of(
    query[0],
    query[1],
    0x85,
    addresses.length > 0 ? 0x80 : 0x83,
    0,
    1,
    0,
    answers.length,
    0,
    0,
    0,
    0,
  );
  const records = answers.map((ip) =>
    Buffer.of(0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 5, 0, 4, ...ip.split('.').map(Number)),
  );
  dns.send(Buffer.concat([header, query.subarray(12, end + 5), ...records]), peer.port, peer.address);
}).bind(53, '10.96.0.10');

createServer(async (request, response) => {
  appendFileSync('/root/slack.jsonl', `${await text(request)}\n`);
  response.end('ok');
}).listen(8099, ADDRESS);
