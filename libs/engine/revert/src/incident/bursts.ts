/* Groups the changes of a period into bursts, from which a user chooses the incident. */
import { type CommandOptions, formatCountWithNoun, formatCount } from '@etcd-kloset/errors';
import { getStringAtPath, type ObjectKey } from '@etcd-kloset/kubernetes';
import { formatObjectName, formatResource } from '../objects/object-fields.ts';
import { type ChangeType } from './classify-change.ts';
import { type History, iterateBatches, type KeyHistory, readVersions, type Version } from './history.ts';
import { MAX_PAUSE_MS } from './period.ts';
import { buildRevertCommand } from './revert-command.ts';
import { getAuthor, listVersionsOfPeriod, listWrites, UNKNOWN_AUTHOR } from './writes.ts';

interface BurstChange {
  readonly place: ObjectKey;
  /** Empty if the object cannot be read. */
  readonly kind: string;
  readonly type: ChangeType;
  readonly fields: readonly string[];
}

/** The deletions, or the writes of one field manager, that followed each other closely. */
interface Burst {
  readonly time: Date;
  /** The last revision before the burst, and its own last one. */
  readonly from: number;
  readonly to: number;
  /** Kubernetes does not record who deleted an object. */
  readonly manager: string | undefined;
  /** The value of `--by` that selects the burst. */
  readonly author: string;
  /** One for each object. */
  readonly changes: readonly BurstChange[];
}

interface Write extends BurstChange {
  readonly key: string;
  readonly revision: number;
  readonly manager: string | undefined;
  readonly author: string;
}

const MAX_BURSTS = 20;

/** @returns the largest bursts, oldest first, and how many there were in all */
export async function listBursts({
  period,
  keys,
  hasEveryWrite,
}: History): Promise<{ bursts: Burst[]; total: number }> {
  const listNeeded = (history: KeyHistory): readonly Version[] => listVersionsOfPeriod(history, period);
  const writes: Write[] = [];
  for (const batch of iterateBatches(keys, listNeeded)) {
    const objects = await readVersions(batch.flatMap(listNeeded));
    for (const history of batch) {
      for (const write of listWrites(history, objects, period)) {
        const { previous, version, type, fields, manager } = write;
        const kind = getStringAtPath(objects.get(version)?.object ?? objects.get(previous)?.object, 'kind');
        const { key, place } = history;
        writes.push({
          key,
          place,
          kind,
          revision: version.revision,
          type,
          fields,
          manager,
          author: getAuthor(write),
        });
      }
    }
  }
  const groups: Write[][] = [];
  const openGroups = new Map<string, { readonly writes: Write[]; lastMs: number }>();
  for (const write of writes.sort((a, b) => a.revision - b.revision)) {
    // Nothing relates the writes of unknown managers to different kinds.
    const id =
      write.author === UNKNOWN_AUTHOR ? `${write.author}\n${formatResource(write.place)}` : write.author;
    const atMs = +period.findWriteTime(write.revision);
    let group = openGroups.get(id);
    if (group === undefined || atMs - group.lastMs > MAX_PAUSE_MS) {
      openGroups.set(id, (group = { writes: [], lastMs: atMs }));
      groups.push(group.writes);
    }
    group.writes.push(write);
    group.lastMs = atMs;
  }
  const bursts = groups.map((group): Burst => ({
    time: period.findWriteTime(group[0]!.revision),
    from: hasEveryWrite ? group[0]!.revision - 1 : period.from,
    to: hasEveryWrite ? group.at(-1)!.revision : period.to,
    manager: group[0]!.manager,
    author: group[0]!.author,
    changes: Array.from(Map.groupBy(group, ({ key }) => key).values(), (ofObject) => ({
      place: ofObject[0]!.place,
      kind: ofObject[0]!.kind,
      type: ofObject[0]!.type,
      fields: [...new Set(ofObject.flatMap(({ fields }) => fields))],
    })),
  }));
  const largest = new Set(
    bursts
      .toReversed()
      .sort((a, b) => b.changes.length - a.changes.length)
      .slice(0, MAX_BURSTS),
  );
  return { bursts: bursts.filter((burst) => largest.has(burst)), total: bursts.length };
}

const MAX_LISTED = 3;

/** The deletion of such an object explains the other deletions, so a summary names it first. */
function isContainer({ kind }: BurstChange): boolean {
  return kind === 'Namespace' || kind === 'CustomResourceDefinition';
}

/** Such as `56 deployments`, or `deployment web` for a single object. */
function describeObjects(ofResource: readonly BurstChange[]): string {
  const { place, kind } = ofResource[0]!;
  return ofResource.length === 1
    ? `${kind.toLowerCase() || formatResource(place)} ${place.name!}`
    : `${formatCount(ofResource.length)} ${formatResource(place)}`;
}

/** Such as `56 deployments changed in 4 namespaces, spec.replicas, by argocd-controller`. */
function describeBurst({ changes, manager }: Burst): string {
  const byFrequency = (names: readonly string[]): [string, number][] =>
    Array.from(Map.groupBy(names, String), ([name, { length }]): [string, number] => [name, length]).sort(
      ([, a], [, b]) => b - a,
    );
  const formatList = (texts: readonly string[], separator: string): string =>
    texts.slice(0, MAX_LISTED).join(separator) + (texts.length > MAX_LISTED ? ' and others' : '');
  const countsText = Array.from(
    Map.groupBy(changes, ({ type }) => type),
    ([type, ofType]) => {
      const byResource = [...Map.groupBy(ofType, ({ place }) => formatResource(place)).values()].sort(
        (a, b) => +isContainer(b[0]!) - +isContainer(a[0]!) || b.length - a.length,
      );
      return `${formatList(byResource.map(describeObjects), ', ')} ${type}`;
    },
  ).join(' and ');
  const namespaces = [...new Set(changes.flatMap(({ place }) => place.namespace ?? []))];
  const placeText =
    namespaces.length === 1 ? namespaces[0]! : formatCountWithNoun(namespaces.length, 'namespace');
  const fields = byFrequency(changes.flatMap((change) => change.fields)).map(([field]) => field);
  return [
    namespaces.length === 0 ? countsText : `${countsText} in ${placeText}`,
    ...(fields.length === 0 ? [] : [formatList(fields, ', ')]),
    ...(manager === undefined ? [] : [`by ${manager}`]),
  ].join(', ');
}

const MAX_CHANGES_IN_DOCUMENT = 500;

/** Describes a burst for the command line and the API. It names fields, but has no values. */
export function toBurstDocument(burst: Burst, commandOptions: CommandOptions['revert']) {
  const { time, from, to, manager, changes } = burst;
  return {
    time: time.toISOString(),
    from,
    to,
    manager,
    summary: describeBurst(burst),
    command: buildRevertCommand(burst, [burst.author], commandOptions),
    objects: changes.length,
    changes: changes.slice(0, MAX_CHANGES_IN_DOCUMENT).map(({ place, type, fields }) => ({
      object: formatObjectName(place),
      change: type,
      fields: [...fields],
    })),
  };
}
