import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';

const ROOT = path.resolve(import.meta.dirname, '..');
const LAYERS = ['base', 'database', 'store', 'engine', 'services', 'protection', 'control-plane'];

interface Manifest {
  readonly name: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

const libraries = globSync('libs/*/*/package.json', { cwd: ROOT }).map((file) => ({
  ...(JSON.parse(readFileSync(path.join(ROOT, file), 'utf8')) as Manifest),
  layer: LAYERS.indexOf(file.split(path.sep)[1]!),
}));

describe('the library folders', () => {
  it('are all listed as layers', () => {
    expect(new Set(libraries.map(({ layer }) => LAYERS[layer]))).toEqual(new Set(LAYERS));
  });

  it('have no dependency on a higher layer', () => {
    const upwardDependencies = libraries.flatMap((library) =>
      libraries
        .filter(({ name }) => name in { ...library.dependencies, ...library.devDependencies })
        .filter(({ layer }) => layer > library.layer)
        .map(({ name }) => `${library.name} depends on ${name}`),
    );
    expect(upwardDependencies).toEqual([]);
  });
});
