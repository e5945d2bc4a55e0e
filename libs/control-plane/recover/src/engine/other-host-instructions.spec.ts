import { listRejoinInstructions, listOtherHostNotes } from './other-host-instructions.ts';

const members = (...names: string[]) => names.map((name) => member(name));
const member = (name: string) => ({ id: name, name, learner: false, peerUrls: [`https://${name}:2380`] });
const cluster = (...names: string[]) => ({
  members: new Map(names.map((name) => [name, [`https://${name}:2380`]])),
});
const API_SERVER = { etcdPrefix: undefined, encryptionConfig: undefined };
const here = { name: 'a', apiServer: API_SERVER, manifests: ['kube-apiserver.yaml', 'etcd.yaml'] };
const old = members('a', 'b', 'c');

describe('the notes about other hosts in the plan', () => {
  it("tell the first host's operator to recover the others next, or to drop them", () => {
    const text = listOtherHostNotes(here, cluster('a', 'b', 'c'), old, [], true).join('\n');
    expect(text).toMatch(
      /Recover b and c right after this one[^]*permanently lost, add --drop-other-members/,
    );
    expect(listOtherHostNotes(here, cluster('a', 'b', 'c'), old, [], false)).toEqual([]);
  });

  it.each([true, false])('require excluded members to be stopped (first host: %s)', (isFirst) => {
    const text = listOtherHostNotes(here, cluster('a'), old, members('b', 'c'), isFirst).join('\n');
    expect(text).toContain(
      'b and c will not be in the new cluster. Stop etcd and the API server there first',
    );
  });

  it('require the old members to be stopped if both clusters could have a quorum', () => {
    const stop = 'Stop etcd and the API server on b and c';
    expect(listOtherHostNotes(here, cluster('a', 'b', 'c', 'd'), old, [], true).join()).not.toContain(stop);
    expect(listOtherHostNotes(here, cluster('a', 'b', 'c', 'd', 'e'), old, [], true).join()).toContain(stop);
  });

  it('require API servers that recover cannot control to be stopped first', () => {
    const elsewhere = { name: 'a', apiServer: undefined, manifests: [] };
    const three = cluster('a', 'b', 'c');
    expect(listOtherHostNotes(elsewhere, three, old, [], true).at(-1)).toMatch(
      /Stop the clients of this etcd first/,
    );
    const service = { ...elsewhere, apiServer: API_SERVER };
    expect(listOtherHostNotes(service, three, old, [], true).at(-1)).toMatch(/is a service. Stop it/);
  });
});

it('the advice after a recovery explains how excluded hosts rejoin, for kubeadm and for systemd', () => {
  const host = { clientUrls: ['https://127.0.0.1:2379'], tls: undefined };
  const kubeadm = listRejoinInstructions({ ...host, kind: 'kubeadm' }, members('b', 'c'), 'a').join('\n');
  expect(kubeadm).toMatch(
    /^Before b or c is powered on, take it out of the load balancer[^]*b only, and run: .* --ssh a --rejoin b\n/,
  );
  // A token that is made while the old hosts still have their data can end up in the old cluster.
  expect(kubeadm).toMatch(/kubeadm reset[^]*kubectl delete node b c\n[^]*token create[^]*--control-plane/);
  const plain = listRejoinInstructions({ ...host, kind: 'systemd' }, members('b', 'c'), 'a').join('\n');
  expect(plain).toMatch(
    /member add b --learner --peer-urls=https:\/\/b:2380\n[^]*--initial-cluster-state existing[^]*member promote ID\n +Then do the same for c/,
  );
  expect(listRejoinInstructions({ ...host, kind: 'systemd' }, [], 'a')).toEqual([]);
});
