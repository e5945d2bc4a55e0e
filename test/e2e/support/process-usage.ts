import { readFileSync } from 'node:fs';

/** Returns the resident memory of a process in bytes: all of it, its peak, or the part that is not mapped from files. */
export function readMemory(pid: number, field: 'VmRSS' | 'VmHWM' | 'RssAnon'): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return Number(new RegExp(`^${field}:\\s+(\\d+) kB$`, 'm').exec(status)?.[1]) * 1024;
}

export function readCpuSeconds(pid: number): number {
  // Skip the process name, which is in parentheses and may contain spaces. The two fields are utime and
  // stime, in hundredths of a second.
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ');
  return (Number(fields[11]) + Number(fields[12])) / 100;
}
