import path from 'node:path';
import { type EtcdTools, reserveFreePorts, run, startReaper } from '@etcd-kloset/testing';
import { installFakeSystemd } from './fake-systemd.ts';
import { SimulatedHost } from './simulated-host.ts';

export interface SingleHost {
  readonly host: SimulatedHost;
  readonly systemctl: (...words: string[]) => Promise<unknown>;
  readonly stop: () => Promise<void>;
}

/** Starts the only member of a kubeadm cluster in `folder/cp1`, on which `setup` can install its units. */
export async function startSingleHost(folder: string, tools: EtcdTools): Promise<SingleHost> {
  const reaper = startReaper(folder);
  const [clientPort, peerPort] = (await reserveFreePorts(2)) as [number, number];
  const member = { name: 'cp1', clientPort, peerPort };
  const peers = `cp1=http://127.0.0.1:${peerPort}`;
  const host = new SimulatedHost('kubeadm', path.join(folder, 'cp1'), member, peers, { tools, reaper });
  installFakeSystemd(host.root);
  await host.put('/marker', 'first');
  // Like Kubernetes, the cluster is never idle.
  const writes = setInterval(() => void host.put('/tick', '').catch(() => undefined), 1000);
  const systemctl = (...words: string[]): Promise<unknown> =>
    run(path.join(host.root, 'bin/systemctl'), words);
  return {
    host,
    systemctl,
    async stop() {
      clearInterval(writes);
      await systemctl('stop', 'etcd-follow.service');
      await host.remove();
      reaper.cancelCleanup();
    },
  };
}
