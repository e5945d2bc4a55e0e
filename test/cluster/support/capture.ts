/* Records the packets of a test host's pods with Debian's tcpdump, which runs from the shared folder. */
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { buildIntoCacheIfMissing, run, unpackDebianPackages } from '@etcd-kloset/testing';
import { CLUSTER_CACHE, type Host, type Hosts } from './hosts.ts';
import { waitFor } from './wait.ts';

const PACKAGES = ['tcpdump', 'libpcap0.8', 'libdbus-1-3', 'libssl3'];
/** All packets from and to pods, except those between the members of the tests' own etcd, whose peers have no TLS. */
const FILTER = 'net 10.244.0.0/16 and not port 2380';

/**
 * Runs `work` while tcpdump records on all interfaces of `node`. It fails if the kernel has dropped a packet.
 *
 * @returns the whole packets
 */
export async function capturePodTraffic(
  { share }: Hosts,
  node: Host,
  work: () => Promise<void>,
): Promise<Buffer> {
  const programs = path.join(share, 'tcpdump');
  const unpack = (folder: string): Promise<void> => unpackDebianPackages(folder, 'bookworm', PACKAGES);
  if (!existsSync(programs))
    await run('cp', [
      '-al',
      await buildIntoCacheIfMissing('tcpdump-bookworm', unpack, CLUSTER_CACHE),
      programs,
    ]);
  await node.sh(`rm -f capture.log
    systemd-run --collect --unit capture --property StandardError=file:/root/capture.log \\
      --setenv LD_LIBRARY_PATH="$(echo /share/tcpdump/{,usr/}lib/*-linux-gnu | tr ' ' :)" \\
      /share/tcpdump/usr/bin/tcpdump -i any -Z root -B 65536 -w /share/capture.pcap '${FILTER}'`);
  await waitFor('tcpdump', () =>
    node.sh("grep 'listening on' capture.log || { cat capture.log >&2; exit 1; }"),
  );
  let log: string;
  try {
    await work();
  } finally {
    // The kernel hands packets to tcpdump once a second.
    log = await node.sh('sleep 3; systemctl stop capture; cat capture.log');
  }
  expect(log).toMatch(/^0 packets dropped by kernel$/m);
  return readFileSync(path.join(share, 'capture.pcap'));
}
