import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo } from 'node:net';
import { newApiKey } from '@etcd-kloset/platform/api-key';
import { buildProgram } from './testing/program.ts';

it('sends the API key to an http:// address only with the variable that the refusal prints', async () => {
  const program = await buildProgram();
  const { token } = newApiKey('team');
  const authorizations: unknown[] = [];
  // As the proxy, this server gets every request for the API.
  const proxy = createServer(({ headers }, response) => {
    authorizations.push(headers.authorization);
    response.writeHead(404).end();
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const HTTP_PROXY = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const words = ['snapshots', '--api', 'http://api.example.test', '--cluster', 'prod'];
  try {
    const env = { HTTP_PROXY, ETCD_KLOSET_API_KEY: token };
    const { code, stderr } = await program.run(words, { env });
    expect([code, authorizations]).toEqual([1, []]);
    const [, name, value] = /set\s+(\w+)=(\S+)/.exec(stderr)!;
    await program.run(words, { env: { ...env, [name!]: value! } });
    expect(authorizations).toEqual([`Bearer ${token}`]);
  } finally {
    proxy.close();
    program.removeTemporaryBuild();
  }
});
