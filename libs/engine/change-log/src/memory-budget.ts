/** A buffer that takes part in a shared budget. */
interface Participant {
  /** Called when memory was released. */
  wake(): void;
}

/** Memory budget for buffered changes, shared by all clusters that a process follows. Each cluster can always use an even share. */
export class SharedMemoryBudget {
  readonly #maxBytes: number;
  readonly #usage = new Map<Participant, number>();
  #bytes = 0;

  /**
   * @param maxBytes the budget; total usage can reach twice this value if one cluster uses all of it and the others
   * claim their shares
   */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  setUsage(participant: Participant, bytes: number): void {
    const deltaBytes = bytes - (this.#usage.get(participant) ?? 0);
    this.#usage.set(participant, bytes);
    this.#bytes += deltaBytes;
    if (deltaBytes < 0) this.#wakeAll();
  }

  removeParticipant(participant: Participant): void {
    this.#bytes -= this.#usage.get(participant) ?? 0;
    this.#usage.delete(participant);
    this.#wakeAll();
  }

  /** Whether a participant that uses this many bytes has to wait. */
  isFullForParticipant(bytes: number): boolean {
    return this.#bytes >= this.#maxBytes && bytes >= this.#maxBytes / this.#usage.size;
  }

  #wakeAll(): void {
    for (const participant of this.#usage.keys()) participant.wake();
  }
}
