/* Observes the units of `setup` on real hosts. */
import { type Host } from './hosts.ts';
import { waitFor } from './wait.ts';
import { fillPlaceholders } from './workstation.ts';

export const NOTIFY_FILE = fillPlaceholders(
  "webhooks: [{name: slack, format: slack, url: 'https://hooks.slack.com/services/YOUR/WEBHOOK/URL'}]\n",
);

export async function listActiveHosts(hosts: readonly Host[]): Promise<Host[]> {
  const results = await Promise.all(
    hosts.map((host) => host.trySh('test -e /run/etcd-kloset-follow/active')),
  );
  return hosts.filter((_, index) => results[index]!.code === 0);
}

/** The Slack messages and the pings that the workstation has received. */
export async function readMessages(desk: Host): Promise<string[]> {
  return (await desk.sh('cat slack.jsonl')).split('\n');
}

/** The messages that page an operator or report a gap, and the failing pings. */
export async function readAlarms(desk: Host): Promise<string[]> {
  return (await readMessages(desk)).filter((message) => /CRITICAL|ERROR|Gap in|^prod: /.test(message));
}

/** Runs `cause`, waits for a new message, and prints how long that took. */
export async function awaitMessage(
  desk: Host,
  pattern: RegExp,
  cause: () => Promise<unknown>,
): Promise<string> {
  const before = (await readMessages(desk)).length;
  const began = performance.now();
  await cause();
  const findMessage = async (): Promise<string | false> =>
    (await readMessages(desk)).slice(before).find((message) => pattern.test(message)) ?? false;
  const message = await waitFor(pattern.source, findMessage, 3000);
  process.stderr.write(
    `${pattern.source} arrived after ${Math.round((performance.now() - began) / 1000)} s\n`,
  );
  return message;
}

/** The CPU seconds that all units of `setup`, and etcd, have used on a host. */
export async function readCpuSeconds(host: Host): Promise<{ units: number; etcd: number }> {
  const [units, etcd] = (
    await host.sh(`awk '$1 == "usage_usec" { print $2 / 1e6 }' /sys/fs/cgroup/unified/kloset.slice/cpu.stat
      awk '{ print ($14 + $15) / 100 }' /proc/$(ps -o pid= -C etcd | tr -d ' ')/stat`)
  )
    .split('\n')
    .map(Number) as [number, number];
  return { units, etcd };
}
