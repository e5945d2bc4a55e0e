import { listLicensedPackages, NODE } from './licences.ts';

/**
 * Formats a CycloneDX software bill of materials. `npm sbom` cannot tell which packages the bundler included, so
 * this lists those of the archive's licence file.
 */
export function formatSbom(version: string, licenceFileText: string): string {
  const components = listLicensedPackages(licenceFileText).map((component) => ({
    type: component.name === NODE ? 'platform' : 'library',
    name: component.name,
    version: component.version,
    ...formatIdentifier(component.name, component.version),
    ...(component.license !== undefined && { licenses: [{ expression: component.license }] }),
  }));
  const metadata = { component: { type: 'application', name: 'etcd-kloset', version } };
  return `${JSON.stringify({ bomFormat: 'CycloneDX', specVersion: '1.5', version: 1, metadata, components }, null, 2)}\n`;
}

/** Returns the field by which vulnerability scanners recognise a component. */
function formatIdentifier(name: string, version: string): { cpe: string } | { purl: string } {
  if (name === NODE) return { cpe: `cpe:2.3:a:nodejs:node.js:${version}:*:*:*:*:*:*:*` };
  if (name === 'libatomic1') return { purl: `pkg:deb/debian/${name}@${version}` };
  return { purl: `pkg:npm/${name.replace('@', '%40')}@${version}` };
}
