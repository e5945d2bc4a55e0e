import { reserveFreePorts } from '../free-ports.ts';
import { S3Server } from './s3-server.ts';

/** moto, a simulation of AWS for what no real server offers here: cold storage classes, KMS and STS. It accepts any credentials. */
export class MotoServer extends S3Server {
  /** Starts the server and waits until it responds. `program` is the result of `requireMoto`. */
  static async start(program: string): Promise<MotoServer> {
    const port = (await reserveFreePorts(1))[0]!;
    const server = new MotoServer('moto', port);
    await server.launch(program, ['-H', '127.0.0.1', '-p', String(port)], `${server.endpoint}/moto-api/`);
    return server;
  }

  /**
   * Sets how many times an archived object must be polled before its retrieval completes. By default, it
   * completes immediately.
   */
  async setPollsUntilThawed(pollCount: number): Promise<void> {
    const { status } = await fetch(`${this.endpoint}/moto-api/state-manager/set-transition`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({
        model_name: 's3::keyrestore',
        transition: { progression: 'manual', times: pollCount },
      }),
    });
    if (status !== 201) throw new Error(`moto rejected the setting: status ${status}`);
  }
}
