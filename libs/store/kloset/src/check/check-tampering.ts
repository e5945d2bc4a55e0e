/* Reports and undoes the tampering that a version listing shows, including in objects that a check does not read. */
import { type ObjectHistory } from '@etcd-kloset/storage';
import { mapConcurrently } from '@etcd-kloset/timing';
import { parseObjectName } from '../format/object-names.ts';
import { confirmTampering, describeTampering, withVersion } from '../tampering/tampered-objects.ts';
import { type CheckProblem } from './check-types.ts';
import { type CheckContext, restoreObject } from './findings.ts';

const CONCURRENCY = 16;

/** With `putBack`, it also makes the original of each object its current version again. */
export async function checkTampering(
  { storage, options: { putBack, signal }, report }: CheckContext,
  suspects: readonly ObjectHistory[],
  isReported: (name: string) => boolean = () => false,
): Promise<CheckProblem[]> {
  const problems = await mapConcurrently(suspects, CONCURRENCY, async (history): Promise<CheckProblem[]> => {
    const tampered = await confirmTampering(storage, history, signal);
    if (tampered === undefined) return [];
    const { name, was, changedAt, original } = tampered;
    if (changedAt !== undefined && changedAt <= (report.tamperedSince ?? changedAt))
      report.tamperedSince = changedAt;
    if (isReported(name)) return [];
    const { kind, cluster } = parseObjectName(name);
    const outcome =
      putBack === true
        ? await withVersion(storage, name, original, signal, (bytes) =>
            restoreObject(storage, name, bytes, report, was),
          )
        : '';
    const message =
      `${describeTampering(tampered)}; its original is version ${original.version}. ${outcome ?? 'That version cannot be read. Retrieve it from cold storage first.'}`.trimEnd();
    return [
      {
        object: name,
        kind: kind as CheckProblem['kind'],
        cluster: cluster || undefined,
        problem: was,
        message,
        neededBy: [],
      },
    ];
  });
  return problems.flat();
}
