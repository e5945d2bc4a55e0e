import { setTimeout as sleep } from 'node:timers/promises';
import { KubeConfig, ListWatch, Watch } from '@kubernetes/client-node';
import { type KubeClient } from './kube-client.ts';
import { type KubeObject } from './kube-object.ts';

const RECONNECT_DELAY_MS = 2000;

/** A local cache of all objects of one kind, kept up to date by a watch. */
export interface WatchedObjects<Item> {
  /** Returns the last known objects, or undefined until the first list request has succeeded. */
  all(): readonly Item[] | undefined;
  stop(): Promise<void>;
}

interface WatchOptions {
  /** Called when an object is created or deleted, or its spec changes. Status updates do not trigger it. */
  readonly onChange: () => void;
  readonly onError: (error: unknown) => void;
}

/** Lists and then watches the objects at an API path. It reconnects after errors. */
export function watchObjects<Item extends KubeObject>(
  kube: KubeClient,
  path: string,
  { onChange, onError }: WatchOptions,
): WatchedObjects<Item> {
  const stopController = new AbortController();
  let hasInitialList = false;
  const listObjects = async (): Promise<{ items: Item[]; metadata: object }> => {
    const { items, metadata } = await kube.list<Item>(path);
    // Wait until the informer has stored the items, or the cache would briefly look empty. `onChange` is
    // called here because an empty list emits no events.
    setImmediate(() => {
      hasInitialList = true;
      onChange();
    });
    return { items: [...items], metadata };
  };
  // The informer keeps this object, so each watch is delegated to the client, which knows the current kubeconfig.
  const watch = new Watch(new KubeConfig());
  watch.watch = (...args) => kube.watch(...args);
  // The library's types declare timestamps as `Date` and all fields as optional, but the informer passes
  // plain JSON through.
  const informer = new ListWatch(path, watch, listObjects as never, false);
  const generationByUid = new Map<string, number>();
  informer.on('delete', (object) => {
    generationByUid.delete((object as KubeObject).metadata.uid!);
    onChange();
  });
  for (const eventName of ['add', 'update'] as const)
    informer.on(eventName, (object) => {
      const { uid = '', generation = 0 } = (object as KubeObject).metadata;
      if (generationByUid.get(uid) === generation) return;
      generationByUid.set(uid, generation);
      onChange();
    });
  informer.on('error', (error: unknown) => {
    if (stopController.signal.aborted) return;
    onError(error);
    void sleep(RECONNECT_DELAY_MS, undefined, { signal: stopController.signal }).then(
      () => informer.start(),
      () => undefined,
    );
  });
  void informer.start();
  return {
    all: () => (hasInitialList ? (informer.list() as unknown as readonly Item[]) : undefined),
    stop: async () => {
      stopController.abort();
      await informer.stop();
    },
  };
}
