import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { HostFileCollector } from '@etcd-kloset/backup';
import { createCredentialRing, readCredentialFile } from '@etcd-kloset/kloset';
import { InstallerError } from './errors.ts';

/**
 * The interval is short, so that a snapshot taken just after Kubernetes Secrets were re-encrypted includes the new
 * encryption key.
 */
const INTERVAL_MS = 10_000;

/** Keeps the files of this kubeadm node ready for the snapshot worker in the same pod, until the process ends. */
export async function runHostFileCollectorLoop(args: string[], log: (line: string) => void): Promise<never> {
  const stringOption = { type: 'string' } as const;
  const { values: parsedOptions } = parseArgs({
    args,
    options: { root: stringOption, cluster: stringOption, 'key-file': stringOption, output: stringOption },
  });
  const { root: hostRootFolder, cluster, 'key-file': keyFile, output: outputFile } = parsedOptions;
  if (
    hostRootFolder === undefined ||
    cluster === undefined ||
    keyFile === undefined ||
    outputFile === undefined
  )
    throw new InstallerError('installer.usage', '--root, --cluster, --key-file and --output are required.');
  const collector = new HostFileCollector({
    preset: 'kubeadm',
    root: hostRootFolder,
    cluster,
    openKeyRing: async () => createCredentialRing((await readCredentialFile(keyFile)).credential),
    outputFile,
    log,
  });
  // Handle SIGTERM explicitly, because process 1 of a container ignores a signal that has no handler.
  process.once('SIGTERM', () => process.exit(0));
  for (;;) {
    await collector.collectToEncryptedFile();
    await sleep(INTERVAL_MS);
  }
}
