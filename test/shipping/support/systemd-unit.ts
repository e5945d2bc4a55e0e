import { text } from './repository.ts';

/** Values by section and directive, in order. */
export type Unit = Readonly<Record<string, Readonly<Record<string, readonly string[]>>>>;

/** @throws Error for a line that is neither a section, a directive nor a comment */
export function parseUnit(text: string): Unit {
  const unit: Record<string, Record<string, string[]>> = {};
  let section: Record<string, string[]> | undefined;
  for (const line of text.split('\n')) {
    if (line === '' || line.startsWith('#')) continue;
    const heading = /^\[(\w+)\]$/.exec(line)?.[1];
    if (heading !== undefined) {
      section = unit[heading] = {};
      continue;
    }
    const [, name, value] = /^(\w+)=(.*)$/.exec(line) ?? [];
    if (section === undefined || name === undefined) throw new Error(`invalid line in a unit file: ${line}`);
    (section[name] ??= []).push(value!);
  }
  return unit;
}

/** Returns the unit's `Environment=` variables, with systemd's credentials and cache folders filled in. */
export function unitEnvironment(unit: Unit, credentials: string, cache: string): Record<string, string> {
  const words = (unit['Service']?.['Environment'] ?? []).flatMap((line) => line.split(' '));
  return Object.fromEntries(
    words.map((word) => {
      const [name, value] = word.split('=') as [string, string];
      return [name, value.replace('%t/credentials/%n', credentials).replace('%C/%N', cache)];
    }),
  );
}

/** Reads the variables of the backup.env that the manual creates. */
export function readEnvironmentFile(): Record<string, string> {
  const lines = /> \/etc\/etcd-kloset\/backup\.env <<'END'\n([\s\S]*?)\nEND/.exec(
    text('docs/reference/manual-setup.md'),
  )![1]!;
  return Object.fromEntries(
    lines.split('\n').map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]),
  );
}
