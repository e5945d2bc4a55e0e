/* Reads an access key in the forms in which people have it, and writes it as the AWS SDK reads it. */
import { formatNameList, UsageError } from '@etcd-kloset/errors';
import { type S3Credentials } from '../storage.ts';

/** The settings of one profile, by their normalized names. */
type Profile = Map<string, string>;

export function formatCredentialsFile({ accessKeyId, secretAccessKey, sessionToken }: S3Credentials): string {
  const tokenLine = sessionToken === undefined ? '' : `aws_session_token = ${sessionToken}\n`;
  return `[default]\naws_access_key_id = ${accessKeyId}\naws_secret_access_key = ${secretAccessKey}\n${tokenLine}`;
}

/** @returns undefined if the default profile has no access key, for example because it runs a `credential_process` */
export function parseCredentialsFile(text: string): S3Credentials | undefined {
  const profile = parseProfiles(splitLines(text)).get('default');
  return profile === undefined || fetchesKey(profile) ? undefined : readKey(profile);
}

/**
 * Converts a credentials file, the AWS console's CSV file, the JSON of `aws iam create-access-key` or shell variables
 * into a credentials file with only that key. An empty text stays empty. Errors never quote a value.
 *
 * @throws UsageError unless the text has one usable key, or a default profile that fetches one
 */
export function toCredentialsFile(text: string, fileName: string): string {
  const refuse = (cause: string): UsageError =>
    new UsageError(
      `${fileName} has no usable access key: ${cause}.`,
      "Give a file with one key: an AWS credentials file, the AWS console's CSV file, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY as variables. For an instance role, give an empty file.",
    );
  const lines = splitLines(text);
  if (lines.length === 0) return '';
  const profiles = parseJson(lines) ?? parseCsv(lines) ?? parseProfiles(lines);
  const names = [...profiles].flatMap(([name, each]) =>
    fetchesKey(each) || each.has('accesskeyid') || each.has('secretaccesskey') ? name : [],
  );
  if (names.length === 0) throw refuse('it names neither an access key ID nor a secret access key');
  const name = names.includes('default') ? 'default' : names[0]!;
  if (name !== 'default' && names.length > 1)
    throw refuse(`it has several (${formatNameList(names)}), and none is the default`);
  const profile = profiles.get(name)!;
  if (fetchesKey(profile)) {
    if (name === 'default') return `${lines.join('\n')}\n`;
    throw refuse(`the profile ${name} uses a role or a process, which works only under [default]`);
  }
  for (const label of ['access key ID', 'secret access key']) {
    const value = profile.get(normalizeName(label));
    if (!value) throw refuse(`the ${label} is ${value === undefined ? 'missing' : 'empty'}`);
    if (/[\s\u2018-\u201f]/.test(value)) throw refuse(`the ${label} contains a space or a typographic quote`);
  }
  return formatCredentialsFile(readKey(profile)!);
}

function fetchesKey(profile: Profile): boolean {
  return profile.has('credentialprocess') || profile.has('rolearn');
}

function readKey(profile: Profile): S3Credentials | undefined {
  const [accessKeyId, secretAccessKey, sessionToken] = ['accesskeyid', 'secretaccesskey', 'sessiontoken'].map(
    (name) => profile.get(name),
  );
  if (!accessKeyId || !secretAccessKey) return undefined;
  return { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
}

/** Drops empty lines and invisible characters, and turns no-break spaces into spaces. */
function splitLines(text: string): string[] {
  return text
    .replace(/\p{Cf}/gu, '')
    .replace(/\p{Zs}/gu, ' ')
    .split(/[\r\n]+/)
    .flatMap((line) => line.trim() || []);
}

const MINIO_NAMES = new Map([
  ['accesskey', 'accesskeyid'],
  ['secretkey', 'secretaccesskey'],
]);

/** `AWS_ACCESS_KEY_ID`, `AccessKeyId` and `Access key ID` all become `accesskeyid`. */
function normalizeName(name: string): string {
  const letters = name.toLowerCase().replace(/^aws|[^a-z]/g, '');
  return MINIO_NAMES.get(letters) ?? letters;
}

function unquote(value: string): string {
  return value.trim().replace(/^(["'])(.*)\1$/, '$2');
}

/** Settings before the first section belong to the default profile. */
function parseProfiles(lines: readonly string[]): Map<string, Profile> {
  const profiles = new Map<string, Profile>();
  let profileName = 'default';
  const splitAssignments = (line: string): string[] =>
    /^(export\s+)?AWS_/.test(line) ? line.replace(/\s#.*/, '').split(/;?\s+(?=export\s|AWS_\w+=)/) : [line];
  for (const line of lines.flatMap(splitAssignments)) {
    profileName = /^\[\s*(?:profile\s+)?(.*?)\s*\]/.exec(line)?.[1] ?? profileName;
    const [, name, value] = /^(?:export\s+|set\s+|\$env:)?(\w+)\s*=(.*?)(?:\s[#;].*)?$/i.exec(line) ?? [];
    if (name !== undefined)
      profiles.set(profileName, new Map(profiles.get(profileName)).set(normalizeName(name), unquote(value!)));
  }
  return profiles;
}

/** A spreadsheet may have saved the file with semicolons or tabs, and with rows of empty cells. */
function parseCsv(lines: readonly string[]): Map<string, Profile> | undefined {
  const [header = '', ...rows] = lines.filter((line) => /[^,;\s"]/.test(line));
  const separator = /[,;\t]/.exec(header)?.[0];
  const columns = separator === undefined ? [] : header.split(separator).map(normalizeName);
  if (!columns.includes('accesskeyid') || /[=#]/.test(header)) return undefined;
  return new Map(
    rows.map((row, index) => [
      `row ${index + 1}`,
      new Map(row.split(separator!).map((value, at) => [columns[at] ?? '', unquote(value)])),
    ]),
  );
}

function parseJson(lines: readonly string[]): Map<string, Profile> | undefined {
  if (!lines[0]!.startsWith('{')) return undefined;
  const fields = lines.join('').matchAll(/"(\w+)"\s*:\s*"([^"]*)"/g);
  return new Map([
    ['default', new Map(Array.from(fields, ([, name, value]) => [normalizeName(name!), value!]))],
  ]);
}
