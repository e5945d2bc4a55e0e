import { prepareHosts } from './prepare-hosts.ts';

type Inputs = Parameters<typeof prepareHosts>;

const manifest = (name: string, image: string) => ({
  name: `etc/kubernetes/manifests/${name}.yaml`,
  wholePath: true,
  bytes: Buffer.from(`spec: {containers: [{image: '${image}'}]}`),
});
const API_SERVER = 'registry.k8s.io/kube-apiserver:v1.34.1';
const files = [
  manifest('etcd', 'localhost:5000/etcd:3.5.16-0'),
  manifest('kube-apiserver', API_SERVER),
  manifest('haproxy', 'haproxy'),
  manifest('keepalived', 'osixia/keepalived:2'),
];

/** Prepares one host, and returns the images that it was asked to provide. */
async function prepare(journal: object, pullProblem?: string): Promise<string[]> {
  const images: string[] = [];
  const provideImage = (image: string) => {
    images.push(image);
    return Promise.resolve(pullProblem);
  };
  const readFiles = () => Promise.resolve({ files });
  const recovery = {
    participants: [{ name: 'cp4', operations: { provideImage }, journal: { done: [], ...journal } }],
    attachedFiles: { readMemberFiles: readFiles, readHostFiles: readFiles },
  };
  await prepareHosts(
    { signal: new AbortController().signal } as Inputs[0],
    recovery as unknown as Inputs[1],
    [],
  );
  return images;
}

describe('before the first step of a recovery', () => {
  it('a blank host pulls the images of all its static pods', async () => {
    expect(await prepare({ newHost: {} })).toEqual([
      'localhost:5000/etcd:3.5.16-0',
      API_SERVER,
      'docker.io/library/haproxy:latest',
      'docker.io/osixia/keepalived:2',
    ]);
  });

  it('a host that has a member pulls only the images to which it is rolled back', async () => {
    expect(await prepare({ replacedFiles: ['kube-apiserver.yaml'] })).toEqual([API_SERVER]);
    expect(await prepare({})).toEqual([]);
  });

  it('a failed pull ends the command', async () => {
    await expect(prepare({ newHost: {} }, 'no such host')).rejects.toThrow(
      'cp4 cannot pull localhost:5000/etcd:3.5.16-0: no such host',
    );
  });
});
