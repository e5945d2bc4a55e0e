import { Anchor, Button, Group, Stack, Text, Title } from '@mantine/core';
import { bodyOf } from '@etcd-kloset/client';
import { useQuery } from '@tanstack/react-query';
import { Link } from 'wouter';
import { api } from '../api/client.ts';
import { useIsLimited, useMay } from '../api/session.ts';
import { allStores, type Maintenance, maintenanceOf, type Store } from '../api/stores.ts';
import { Ago } from '../ui/ago.tsx';
import { Answer, Empty } from '../ui/answer.tsx';
import { Fact } from '../ui/fact.tsx';
import { formatBytes, formatCount, formatMany } from '../ui/format.ts';
import { Mark } from '../ui/mark.tsx';
import { Trouble } from '../ui/trouble.tsx';
import { useAction } from '../ui/use-action.ts';
import { Forecast } from './forecast.tsx';
import { Growth } from './growth.tsx';
import { troublesOf } from './troubles.ts';

export default function StoreView({ store: name }: { readonly store: string }) {
  const stores = useQuery(allStores);
  return (
    <Stack gap="lg">
      <Title order={1}>{name}</Title>
      <Answer query={stores}>
        {(all) => {
          const store = all.find((each) => each.name === name);
          return store === undefined ? (
            <Empty title={`There is no store ${name}`}>
              <Anchor component={Link} href="/stores">
                See those that there are
              </Anchor>
            </Empty>
          ) : (
            <StoreParts store={store} all={all} />
          );
        }}
      </Answer>
    </Stack>
  );
}

function StoreParts({ store, all }: { readonly store: Store; readonly all: readonly Store[] }) {
  const isLimited = useIsLimited();
  const maintenance = useQuery({ ...maintenanceOf(store.name), enabled: !isLimited });
  const troubles = troublesOf(store, maintenance.data);
  return (
    <>
      {troubles.length > 0 && (
        <Text size="sm" component="div">
          {troubles.map((trouble) => (
            <Trouble key={`${trouble.word} ${trouble.why}`} {...trouble} />
          ))}
        </Text>
      )}
      <Figures store={store} />
      {!isLimited && (
        <>
          <Growth store={store.name} />
          <Answer query={maintenance}>{(kept) => <Keeping kept={kept} />}</Answer>
        </>
      )}
      <Copies store={store} all={all} />
    </>
  );
}

function Figures({ store }: { readonly store: Store }) {
  const { name, kind, state, sizes, snapshots, clusters, lock, checkedAt, ownerKey } = store;
  return (
    <dl className="facts">
      <Fact name="State">
        {state === 'reachable' ? (
          <Mark meaning="good">answers</Mark>
        ) : (
          <Mark meaning={state === 'unknown' ? 'none' : 'bad'}>
            {state === 'unknown' ? 'not known yet' : 'away'}
          </Mark>
        )}{' '}
        {checkedAt !== undefined && (
          <span className="dim">
            <Ago time={checkedAt} />
          </span>
        )}
      </Fact>
      <Fact name="Size">
        {sizes === undefined ? (
          'not measured yet'
        ) : (
          <>
            {formatBytes(sizes.kept)} <span className="dim">for {formatBytes(sizes.streamed)} of etcd</span>
          </>
        )}
      </Fact>
      <Fact name="Snapshots">
        <Link href={`/snapshots?store=${name}`} className="link">
          {formatCount(snapshots)}
        </Link>{' '}
        <span className="dim">of {formatMany(clusters, 'cluster')}</span>
      </Fact>
      <Fact name="Kind">{kind}</Fact>
      <Fact name="Lock">
        {lock === undefined ? (
          <span className="dim">none asked for</span>
        ) : (
          `${lock.mode}, ${formatMany(lock.days, 'day')}`
        )}
      </Fact>
      <Fact name="Owner’s key">
        {ownerKey ? (
          'here: snapshots can be read and downloaded'
        ) : (
          <span className="dim">not here: restore with the command line</span>
        )}
      </Fact>
    </dl>
  );
}

/** Why something that no snapshot needs any more is still there. */
const WAITING: Record<string, string> = {
  grace: 'It was needed until lately',
  locked: 'The server locks it',
  'minimum-storage': 'It is paid for until then in any case',
};

