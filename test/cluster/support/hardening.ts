/* Hardens a kubeadm host as the guides of kubespray and kubeadm do, with files that no flag of the API server names. */
import { type Host } from './hosts.ts';
import { waitFor } from './wait.ts';

const ADMISSION = '/etc/kubernetes/admission-controls';
const AUDIT = '/etc/kubernetes/audit';
export const AUDIT_LOG = `${AUDIT}/audit.log`;
/** The hosts have Debian's haproxy package, and with it an /etc/haproxy of their own. */
export const BALANCER_CONFIGURATION = '/etc/balancer/haproxy.cfg';
const BALANCER_PORT = 8443;

const FILES = {
  [`${ADMISSION}/admission.yaml`]: `apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins:
  - {name: PodSecurity, path: ${ADMISSION}/podsecurity.yaml}
  - {name: EventRateLimit, path: eventratelimit.yaml}
`,
  [`${ADMISSION}/podsecurity.yaml`]: `apiVersion: pod-security.admission.config.k8s.io/v1
kind: PodSecurityConfiguration
defaults: {enforce: baseline}
exemptions: {namespaces: [kube-system]}
`,
  [`${ADMISSION}/eventratelimit.yaml`]: `apiVersion: eventratelimit.admission.k8s.io/v1alpha1
kind: Configuration
limits: [{type: Server, qps: 50, burst: 100}]
`,
  [`${AUDIT}/policy.yaml`]: `apiVersion: audit.k8s.io/v1
kind: Policy
rules: [{level: Metadata, resources: [{resources: [configmaps, secrets]}]}]
`,
  '/etc/kubernetes/manifests/haproxy.yaml': `apiVersion: v1
kind: Pod
metadata: {name: haproxy, namespace: kube-system}
spec:
  hostNetwork: true
  containers:
    - name: haproxy
      image: docker.io/library/haproxy:2
      command: [haproxy, -f, /usr/local/etc/haproxy/haproxy.cfg]
      volumeMounts: [{name: configuration, mountPath: /usr/local/etc/haproxy/haproxy.cfg, readOnly: true}]
  volumes: [{name: configuration, hostPath: {path: ${BALANCER_CONFIGURATION}, type: FileOrCreate}}]
`,
};

/** Adds an admission configuration, an audit policy, and a load balancer as a static pod, whose image is pulled. */
export async function harden(host: Host): Promise<void> {
  await host.writeFile(
    BALANCER_CONFIGURATION,
    `global\n maxconn 100\nlisten api\n mode tcp\n timeout connect 5s\n timeout client 1h\n timeout server 1h\n bind :${BALANCER_PORT}\n server api ${host.address}:6443\n`,
  );
  for (const [file, text] of Object.entries(FILES)) await host.writeFile(file, text);
  const flags = [
    `admission-control-config-file=${ADMISSION}/admission.yaml`,
    `audit-policy-file=${AUDIT}/policy.yaml`,
    `audit-log-path=${AUDIT_LOG}`,
  ].map((flag) => `    - --${flag}\n`);
  const folders = Object.entries({ admission: ADMISSION, audit: AUDIT });
  const mounts = folders.map(([name, folder]) => `    - {name: ${name}, mountPath: ${folder}}\n`);
  const volumes = folders.map(([name, folder]) => `  - {name: ${name}, hostPath: {path: ${folder}}}\n`);
  const manifest = '/etc/kubernetes/manifests/kube-apiserver.yaml';
  await host.writeFile(
    'new.yaml',
    (await host.sh(`cat ${manifest}`))
      .replace('    - kube-apiserver\n', `$&${flags.join('')}`)
      .replace('--enable-admission-plugins=', '$&EventRateLimit,')
      .replace('    volumeMounts:\n', `$&${mounts.join('')}`)
      .replace('\n  volumes:\n', `$&${volumes.join('')}`),
  );
  await host.sh(`mv new.yaml ${manifest}`);
  await waitForHardenedApiServer(host);
}

/** Waits until the host's API server writes its audit log, and answers through the host's own load balancer. */
export async function waitForHardenedApiServer(host: Host): Promise<void> {
  await waitFor(`the hardened API server on ${host.name}`, () =>
    host.sh(`test -s ${AUDIT_LOG}; curl -fsSk -m 10 https://localhost:${BALANCER_PORT}/readyz`),
  );
}
