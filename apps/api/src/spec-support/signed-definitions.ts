import { type OperationId } from './call.ts';

interface SignedChange {
  readonly operation: OperationId;
  readonly body?: object;
  readonly text: string;
}

/** Successive changes of one cluster, each with the text that release 0.6 signed for it. Never update a text. */
export const SIGNED_DEFINITIONS: readonly SignedChange[] = [
  {
    operation: 'putCluster',
    body: {
      schedule: { cron: '0 0 1 1 *' },
      endpoints: ['https://127.0.0.1:1'],
      store: 'main',
    },
    text: '{"store":"main","endpoints":["https://127.0.0.1:1"],"onlyEndpoints":false,"schedule":{"cron":"0 0 1 1 *","timeZone":"UTC","jitterSeconds":0,"paused":false},"labels":{},"proof":"all","requireProof":false,"name":"signed"}',
  },
  {
    operation: 'pauseSchedule',
    text: '{"name":"signed","store":"main","endpoints":["https://127.0.0.1:1"],"onlyEndpoints":false,"schedule":{"cron":"0 0 1 1 *","timeZone":"UTC","jitterSeconds":0,"paused":true},"labels":{},"proof":"all","requireProof":false}',
  },
  {
    operation: 'patchCluster',
    body: {
      credentialsTag: 'first',
      attach: ['pki.yaml'],
      fullEverySeconds: 7200,
      requireProof: true,
      labels: { z: 'ü', a: '"' },
      followSeconds: 10,
      objectiveSeconds: 5400,
      auth: { passwordFile: 'password', user: 'backup' },
      tls: { serverName: 'etcd' },
      allowedEndpoints: ['127.0.0.1:1'],
      onlyEndpoints: true,
    },
    text: '{"name":"signed","store":"main","endpoints":["https://127.0.0.1:1"],"onlyEndpoints":true,"allowedEndpoints":["127.0.0.1:1"],"tls":{"serverName":"etcd"},"auth":{"passwordFile":"password","user":"backup"},"schedule":{"cron":"0 0 1 1 *","timeZone":"UTC","jitterSeconds":0,"paused":true},"objectiveSeconds":5400,"followSeconds":10,"labels":{"z":"ü","a":"\\""},"proof":"all","requireProof":true,"fullEverySeconds":7200,"attach":["pki.yaml"],"credentialsTag":"first"}',
  },
  {
    operation: 'patchCluster',
    body: { tls: { keyFile: 'key', certFile: 'cert', caFile: 'ca' }, followSeconds: null },
    text: '{"name":"signed","store":"main","endpoints":["https://127.0.0.1:1"],"onlyEndpoints":true,"allowedEndpoints":["127.0.0.1:1"],"tls":{"caFile":"ca","certFile":"cert","keyFile":"key","serverName":"etcd","insecureSkipVerify":false},"auth":{"user":"backup","passwordFile":"password"},"schedule":{"cron":"0 0 1 1 *","timeZone":"UTC","jitterSeconds":0,"paused":true},"objectiveSeconds":5400,"labels":{"z":"ü","a":"\\""},"proof":"all","requireProof":true,"fullEverySeconds":7200,"attach":["pki.yaml"],"credentialsTag":"first"}',
  },
  {
    operation: 'resumeSchedule',
    text: '{"name":"signed","store":"main","endpoints":["https://127.0.0.1:1"],"onlyEndpoints":true,"allowedEndpoints":["127.0.0.1:1"],"tls":{"caFile":"ca","certFile":"cert","keyFile":"key","serverName":"etcd","insecureSkipVerify":false},"auth":{"user":"backup","passwordFile":"password"},"schedule":{"cron":"0 0 1 1 *","timeZone":"UTC","jitterSeconds":0,"paused":false},"objectiveSeconds":5400,"labels":{"z":"ü","a":"\\""},"proof":"all","requireProof":true,"fullEverySeconds":7200,"attach":["pki.yaml"],"credentialsTag":"first"}',
  },
];
