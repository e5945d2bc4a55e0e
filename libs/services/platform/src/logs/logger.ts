import { AsyncLocalStorage } from 'node:async_hooks';
import { isSpanContextValid, trace } from '@opentelemetry/api';
import { describeError, isKlosetError, escapeForTerminal } from '@etcd-kloset/errors';
import pino, { type DestinationStream } from 'pino';
import type { LoggerService } from '@nestjs/common';
import { type LogLevel } from '../config/schema/services-schema.ts';
import { redact, withoutSecrets } from './redact.ts';

/**
 * Structured fields of a log line. `error` may be any thrown value. Never pass a secret: redaction is only a
 * safety net.
 */
interface LogFields {
  readonly error?: unknown;
  readonly [name: string]: unknown;
}

export interface Logger {
  /** @param message a constant sentence; variable data belongs in `fields` */
  debug(message: string, fields?: LogFields): void;
  info(message: string, fields?: LogFields): void;
  warn(message: string, fields?: LogFields): void;
  error(message: string, fields?: LogFields): void;
  /** A logger that adds fields to each of its lines. */
  with(fields: LogFields): Logger;
}

/** The fields that are added to every line within the current asynchronous context. */
const contextFields = new AsyncLocalStorage<LogFields>();

/** Adds fields, such as `{ job, backup }`, to each line that is logged while `work` runs. */
export function withLogFields<T>(fields: LogFields, work: () => T): T {
  return contextFields.run({ ...contextFields.getStore(), ...fields }, work);
}

interface LoggerOptions {
  readonly service: string;
  /** Default: `info`. */
  readonly level?: LogLevel;
  /** Default: standard output, formatted for reading if it is a terminal. */
  readonly destination?: DestinationStream;
}

/**
 * Creates a logger that writes one JSON object per line, with these keys: `level`, `time` (RFC 3339), `service`, `msg`,
 * `trace_id` and `span_id` of the active span, and the caller's fields.
 */
export function createLogger({ service, level = 'info', destination }: LoggerOptions): Logger {
  const pinoLogger = pino(
    {
      level,
      base: { service },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label) => ({ level: label }) },
    },
    withControlCharsEscaped(
      destination ??
        (process.stdout.isTTY
          ? createTerminalLogStream(process.stdout)
          : pino.destination({ dest: 1, sync: true })),
    ),
  );
  return wrapPino(pinoLogger, {});
}

/** Escapes the terminal control characters that JSON leaves unescaped. */
function withControlCharsEscaped(destination: DestinationStream): DestinationStream {
  return { write: (line) => destination.write(escapeForTerminal(line)) };
}

function wrapPino(pinoLogger: pino.Logger, boundFields: LogFields): Logger {
  const createLevelWriter = (level: LogLevel) => (message: string, fields?: LogFields) => {
    if (!pinoLogger.isLevelEnabled(level)) return;
    pinoLogger[level](
      buildLineFields({ ...contextFields.getStore(), ...boundFields, ...fields }),
      withoutSecrets(message),
    );
  };
  return {
    debug: createLevelWriter('debug'),
    info: createLevelWriter('info'),
    warn: createLevelWriter('warn'),
    error: createLevelWriter('error'),
    with: (fields) => wrapPino(pinoLogger, { ...boundFields, ...fields }),
  };
}

/** Reserved keys of a log line. A field with such a name gets a trailing underscore. */
const RESERVED_FIELDS = new Set(['level', 'time', 'service', 'msg', 'trace_id', 'span_id']);

function buildLineFields({ error, ...fields }: LogFields): object {
  const lineFields: Record<string, unknown> = {};
  const activeSpanContext = trace.getActiveSpan()?.spanContext();
  if (activeSpanContext !== undefined && isSpanContextValid(activeSpanContext)) {
    lineFields.trace_id = activeSpanContext.traceId;
    lineFields.span_id = activeSpanContext.spanId;
  }
  for (const [name, value] of Object.entries(redact(fields) as object)) {
    lineFields[RESERVED_FIELDS.has(name) ? `${name}_` : name] = value as unknown;
  }
  if (error !== undefined) lineFields.error = redact(buildErrorFields(error));
  return lineFields;
}

/**
 * The log fields of an error. An expected error is identified by its code, so only unexpected ones get a
 * stack trace.
 */
function buildErrorFields(error: unknown): Record<string, unknown> {
  const message = describeError(error);
  if (isKlosetError(error)) {
    return { code: error.code, message, retryable: error.retryable, context: error.context };
  }
  if (error instanceof Error) return { name: error.name, message, stack: error.stack };
  return { message };
}

/** Formats JSON log lines for a terminal: time, level, message and fields. */
export function createTerminalLogStream(output: { write(text: string): unknown }): DestinationStream {
  return { write: (line) => void output.write(escapeForTerminal(formatTerminalLine(line))) };
}

function formatTerminalLine(line: string): string {
  const { level, time, service, msg, error, ...fields } = JSON.parse(line) as Record<string, unknown>;
  const timeOfDay = String(time).slice(11, 19);
  const formattedFields = Object.entries(fields)
    .filter(([name]) => name !== 'trace_id' && name !== 'span_id')
    .map(
      ([name, value]) =>
        ` ${name}=${typeof value === 'string' && !value.includes('\n') ? value : JSON.stringify(value)}`,
    );
  const firstLine = `${timeOfDay} ${String(level).padEnd(5)} ${String(service)}: ${String(msg)}${formattedFields.join('')}\n`;
  return firstLine + formatTerminalError(error);
}

function formatTerminalError(error: unknown): string {
  if (typeof error !== 'object' || error === null) return '';
  const { message, stack, code } = error as Record<string, unknown>;
  const stackOrMessage = typeof stack === 'string' ? stack : String(message);
  const codeSuffix = typeof code === 'string' ? ` (${code})` : '';
  return `${stackOrMessage}${codeSuffix}`.replace(/^/gm, '  ') + '\n';
}

/** Adapts our logger for Nest. Nest's startup messages are logged at debug level. */
export function createNestLogger(log: Logger): LoggerService {
  const createLevelWriter =
    (level: 'debug' | 'warn' | 'error') =>
    (message: unknown, ...extraArguments: unknown[]) => {
      const nestContextName = extraArguments.findLast((each) => typeof each === 'string');
      const error = message instanceof Error ? message : extraArguments.find((each) => each instanceof Error);
      const text = message instanceof Error ? message.message : asText(message);
      log[level](text, {
        ...(nestContextName === undefined ? {} : { context: nestContextName }),
        ...(error === undefined ? {} : { error }),
      });
    };
  return {
    log: createLevelWriter('debug'),
    error: createLevelWriter('error'),
    warn: createLevelWriter('warn'),
    debug: createLevelWriter('debug'),
    verbose: createLevelWriter('debug'),
    fatal: createLevelWriter('error'),
  };
}

function asText(message: unknown): string {
  return typeof message === 'string' ? message : JSON.stringify(message);
}
