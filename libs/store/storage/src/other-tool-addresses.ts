/** A store address in the notation of another tool, or a URL that would be mistaken for a folder. */
export interface ForeignAddress {
  /** Completes the sentence "The address …". Never quotes the address, which may contain a password. */
  readonly problem: string;
  /** The equivalent address in etcd-kloset's notation. Undefined when it cannot be derived, or might reveal a secret. */
  readonly equivalent?: string | undefined;
  readonly advice: string;
}

const HOST = String.raw`(?:\[[0-9a-f:.]+\]|[\w.-]+)`;
/** `[user@]host:path`, as scp, rsync and borg write it. */
const SCP = new RegExp(String.raw`^((?:[\w.@-]+@)?${HOST}):(?!//)(.*)$`, 'i');
const SFTP_ADVICE = 'An SFTP address looks like sftp://user@host/srv/backups.';
const S3_ADVICE = 'An S3 address looks like s3://bucket/prefix?endpoint=https://s3.example.com.';

/** Recognises the notations of scp, borg and restic. Returns undefined for any other address. */
export function recogniseOtherToolAddress(address: string): ForeignAddress | undefined {
  const [, scheme = '', textAfterScheme = ''] = /^([a-z][a-z0-9+.-]+):(.*)$/is.exec(address) ?? [];
  const isUrl = textAfterScheme.startsWith('//');
  const resticNotationMessage = "is written in restic's notation";
  switch (scheme.toLowerCase()) {
    case '':
      return recogniseSchemelessRemoteAddress(address);
    case 'file':
    case 'azblob':
      return undefined;
    case 's3':
      return isUrl
        ? undefined
        : { problem: resticNotationMessage, equivalent: convertResticS3(textAfterScheme), advice: S3_ADVICE };
    case 'sftp':
      return isUrl
        ? undefined
        : {
            problem: resticNotationMessage,
            equivalent: convertScpToSftpUrl(textAfterScheme),
            advice: SFTP_ADVICE,
          };
    case 'ssh':
      return {
        problem: 'begins with ssh:, not sftp:',
        equivalent: convertBorgToSftpUrl(textAfterScheme),
        advice: SFTP_ADVICE,
      };
    case 'local':
      return { problem: resticNotationMessage, advice: 'Give the folder without local: in front.' };
    case 'azure':
      return {
        problem: resticNotationMessage,
        advice: 'An Azure address looks like azblob://container/prefix?account=NAME.',
      };
    case 'b2':
    case 'gs':
      return { problem: 'names a service that is supported only through its S3 API', advice: S3_ADVICE };
    case 'rest':
    case 'rclone':
    case 'swift':
      return undefined;
    default:
      return isUrl ? undefined : recogniseScpAddress(address);
  }
}

/**
 * Recognises an address that has no scheme but is not a local folder: scp notation, a mistyped URL or a Windows share.
 * A name such as `2026-01-31T10:00` stays a folder.
 */
function recogniseSchemelessRemoteAddress(address: string): ForeignAddress | undefined {
  const isScp = /^[^/:]+@[^/]*:/.test(address) || /^(\[|\d+\.\d+\.\d+\.\d+:|[^/:]+:[/~])/.test(address);
  if (isScp && SCP.test(address)) return recogniseScpAddress(address);
  if (/^[^/]+:\/\//.test(address)) {
    return {
      problem: 'looks like a URL, but has a quote, a space or another character in its scheme',
      advice: 'Remove that character. Environment files of Docker keep quotes as part of the value.',
    };
  }
  if (/^[^/]+:[^/]*@[^/]+:/.test(address))
    return { problem: 'names another machine and contains a password', advice: SFTP_ADVICE };
  if (address.startsWith('\\\\'))
    return { problem: 'names a Windows share', advice: 'Mount the share, and give the mounted folder.' };
  return undefined;
}

function recogniseScpAddress(address: string): ForeignAddress | undefined {
  const equivalentAddress = convertScpToSftpUrl(address);
  if (equivalentAddress === undefined) return undefined;
  return {
    problem: "names another machine in scp's notation",
    equivalent: equivalentAddress,
    advice: SFTP_ADVICE,
  };
}

function convertScpToSftpUrl(address: string): string | undefined {
  const [, userAndHost, folder = ''] = SCP.exec(address) ?? [];
  // With an @ in the path, this is more likely user:password@host.
  if (userAndHost === undefined || /[@?#]/.test(folder)) return undefined;
  const path = folder.startsWith('/') ? folder : `/~/${folder.replace(/^[~.](\/|$)/, '')}`;
  return `sftp://${userAndHost}${encodeURI(path)}`;
}

/** Borg writes `/./` for a path below the home folder. */
function convertBorgToSftpUrl(rest: string): string | undefined {
  const isSafeToConvert = /^\/\/([\w.-]+@)?[^@?#]+$/.test(rest);
  return isSafeToConvert ? `sftp:${rest.replace(/^(\/\/[^/]+)\/\.\//, '$1/~/')}` : undefined;
}

/** restic writes `s3:[http[s]://]host[:port]/bucket[/prefix]`, and uses TLS unless told otherwise. */
function convertResticS3(rest: string): string | undefined {
  const addressPattern = new RegExp(String.raw`^(https?://)?(${HOST}(?::\d+)?)/([^@?#]+)$`, 'i');
  const [, protocol = 'https://', host, bucketPath] = addressPattern.exec(rest) ?? [];
  if (host === undefined) return undefined;
  const awsHostMatch = /^s3(?:[.-]([a-z0-9-]+))?\.amazonaws\.com$/.exec(host);
  const query =
    awsHostMatch === null ? `endpoint=${protocol}${host}` : `region=${awsHostMatch[1] ?? 'us-east-1'}`;
  return `s3://${bucketPath!}?${query}`;
}
