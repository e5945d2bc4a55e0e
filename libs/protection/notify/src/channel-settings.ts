import { type CloudEvent, type JobsError } from '@etcd-kloset/jobs/webhooks';

export type Labels = Readonly<Record<string, string>>;

/** A notification channel. The fields are those of an entry of `webhooks` in the configuration. */
export interface ChannelSettings {
  readonly name: string;
  readonly format: 'cloudevents' | 'bullmq' | 'slack' | 'teams' | 'pagerduty' | 'email' | 'heartbeat';
  /** The event types that select problems. Default: all problems of a severity that suits the format. */
  readonly events?: readonly string[] | undefined;
  /** Whether the channel covers a cluster. Without it, the channel gets every problem. */
  readonly selects?: ((labels: Labels, cluster: string) => boolean) | undefined;
  readonly allowPrivate: boolean;
  /** In milliseconds, like `every`. */
  readonly timeout: number;
  readonly every?: number | undefined;
  readonly email?:
    | {
        readonly from: string;
        readonly to: readonly string[];
        readonly user?: string | undefined;
        readonly requireTls: boolean;
      }
    | undefined;
  /** Identifies the installation. It is the `source` of the installation's events. */
  readonly source: string;
  /** The address of the console. */
  readonly publicUrl?: string | undefined;
  /** Called for each delivery, so that a changed secret takes effect at once. */
  readSecrets(): ChannelSecrets;
  /** Delivers an event of the format `bullmq`, for which this library has no client. It resolves to a warning, if there is one. */
  readonly addToQueue?: (event: CloudEvent) => Promise<JobsError | undefined>;
}

/** Whether the receiver is a program that gets CloudEvents, and not a person or a monitor that gets messages. */
export function receivesCloudEvents(format: ChannelSettings['format']): boolean {
  return format === 'cloudevents' || format === 'bullmq';
}

export interface ChannelSecrets {
  readonly url: string;
  readonly signingSecrets: readonly string[];
  readonly headers: Readonly<Record<string, string>>;
  readonly ca?: string | undefined;
  readonly routingKey?: string | undefined;
  readonly password?: string | undefined;
}
