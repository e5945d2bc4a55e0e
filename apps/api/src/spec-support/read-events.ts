/** A parsed server-sent event. */
interface SentEvent {
  readonly id: string | undefined;
  readonly event: string;
  readonly data: unknown;
}

export interface EventStream {
  readonly status: number;
  readonly headers: Headers;
  /** The next event; undefined when the stream has ended. */
  next(): Promise<SentEvent | undefined>;
  /** The id that a browser would send as `Last-Event-ID`. */
  readonly lastId: string | undefined;
  close(): void;
}

export async function openEventStream(url: string, headers: Record<string, string>): Promise<EventStream> {
  const controller = new AbortController();
  const answer = await fetch(url, { headers, signal: controller.signal });
  const reader = answer.body!.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  let lastId: string | undefined;
  return {
    get lastId() {
      return lastId;
    },
    status: answer.status,
    headers: answer.headers,
    async next() {
      for (;;) {
        const end = text.indexOf('\n\n');
        if (end >= 0) {
          const block = text.slice(0, end);
          text = text.slice(end + 2);
          lastId = /^id: (.*)$/m.exec(block)?.[1] ?? lastId;
          const event = parseEventBlock(block);
          if (event !== undefined) return event;
          continue;
        }
        const { done, value } = await reader.read();
        if (done) return undefined;
        text += value;
      }
    },
    close: () => controller.abort(),
  };
}

function parseEventBlock(block: string): SentEvent | undefined {
  const fields = new Map(
    block.split('\n').map((line) => {
      const [, name, value] = /^([^:]*):? ?(.*)$/.exec(line)!;
      return [name!, value!];
    }),
  );
  const data = fields.get('data');
  if (data === undefined) return undefined;
  return { id: fields.get('id'), event: fields.get('event') ?? 'message', data: JSON.parse(data) };
}
