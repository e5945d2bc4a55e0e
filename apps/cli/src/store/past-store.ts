import { STORE_FILE } from '@etcd-kloset/kloset';
import { type Storage, viewAsOf } from '@etcd-kloset/storage';
import { type Report } from '../output/report.ts';
import { UsageError } from '../usage-error.ts';

/** Opens the view for `--as-of`, and says how far it can be trusted. */
export async function openPastStore(storage: Storage, asOf: Date, report: Report): Promise<Storage> {
  const view = await viewAsOf(storage, asOf);
  const time = asOf.toISOString();
  const sample = (await view.stat(STORE_FILE))?.name ?? (await findFirstName(view));
  if (sample === undefined) {
    throw new UsageError(
      `${storage.url} has no object from before ${time}.`,
      'Check the address and --as-of. The objects of a copy are dated when they were copied.',
    );
  }
  if (await view.isVersioned(sample)) report.note(`reading the store as it was at ${time}`);
  else {
    report.warn(
      `the store was written without versions, so --as-of may only leave out the objects that are dated after ${time}. Deleted and overwritten objects stay lost, and in a folder or on SFTP an intruder can set any date`,
    );
  }
  return view;
}

async function findFirstName(storage: Storage): Promise<string | undefined> {
  for await (const { name } of storage.list('')) return name;
  return undefined;
}
