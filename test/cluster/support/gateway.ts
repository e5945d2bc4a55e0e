/* The Gateway of "Install on Kubernetes". Traefik implements it, and runs on the workstation, which has routes to the pods. */
import path from 'node:path';
import { run } from '@etcd-kloset/testing';
import { installCondaPackage } from './conda.ts';
import { type Host, type Hosts } from './hosts.ts';
import { waitFor } from './wait.ts';

const API_NAME = 'backups.example.net';
const TRAEFIK = 'traefik=3.7.1';
/** The version with which that Traefik was built. */
const GATEWAY_API = 'sigs.k8s.io/gateway-api@v1.5.1';

const GATEWAY = `apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: { name: traefik }
spec: { controllerName: traefik.io/gateway-controller }
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: { name: traefik }
spec: { controller: traefik.io/ingress-controller }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: public, namespace: gateway }
spec:
  gatewayClassName: traefik
  listeners:
    - name: https
      protocol: HTTPS
      port: 443
      tls: { certificateRefs: [{ name: backups-tls }] }
      allowedRoutes: { namespaces: { from: All } }
    - name: http
      protocol: HTTP
      port: 80
      allowedRoutes: { namespaces: { from: All } }
`;

export async function resolveApiName(host: Host): Promise<void> {
  await host.sh(`echo '10.77.0.1 ${API_NAME}' >>/etc/hosts`);
}

/** Gives the workstation Traefik and the certificate ~/gateway.crt, which only the workstation trusts, and creates the Gateway. */
export async function installGateway(hosts: Hosts): Promise<void> {
  const { desk, share } = hosts;
  const traefik = path.join(await installCondaPackage(TRAEFIK), 'traefik');
  await run('install', ['-D', traefik, path.join(share, 'bin/traefik')]);
  const { stdout } = await run('go', ['mod', 'download', '-json', GATEWAY_API], { cwd: share });
  const definitions = path.join((JSON.parse(stdout) as { Dir: string }).Dir, 'config/crd/standard');
  await run('cp', ['-r', '--no-preserve=mode', definitions, path.join(share, 'gateway-api')]);
  await resolveApiName(desk);
  await desk.sh(`openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=${API_NAME} \\
      -addext subjectAltName=DNS:${API_NAME} -keyout gateway.key -out gateway.crt
    mkdir -p /etc/ssl/certs; cat gateway.crt >>/etc/ssl/certs/ca-certificates.crt`);
  await createGateway(hosts);
}

/** Creates the Gateway in the cluster of the workstation's kubeconfig, and points Traefik at that cluster. */
export async function createGateway({ desk }: Hosts): Promise<void> {
  await desk.sh(`kubectl apply --server-side -f /share/gateway-api
    kubectl create namespace gateway
    kubectl -n gateway create secret tls backups-tls --cert gateway.crt --key gateway.key`);
  await waitFor('the Gateway', () => desk.sh('kubectl apply -f -', GATEWAY));
  await desk.sh(`systemctl stop gateway || true
    systemd-run --collect --unit gateway --setenv KUBECONFIG="$KUBECONFIG" /share/bin/traefik --global.checkNewVersion=false \\
      --entryPoints.http.address=:80 --entryPoints.https.address=:443 --entryPoints.https.http.tls --providers.kubernetesGateway --providers.kubernetesIngress
    kubectl -n gateway wait gateway/public --for condition=Programmed --timeout 5m`);
}
