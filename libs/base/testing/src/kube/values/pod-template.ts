import { type App } from '../kube-object.ts';
import { type Message, varintField, textField, repeatedField } from '../protobuf.ts';
import { type Random, createRandom } from '../random.ts';
import { WORDS } from '../vocabulary.ts';
import { formatImageReference, encodeQuantityMap } from './common.ts';

/** core/v1 PodSpec, as used in pods, replica sets, deployments and jobs. */
export function encodePodSpec(app: App, revision: number, nodeName?: string, tokenVolume?: string): Message {
  const random = createRandom(app.seed);
  return [
    textField(
      1,
      encodeVolume(
        'config',
        textField(19, textField(1, textField(1, `${app.name}-config`)) + varintField(3, 420)),
      ),
    ),
    textField(1, encodeVolume('tls', textField(6, textField(1, `${app.name}-tls`) + varintField(3, 420)))),
    textField(1, encodeVolume('tmp', textField(2, textField(1, '')))),
    textField(1, tokenVolume && encodeVolume(tokenVolume, encodeProjectedTokenSource())),
    textField(2, encodeMainContainer(app, revision, random, tokenVolume)),
    textField(2, random.oneIn(3) ? encodeProxySidecar(tokenVolume) : undefined),
    textField(3, 'Always'),
    varintField(4, 30),
    textField(6, 'ClusterFirst'),
    textField(8, app.name),
    textField(9, app.name),
    textField(10, nodeName),
    textField(
      14,
      varintField(3, 1) +
        varintField(2, 10_001) +
        varintField(5, 10_001) +
        textField(10, textField(1, 'RuntimeDefault')),
    ),
    textField(18, encodeAffinity(app)),
    textField(19, 'default-scheduler'),
    repeatedField(22, nodeName === undefined ? [] : ['not-ready', 'unreachable'].map(encodeToleration)),
    varintField(25, 0),
    varintField(30, 1),
    textField(31, 'PreemptLowerPriority'),
  ].join('');
}

/** core/v1 PodTemplateSpec. */
export function encodePodTemplate(app: App, revision: number, meta: Message): Message {
  return textField(1, meta) + textField(2, encodePodSpec(app, revision));
}

function encodeMainContainer(app: App, revision: number, random: Random, tokenVolume?: string): Message {
  const encodedEnvVariables = Array.from({ length: 12 + (app.seed % 40) }, () =>
    encodeEnvVariable(app, random),
  );
  return [
    textField(1, app.name),
    textField(2, formatImageReference(app, revision)),
    repeatedField(3, [`/usr/local/bin/${app.name}`]),
    repeatedField(4, [
      'serve',
      '--config=/etc/app/config.yaml',
      `--log-level=${random.pick(['info', 'warn'])}`,
    ]),
    repeatedField(6, [
      textField(1, 'http') + varintField(2, 0) + varintField(3, 8080) + textField(4, 'TCP'),
      textField(1, 'metrics') + varintField(2, 0) + varintField(3, 9090) + textField(4, 'TCP'),
    ]),
    repeatedField(7, encodedEnvVariables),
    repeatedField(7, ['POD_NAME', 'POD_NAMESPACE', 'POD_IP'].map(encodeDownwardApiVariable)),
    textField(
      8,
      encodeQuantityMap(1, { cpu: `${random.between(1, 4)}`, memory: `${random.between(1, 8) * 256}Mi` }) +
        encodeQuantityMap(2, {
          cpu: `${random.between(1, 9) * 50}m`,
          memory: `${random.between(1, 8) * 128}Mi`,
        }),
    ),
    repeatedField(9, [
      encodeVolumeMount('config', '/etc/app', true),
      encodeVolumeMount('tls', '/etc/tls', true),
      encodeVolumeMount('tmp', '/tmp', false),
      ...(tokenVolume === undefined ? [] : [encodeTokenMount(tokenVolume)]),
    ]),
    textField(10, encodeHttpProbe('/healthz', 30)),
    textField(11, encodeHttpProbe('/readyz', 5)),
    textField(13, '/dev/termination-log'),
    textField(14, 'IfNotPresent'),
    textField(
      15,
      varintField(2, 0) + varintField(6, 1) + varintField(7, 0) + textField(1, repeatedField(2, ['ALL'])),
    ),
    textField(20, 'File'),
  ].join('');
}

