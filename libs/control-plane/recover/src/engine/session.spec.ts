import { type OwnerStore, type RecoverRequest, startSession, withOpenStore } from './session.ts';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

describe('a store that answers slowly', () => {
  it('is named in the notices until it is open', async () => {
    const notes: string[] = [];
    const store = Promise.withResolvers<OwnerStore>();
    const withStore: RecoverRequest['withStore'] = async (work) => work(await store.promise);
    const request = { options: { ssh: [] }, report: { note: (note: string) => notes.push(note) }, withStore };
    const session = startSession(request as unknown as RecoverRequest);
    void withOpenStore(session, () => new Promise<void>(() => undefined));
    await jest.advanceTimersByTimeAsync(9000);
    store.resolve({} as OwnerStore);
    await jest.advanceTimersByTimeAsync(9000);
    session.waitNotices.stop();
    expect(notes).toEqual(['still waiting for the store', 'still working']);
  });
});
