import { connect } from 'node:net';

const ANSWER_LIMIT_MS = 1000;

/**
 * Whether a Redis server answers PING, which it does not while it loads its data. This uses the protocol
 * directly, without a client library.
 */
export function answersPing(port: number, password?: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1');
    let receivedReplyText = '';
    const closeAndResolve = (answers: boolean): void => {
      socket.destroy();
      resolve(answers);
    };
    socket.setEncoding('utf8').setTimeout(ANSWER_LIMIT_MS, () => closeAndResolve(false));
    socket.once('error', () => closeAndResolve(false));
    socket.once('close', () => closeAndResolve(false));
    socket.once('connect', () => {
      if (password !== undefined) socket.write(encodeRedisCommand('AUTH', password));
      socket.write(encodeRedisCommand('PING'));
    });
    socket.on('data', (piece: string) => {
      receivedReplyText += piece;
      if (receivedReplyText.includes('+PONG\r\n')) closeAndResolve(true);
      if (receivedReplyText.startsWith('-') || receivedReplyText.includes('\n-')) closeAndResolve(false);
    });
  });
}

function encodeRedisCommand(...words: readonly string[]): string {
  const bulkStrings = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`);
  return `*${words.length}\r\n${bulkStrings.join('')}`;
}
