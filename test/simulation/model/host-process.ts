import { type Random } from '../runtime/random.ts';
import { scheduler, SimulatedProcess } from '../runtime/scheduler.ts';
import { type Disk, type EtcdModel, type State } from './etcd-model.ts';

/** A state that etcd showed to a process. */
export interface Observation {
  readonly state: State;
  readonly era: number;
  readonly at: number;
  /** Set if the process has read the whole database. */
  readonly disk?: Disk | undefined;
}

/** A command or a follower, with its connections to etcd and to the stores. */
export class HostProcess extends SimulatedProcess {
  readonly startedAt: number = scheduler.now;
  readonly etcd: EtcdModel;
  readonly observations: Observation[] = [];
  /** The watches that this process has open, with the function that receives new states. */
  readonly watchers = new Set<(state: State | undefined) => void>();
  readonly stop = new AbortController();
  /** A killed process may keep running to release its memory, but it can no longer reach etcd or a store. */
  isKilled = false;
  isCutFromEtcd = false;
  /** The store's time minus the wall clock at the last response. The S3 backend keeps this instead of asking again. */
  storeClockOffsetMs: number | undefined;
  /** The wall clock minus the monotonic clock at the last response. A change means that the wall clock has jumped. */
  wallMinusMonotonicMs = 0;
  readonly #maxLatencyMs: number;
  readonly #random: Random;

  /** @param maxLatencyMs of one way to the store. With 0, no time passes while the process runs. */
  constructor(etcd: EtcdModel, random: Random, maxLatencyMs: number) {
    super();
    this.etcd = etcd;
    this.#random = random;
    this.#maxLatencyMs = maxLatencyMs;
  }

  static get current(): HostProcess {
    const { process } = scheduler;
    if (!(process instanceof HostProcess)) throw new Error('This code must run in a simulated process.');
    return process;
  }

  get isInstant(): boolean {
    return this.#maxLatencyMs === 0;
  }

  /** Waits for a message to travel one way. */
  async travel(maxMs = this.#maxLatencyMs): Promise<void> {
    if (!this.isInstant) await scheduler.sleep(this.#random.between(1, maxMs));
    if (this.isKilled) throw new Error('The process was killed.');
  }

  kill(): void {
    this.isKilled = true;
    this.stop.abort(new Error('The process was killed.'));
    scheduler.resume(this);
  }
}