function encodeProxySidecar(tokenVolume: string | undefined): Message {
  return [
    textField(1, 'mesh-proxy'),
    textField(2, 'registry.example.net/mesh/proxy:1.24.2'),
    repeatedField(4, [
      'proxy',
      'sidecar',
      '--domain',
      '$(POD_NAMESPACE).svc.cluster.local',
      '--concurrency',
      '2',
    ]),
    repeatedField(6, [
      textField(1, 'http-envoy-prom') + varintField(2, 0) + varintField(3, 15090) + textField(4, 'TCP'),
    ]),
    repeatedField(
      7,
      ['POD_NAME', 'POD_NAMESPACE', 'INSTANCE_IP', 'HOST_IP', 'ISTIO_CPU_LIMIT'].map(
        encodeDownwardApiVariable,
      ),
    ),
    textField(
      8,
      encodeQuantityMap(1, { cpu: '2', memory: '1Gi' }) +
        encodeQuantityMap(2, { cpu: '100m', memory: '128Mi' }),
    ),
    repeatedField(9, tokenVolume === undefined ? [] : [encodeTokenMount(tokenVolume)]),
    textField(11, encodeHttpProbe('/healthz/ready', 15)),
    textField(13, '/dev/termination-log'),
    textField(14, 'IfNotPresent'),
    textField(20, 'File'),
  ].join('');
}

function encodeEnvVariable(app: App, random: Random): Message {
  const name = `${random.pick(WORDS)}_${random.pick(WORDS)}`.toUpperCase();
  const value = random.pick([
    `http://${random.pick(WORDS)}-${app.name}.${app.namespace}.svc.cluster.local:8080`,
    `${random.between(1, 600)}s`,
    `${random.between(1, 5000)}`,
    random.pick(['true', 'false']),
    `${random.pick(WORDS)}-${random.pick(WORDS)}`,
  ]);
  return textField(1, name) + textField(2, value);
}

function encodeDownwardApiVariable(name: string): Message {
  const path =
    name === 'POD_NAMESPACE' ? 'metadata.namespace' : name === 'POD_NAME' ? 'metadata.name' : 'status.podIP';
  return textField(1, name) + textField(3, textField(1, textField(1, 'v1') + textField(2, path)));
}

function encodeVolume(name: string, source: Message): Message {
  return textField(1, name) + textField(2, source);
}

function encodeVolumeMount(name: string, mountPath: string, readOnly: boolean): Message {
  return textField(1, name) + varintField(2, readOnly ? 1 : 0) + textField(3, mountPath) + textField(4, '');
}

function encodeTokenMount(name: string): Message {
  return encodeVolumeMount(name, '/var/run/secrets/kubernetes.io/serviceaccount', true);
}

function encodeProjectedTokenSource(): Message {
  const sources = [
    textField(4, varintField(2, 3607) + textField(3, 'token')),
    textField(
      3,
      textField(1, textField(1, 'kube-root-ca.crt')) +
        textField(2, textField(1, 'ca.crt') + textField(2, 'ca.crt')),
    ),
    textField(
      2,
      textField(
        1,
        textField(1, 'namespace') + textField(2, textField(1, 'v1') + textField(2, 'metadata.namespace')),
      ),
    ),
  ];
  return textField(26, repeatedField(1, sources) + varintField(2, 420));
}

function encodeHttpProbe(path: string, period: number): Message {
  const httpGetAction =
    textField(1, path) +
    textField(2, varintField(1, 1) + varintField(2, 0) + textField(3, 'http')) +
    textField(4, 'HTTP');
  return (
    textField(1, textField(2, httpGetAction)) +
    varintField(2, 5) +
    varintField(3, 3) +
    varintField(4, period) +
    varintField(5, 1) +
    varintField(6, 3)
  );
}

function encodeAffinity(app: App): Message {
  const selector = textField(1, textField(1, 'app.kubernetes.io/name') + textField(2, app.name));
  return textField(
    3,
    textField(
      2,
      varintField(1, 100) +
        textField(2, textField(1, selector) + textField(3, 'topology.kubernetes.io/zone')),
    ),
  );
}

function encodeToleration(condition: string): Message {
  const taintKey = `node.kubernetes.io/${condition}`;
  return (
    textField(1, taintKey) +
    textField(2, 'Exists') +
    textField(3, '') +
    textField(4, 'NoExecute') +
    varintField(5, 300)
  );
}
