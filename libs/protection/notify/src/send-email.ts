import { hash } from 'node:crypto';
import { isIP } from 'node:net';
import { isKlosetError } from '@etcd-kloset/errors';
import { buildTlsContext, HttpError, resolveAllowedAddresses } from '@etcd-kloset/http';
import { unlessAborted } from '@etcd-kloset/timing';
import { type CloudEvent, JobsError, toWebhookError } from '@etcd-kloset/jobs/webhooks';
import { type ChannelSecrets, type ChannelSettings } from './channel-settings.ts';
import { type Message, truncate } from './message.ts';

const SUBJECT_LENGTH = 200;

/**
 * Sends a plain-text e-mail over SMTP.
 *
 * @throws JobsError that is retryable unless the server answered with a permanent error (5xx)
 */
export async function sendEmail(
  channelSettings: ChannelSettings,
  { url, ca, password }: ChannelSecrets,
  event: CloudEvent,
  { title, details, link }: Message,
  signal: AbortSignal = new AbortController().signal,
): Promise<void> {
  const { name, allowPrivate, timeout: timeoutMs } = channelSettings;
  const { from, to, user, requireTls } = channelSettings.email!;
  const { protocol, hostname, port } = new URL(url);
  const host = hostname.replace(/^\[(.*)\]$/, '$1');
  const usesTls = protocol === 'smtps:';
  const { createTransport } = await import('nodemailer');
  try {
    const serverIpAddresses = await resolveAllowedAddresses(host, allowPrivate);
    const transport = createTransport({
      // Only an address that was checked above may be used. IPv4 is preferred, because many networks have no route for IPv6.
      host: (serverIpAddresses.find(({ family }) => family === 4) ?? serverIpAddresses[0]!).address,
      port: Number(port) || (usesTls ? 465 : 587),
      secure: usesTls,
      requireTLS: requireTls,
      tls: { ...(isIP(host) === 0 && { servername: host }), secureContext: buildTlsContext({ ca }) },
      ...(user !== undefined && { auth: { user, pass: password! } }),
      connectionTimeout: timeoutMs,
      greetingTimeout: timeoutMs,
      socketTimeout: timeoutMs,
    });
    const pendingSend = transport.sendMail({
      from,
      to: [...to],
      subject: truncate(title, SUBJECT_LENGTH),
      text: [title, details, link ?? '', `Event ${event.id} from ${event.source} at ${event.time}`]
        .filter((paragraph) => paragraph !== '')
        .join('\n\n'),
      // The id is the same for every attempt, so that mail clients can drop duplicates.
      messageId: `<${hash('sha256', `${name} ${event.source} ${event.id}`, 'hex').slice(0, 32)}@etcd-kloset>`,
      headers: { 'Auto-Submitted': 'auto-generated' },
    });
    const { rejectedErrors = [] } = await unlessAborted(pendingSend, signal);
    // Fail if any recipient was rejected, even though the others received the message, so that the rejection does not
    // go unnoticed.
    if (rejectedErrors[0] !== undefined) throw rejectedErrors[0];
  } catch (error) {
    if (error instanceof HttpError) throw toWebhookError(error);
    throw isKlosetError(error) || signal.aborted ? error : smtpError(name, hostname, error);
  }
}

function smtpError(channelName: string, host: string, cause: unknown): JobsError {
  const { responseCode: status } = cause as { readonly responseCode?: number };
  const options = { cause, context: { webhook: channelName, host } };
  const serverDescription = `The mail server ${host} (notification channel ${channelName})`;
  if (status === undefined) {
    const advice = 'Check its address and port, and that its certificate is trusted (caFile).';
    return new JobsError('webhook.unreachable', `${serverDescription} could not be reached.`, {
      ...options,
      advice,
      retryable: true,
    });
  }
  if (status < 500)
    return new JobsError('webhook.failed', `${serverDescription} answered ${status}.`, {
      ...options,
      retryable: true,
    });
  const advice = 'Check the addresses, the user and the password, and that the server offers STARTTLS.';
  return new JobsError('webhook.refused', `${serverDescription} answered ${status}.`, { ...options, advice });
}
