import { fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { type EtcdCluster } from '@etcd-kloset/testing';

/** What some work cost the first member of a cluster. */
export interface EtcdBurden<Result> {
  readonly result: Result;
  readonly cpuMs: number;
  /** The peak resident memory, which includes the mapped database. */
  readonly peakBytes: number;
  /** The longest wait of another client's write. */
  readonly longestWriteMs: number;
}

/** Makes Linux forget a process's peak memory. */
const RESET_PEAK_MEMORY = '5';

export async function measureEtcdBurden<Result>(
  etcd: EtcdCluster,
  work: () => Promise<Result>,
): Promise<EtcdBurden<Result>> {
  const pid = etcd.members[0]!.pid!;
  // The writer has its own process, so that the work cannot delay it.
  const writer = fork(path.join(import.meta.dirname, 'timed-writer-main.ts'), [etcd.endpoints[0]!]);
  try {
    await once(writer, 'message');
    writeFileSync(`/proc/${pid}/clear_refs`, RESET_PEAK_MEMORY);
    const cpuMsBefore = readCpuMs(pid);
    const result = await work();
    const cpuMs = readCpuMs(pid) - cpuMsBefore;
    const peakKiB = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]);
    writer.send('end');
    const [longestWriteMs] = (await once(writer, 'message')) as [number];
    return { result, cpuMs, peakBytes: peakKiB * 1024, longestWriteMs };
  } finally {
    writer.kill();
  }
}

/** The CPU time that a process has used. Linux counts it in hundredths of a second. */
export function readCpuMs(pid: number): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11, 13);
  return (Number(user) + Number(system)) * 10;
}
