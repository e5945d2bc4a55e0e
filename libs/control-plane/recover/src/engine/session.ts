import { type TargetTime } from '@etcd-kloset/catalog';
import { type CommandOptions, UsageError } from '@etcd-kloset/errors';
import { type KeyRing, type Store } from '@etcd-kloset/kloset';
import { type StoreDescription } from '@etcd-kloset/restore';
import { type OpenedSnapshot, type Progress } from '@etcd-kloset/snapshot-io';
import { type ConnectionBuilder } from '../host-context.ts';
import { type MemberOptions } from '../host/find-member.ts';
import { WaitNotices } from '../wait-notices.ts';
import type { Host } from './hosts.ts';

/** The options of `etcd-kloset recover`, whose help describes them. */
export interface RecoverOptions extends MemberOptions {
  /** The SNAPSHOT argument. */
  readonly reference: string | undefined;
  readonly revision: number | undefined;
  readonly time: TargetTime | undefined;
  /** `--time` as the operator wrote it. */
  readonly timeText: string | undefined;
  readonly store: string | undefined;
  readonly cluster: string | undefined;
  readonly ssh: readonly string[];
  readonly apiServers: readonly string[];
  readonly rejoin: readonly string[];
  readonly sshProgram: string | undefined;
  readonly hostRoot: string | undefined;
  readonly recoveryPlan: string | undefined;
  readonly initialCluster: string | undefined;
  readonly bumpRevision: number | undefined;
  readonly etcdutl: string | undefined;
  readonly checkTimeout: number | undefined;
  readonly keepLeases: boolean | undefined;
  readonly fromMember: boolean | undefined;
  readonly dropOtherMembers: boolean | undefined;
  readonly restoreManifests: boolean | undefined;
  readonly otherCluster: boolean | undefined;
  readonly rehearse: boolean | undefined;
  readonly acceptDataLoss: boolean | undefined;
  readonly undo: boolean | undefined;
  readonly check: boolean | undefined;
  readonly requireChecks: boolean | undefined;
  readonly dryRun: boolean | undefined;
  readonly yes: boolean | undefined;
  readonly json: boolean | undefined;
}

interface RecoverReport {
  readonly note: (sentence: string) => void;
  readonly warn: (sentence: string) => void;
  /** Prints text that the operator must read before confirming. */
  readonly explain: (text: string) => void;
  readonly progress: (progress: Progress) => void;
  /** Prints the result, as a document or as text. */
  readonly answer: (document: unknown, text: () => string) => void;
  /** Sets the last lines that are printed if the command fails or is interrupted from now on. */
  readonly adviseOnFailure: (advise: () => string) => void;
}

/** A store that was opened with an owner key. */
export interface OwnerStore {
  readonly store: Store;
  readonly ring: KeyRing;
  /** Opens a snapshot with the safety checks that a restore applies. @param reference `latest`, an id or an id prefix */
  readonly openSnapshot: (
    reference: string,
    cluster: string | undefined,
    warn: (sentence: string) => void,
  ) => Promise<OpenedSnapshot>;
}

/** Everything that the engine needs from its caller. */
export interface RecoverRequest {
  readonly options: RecoverOptions;
  /** The options that a suggested `recover` command repeats. They do not include the restore point. */
  readonly repeatedOptions: CommandOptions['recover'];
  /** The options that name the store and its key, or the API and its key, in a command that runs in another shell. */
  readonly storeOptions: {
    readonly store?: string | undefined;
    readonly api?: string | undefined;
    readonly apiKeyFile?: string | undefined;
    readonly asOf?: string | undefined;
    readonly keyFile: readonly string[];
    readonly passphraseFile: readonly string[];
  };
  /** Undefined if the command names no store. */
  readonly storeKind: StoreDescription['kind'] | undefined;
  /** Opens the store for the duration of `work`. */
  readonly withStore: <Result>(work: (store: OwnerStore) => Promise<Result>) => Promise<Result>;
  /** Creates an empty store on this machine for the duration of `work`. */
  readonly withTemporaryStore: RecoverRequest['withStore'];
  /** Shows the plan, and rejects unless the operator confirms it. */
  readonly confirm: (plan: string) => Promise<void>;
  /** Prompts the operator and returns the answer. Undefined without a terminal. */
  readonly ask: ((question: string) => Promise<string>) | undefined;
  readonly buildConnection: ConnectionBuilder;
  readonly report: RecoverReport;
  readonly signal: AbortSignal;
}

/** One run of the engine. */
export interface Session extends RecoverRequest {
  /** Whether the only participant is this machine. Other members are then recovered by commands on their own hosts. */
  readonly isLocal: boolean;
  /** The hosts of `--api-servers`, once they are connected. */
  readonly apiServerHosts: readonly Host[];
  readonly waitNotices: WaitNotices;
  /** The store, once this run has opened it. */
  readonly openedStore: OwnerStore | undefined;
  /** @throws UsageError if the store is not open */
  readonly requireStore: () => OwnerStore;
}

/** Creates the session, and starts printing notices when an operation takes long. The caller must stop `waitNotices` at the end. */
export function startSession(request: RecoverRequest): Session {
  const { options, report, ask, confirm } = request;
  const waitNotices = new WaitNotices(report.note);
  const withSilenceTimerReset =
    <Message>(print: (message: Message) => void) =>
    (message: Message): void => {
      waitNotices.resetSilenceTimer();
      print(message);
    };
  return {
    ...request,
    report: {
      ...report,
      note: withSilenceTimerReset(report.note),
      warn: withSilenceTimerReset(report.warn),
      explain: withSilenceTimerReset(report.explain),
      progress: withSilenceTimerReset(report.progress),
    },
    ask: ask && ((question) => waitNotices.muteDuringPrompt(ask(question))),
    confirm: (plan) => waitNotices.muteDuringPrompt(confirm(plan)),
    isLocal: options.ssh.length === 0,
    waitNotices,
    apiServerHosts: [],
    openedStore: undefined,
    requireStore: () => {
      throw new UsageError('This step needs the store.', 'Give --store STORE and --key-file FILE.');
    },
  };
}

/** Runs `work` in a session whose store is open. */
export function withOpenStore<Result>(
  session: Session,
  work: (session: Session) => Promise<Result>,
): Promise<Result> {
  if (session.openedStore !== undefined) return work(session);
  const opening = Promise.withResolvers<undefined>();
  void session.waitNotices.trackHostWork('the store', opening.promise);
  return session
    .withStore((store) => {
      opening.resolve(undefined);
      return work({ ...session, openedStore: store, requireStore: () => store });
    })
    .finally(() => opening.resolve(undefined));
}