function Keeping({ kept: { store, paused, prune, check } }: { readonly kept: Maintenance }) {
  const waiting = prune.last?.waiting ?? [];
  return (
    <div className="halves">
      <section>
        <Heading title="What retention frees" task="prune" store={store} state={prune.state} />
        <Text size="sm">
          {paused
            ? 'It is paused in the configuration.'
            : prune.last === undefined
              ? 'Nothing was forgotten or removed yet.'
              : `${formatMany(prune.last.forgotten, 'snapshot')} forgotten, ${formatMany(prune.last.removed, 'record')} removed, ${formatBytes(prune.last.freed.bytes)} freed `}
          {prune.last !== undefined && <Ago time={prune.last.finishedAt} />}
        </Text>
        {waiting.length > 0 && (
          <table className="rows">
            <thead>
              <tr>
                <th>Goes next</th>
                <th className="number">Size</th>
                <th>From</th>
              </tr>
            </thead>
            <tbody>
              {waiting.map(({ why, bytes, from }) => (
                <tr key={why}>
                  <td>{WAITING[why] ?? why}</td>
                  <td className="number">{formatBytes(bytes)}</td>
                  <td>{from === undefined ? 'no end is known' : <Ago time={from} />}</td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {!paused && <Forecast store={store} />}
      </section>
      <section>
        <Heading title="Checks" task="check" store={store} state={check.state} />
        <Text size="sm">
          {check.last === undefined ? (
            'It was not checked yet.'
          ) : (
            <>
              {check.last.damaged.length === 0 ? (
                <Mark meaning="good">sound</Mark>
              ) : (
                <Mark meaning="bad">damaged</Mark>
              )}{' '}
              {formatBytes(check.last.read.bytes)} of {formatMany(check.last.clusters, 'cluster')} read{' '}
              <Ago time={check.last.finishedAt} />
              {check.last.frozen.bytes > 0 &&
                `; ${formatBytes(check.last.frozen.bytes)} are in cold storage, and were not read`}
            </>
          )}
        </Text>
      </section>
    </div>
  );
}

interface HeadingProps {
  readonly title: string;
  readonly task: 'prune' | 'check';
  readonly store: string;
  readonly state: Maintenance['check']['state'];
}

function Heading({ title, task, store, state }: HeadingProps) {
  const mayRun = useMay('admin');
  const run = useAction(
    () => bodyOf(api.POST('/v1/stores/{store}/maintenance/{task}', { params: { path: { store, task } } })),
    () => (task === 'prune' ? `${store} is being pruned.` : `${store} is being checked.`),
  );
  return (
    <Group gap="sm" mb={4}>
      <Title order={2}>{title}</Title>
      {state !== 'idle' ? (
        <Mark meaning="busy">{state === 'running' ? 'under way' : 'begins soon'}</Mark>
      ) : (
        mayRun && (
          <Button size="compact-xs" variant="default" loading={run.isPending} onClick={() => run.mutate()}>
            {task === 'prune' ? 'Prune now' : 'Check now'}
          </Button>
        )
      )}
    </Group>
  );
}

function Copies({ store, all }: { readonly store: Store; readonly all: readonly Store[] }) {
  const pairs = all.flatMap(({ name: from, copies = [] }) =>
    copies
      .filter(({ store: to }) => from === store.name || to === store.name)
      .map((copy) => ({ from, ...copy })),
  );
  if (pairs.length === 0) return null;
  return (
    <section>
      <Title order={2}>Copies</Title>
      <table className="rows">
        <thead>
          <tr>
            <th>From</th>
            <th>To</th>
            <th className="number">Copied</th>
            <th className="number">Missing</th>
            <th>Oldest missing</th>
          </tr>
        </thead>
        <tbody>
          {pairs.map(({ from, store: to, copied, waiting, running, failed, oldestMissing }) => (
            <tr key={`${from} ${to}`}>
              <td>{from}</td>
              <td>{to}</td>
              <td className="number">{formatCount(copied)}</td>
              <td className="number">{formatCount(waiting + running + failed)}</td>
              <td>
                {oldestMissing === undefined ? (
                  <Mark meaning="good">none</Mark>
                ) : (
                  <Ago time={oldestMissing} />
                )}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}
