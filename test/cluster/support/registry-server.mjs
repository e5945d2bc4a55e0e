// A read-only container registry on the workstation. Each argument is the folder of an unpacked OCI archive.
import { createReadStream, existsSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';

const images = process.argv.slice(2).map((folder) => {
  const [manifest] = JSON.parse(readFileSync(path.join(folder, 'index.json'), 'utf8')).manifests;
  return { folder, ...manifest, name: manifest.annotations['io.containerd.image.name'] };
});

createServer((request, response) => {
  const { pathname, searchParams } = new URL(request.url, 'http://desk');
  const [, repository, kind, reference] = /^\/v2\/(.+)\/(manifests|blobs)\/([\w.:-]+)$/.exec(pathname) ?? [];
  // containerd tells a mirror in `ns` which registry it stands for.
  const prefix = `${searchParams.get('ns')}/${repository}:`;
  const isDigest = reference?.startsWith('sha256:') === true;
  const image = images.find(({ name }) => (isDigest ? name.startsWith(prefix) : name === prefix + reference));
  const digest = isDigest ? reference : image?.digest;
  const file = image && path.join(image.folder, 'blobs', digest.replace(':', '/'));
  if (file === undefined || !existsSync(file)) return void response.writeHead(404).end();
  response.writeHead(200, {
    'content-type': kind === 'manifests' ? image.mediaType : 'application/octet-stream',
    'content-length': statSync(file).size,
    'docker-content-digest': digest,
  });
  if (request.method === 'HEAD') response.end();
  else createReadStream(file).pipe(response);
}).listen(5000, '10.77.0.1');
