import { type StatusOptions } from '@etcd-kloset/health';
import { type Variables } from '@etcd-kloset/hosts';
import { type Store, type ProtectionPolicy, type RetentionRules } from '@etcd-kloset/kloset';
import { type ConnectionBuilder, WaitNotices } from '@etcd-kloset/recover';
import { type SheetFacts } from '@etcd-kloset/restore';
import { type Progress } from '@etcd-kloset/snapshot-io';
import { type LockReport, type LockTerms } from '@etcd-kloset/storage';
import { type SetupKeys } from './setup-keys.ts';

/** The options of `etcd-kloset setup`, whose help describes them. */
interface SetupOptions {
  readonly store: string | undefined;
  readonly storeId?: string | undefined;
  readonly secondStore: string | undefined;
  readonly cluster: string | undefined;
  readonly ssh: readonly string[];
  readonly endpoints: readonly string[];
  readonly cacert: string | undefined;
  readonly cert: string | undefined;
  readonly key: string | undefined;
  readonly user: string | undefined;
  readonly passwordFile: string | undefined;
  readonly heartbeat: string | undefined;
  readonly notify: string | undefined;
  readonly interval: number | undefined;
  readonly hostCredentials: string | undefined;
  readonly secondStoreCredentials: string | undefined;
  readonly allowDelete: boolean | undefined;
  readonly retentionOnly: boolean | undefined;
  /** The `--keep-…` options. */
  readonly retention: RetentionRules | undefined;
  readonly printPolicy: boolean | undefined;
  readonly check: boolean | undefined;
  readonly join: string | undefined;
  readonly writeJoinFile: string | undefined;
  readonly remove: boolean | undefined;
  readonly yes: boolean | undefined;
  readonly member: string | undefined;
  readonly sshProgram: string | undefined;
  readonly hostRoot: string | undefined;
}

interface SetupReport {
  readonly note: (sentence: string) => void;
  readonly warn: (sentence: string) => void;
  /** Prints text that the operator must read before confirming. */
  readonly explain: (text: string) => void;
  readonly progress: (progress: Progress) => void;
  /** Prints the result, as a document or as text. */
  readonly answer: (document: unknown, text: () => string) => void;
  /** Like `answer`, but `--quiet` suppresses the text. */
  readonly done: (document: unknown, text: () => string) => void;
  /** Sets the last lines that are printed if the command fails or is interrupted from now on. */
  readonly adviseOnFailure: (advise: () => string) => void;
}

/** What is at a store's address. */
export interface StoreSurvey {
  /** Undefined if the store is yet to be created. */
  readonly keys: SetupKeys | undefined;
  /** The owner keys that are generated together with a new store. */
  readonly newKeyFiles: readonly string[];
  /** Names the file of the owner key that this run uses. */
  readonly keyOption?: SheetFacts['keyOption'];
  /** The clusters that the operator's keys can read. */
  readonly clusters: readonly string[];
  /** The folders of all clusters. */
  readonly clusterIds: readonly string[];
  readonly locks: LockReport | undefined;
  /** The Object Lock mode and period that the store's address requests. */
  readonly requestedLock: LockTerms | undefined;
  /** Runs `work` with the store, and creates it first if it is new. The address may have gained Object Lock terms. */
  readonly withStore: <Result>(
    address: string,
    work: (store: Store, keys: SetupKeys) => Promise<Result>,
  ) => Promise<Result>;
}

/** Everything that `setup` needs from its caller. */
export interface SetupRequest {
  readonly options: SetupOptions;
  readonly environment: Partial<Variables>;
  /** The files of the release archive on which an installation is based. */
  readonly archive: { readonly launcher: string; readonly backupUnit: string };
  /** Inspects an address with the operator's keys. Unless `mayCreate` is set, a store must exist there. */
  readonly surveyStore: (address: string, options: { readonly mayCreate: boolean }) => Promise<StoreSurvey>;
  /** Returns undefined if the address is a usable location without a store. */
  readonly findStoreId: (address: string) => Promise<string | undefined>;
  /** Runs `work` with the store at an address, and creates it with the keys of `first` if it is new. */
  readonly withSecondStore: <Result>(
    address: string,
    first: Store,
    work: (store: Store) => Promise<Result>,
  ) => Promise<Result>;
  /** Opens the keys that the command line names, if any. Only an owner key needs access to the store for that. */
  readonly openGivenKeys: (address: string) => Promise<SetupKeys | undefined>;
  /** Saves what later commands on this machine need to find the cluster by its name. */
  readonly rememberCluster: (cluster: {
    readonly cluster: string;
    readonly store: string;
    readonly secondStore: string | undefined;
    readonly storeId: string;
    readonly ssh: readonly string[];
    readonly apiServers: readonly string[];
    readonly installation: {
      readonly atMs: number;
      readonly store: string;
      readonly memberNames: readonly string[];
    };
  }) => Promise<void>;
  /** Adds the profile and the files that this machine has saved for a store. Undefined if it remembers no such store. */
  readonly recallAddress: (address: string) => Promise<string | undefined>;
  /** Returns the limits that `status` applies on a host with these variables. */
  readonly parseStatusPolicy: (variables: Variables) => StatusOptions;
  /** Returns the settings that `backup`, `forget`, `prune` and `follow` take from these variables. */
  readonly parsePolicyVariables: (variables: Variables) => Pick<
    ProtectionPolicy,
    'retention' | 'followIntervalMs' | 'fullEveryMs'
  > & {
    recoveryWindowMs?: number | undefined;
  };
  /** Describes the lines of a backup.env that have no effect. */
  readonly findIgnoredSettings: (text: string) => string[];
  /** Shows the plan, and rejects unless the operator confirms it. */
  readonly confirm: (plan: string) => Promise<void>;
  /** Prompts the operator and returns the answer. Undefined without a terminal. */
  readonly ask: ((question: string) => Promise<string>) | undefined;
  readonly buildConnection: ConnectionBuilder;
  readonly report: SetupReport;
  readonly signal: AbortSignal;
}

/** One run of `setup`. */
export interface Session extends SetupRequest {
  readonly waits: WaitNotices;
}

/** Starts printing notices when an operation takes long. The caller must stop `waits` at the end. */
export function startSession(request: SetupRequest): Session {
  const { report, ask, confirm } = request;
  const waits = new WaitNotices(report.note);
  return {
    ...request,
    waits,
    ask: ask && ((question) => waits.muteDuringPrompt(ask(question))),
    confirm: (plan) => waits.muteDuringPrompt(confirm(plan)),
    report: {
      ...report,
      note(sentence) {
        waits.resetSilenceTimer();
        report.note(sentence);
      },
    },
  };
}
