import { hasControlPlanePods } from '../host/host-control.ts';
import { type HostOperations } from '../host/host-operations.ts';
import { type ChosenTools, type Journal } from '../host/journal.ts';
import { runOnAll } from '../run-on-all.ts';
import { type Session } from './session.ts';

/** A host that takes part in a recovery or an undo. */
export interface Participant {
  readonly name: string;
  readonly operations: HostOperations;
  journal: Journal;
  /** Whether the host has the journal yet. Until then nothing on it refers to this recovery. */
  hasJournal: boolean;
  /** Installs the etcd programs that the recovery needs on this host. Undefined once they are installed. */
  installTools?: (() => Promise<ChosenTools>) | undefined;
}

/** Runs one journalled step on a host. */
export type RunStep = (participant: Participant) => Promise<Journal>;

export function runStepOnAll(
  session: Session,
  participants: readonly Participant[],
  runStep: RunStep,
): Promise<unknown> {
  return runOnAll(
    session,
    participants,
    async (participant) => (participant.journal = await runStep(participant)),
  );
}

/** The time after which a member with etcd's default settings gives up on a peer that does not answer. */
const PEER_TIMEOUT_MS = 7000;

/**
 * Starts each member when the previous one answers its peers. With kubeadm's initial corruption check, a member asks
 * its peers for their hashes before it answers them, so members that start together wait out one timeout for each
 * peer. If a member takes longer than that timeout to start, the remaining ones start together.
 */
export async function startMembersSequentially(
  session: Session,
  participants: readonly Participant[],
  start: RunStep,
): Promise<void> {
  const waitingParticipants = [...participants];
  for (let didLastStartedMemberAnswer = true; didLastStartedMemberAnswer && waitingParticipants.length > 1;) {
    const nextParticipant = waitingParticipants.shift()!;
    await runStepOnAll(session, [nextParticipant], start);
    didLastStartedMemberAnswer = await nextParticipant.operations.waitForPeerPort({
      host: nextParticipant.journal.host,
      timeoutMs: PEER_TIMEOUT_MS,
    });
  }
  await runStepOnAll(session, waitingParticipants, start);
}

/** Applies a change to every host's journal and writes it. */
export function updateJournals(
  session: Session,
  participants: readonly Participant[],
  change: (journal: Journal) => Partial<Journal> = () => ({}),
): Promise<unknown> {
  return runOnAll(session, participants, async (participant) => {
    participant.journal = await participant.operations.writeJournal({
      ...participant.journal,
      ...change(participant.journal),
    });
    participant.hasJournal = true;
  });
}

/**
 * Returns " on all hosts" for the description of a step. Without SSH it returns an empty string, because the plan's
 * heading already says "on this host".
 */
export function formatAllHostsSuffix({ isLocal, apiServerHosts }: Session): string {
  if (isLocal) return '';
  return apiServerHosts.length === 0 ? ' on all hosts' : ' on all etcd hosts';
}

/** Names the programs that a recovery stops and starts on these hosts. */
export function formatManagedPrograms(members: readonly Journal['host'][]): string {
  return members.some(hasControlPlanePods) ? 'etcd and the control plane' : 'etcd';
}
