import { BOOT, type Boot } from '@etcd-kloset/platform';
import { withTimeoutOr } from '@etcd-kloset/timing';
import {
  type CallHandler,
  type ExecutionContext,
  Inject,
  Injectable,
  type NestInterceptor,
} from '@nestjs/common';
import { type Request, type Response } from 'express';
import { concatMap, type Observable } from 'rxjs';
import { type Answer, getRequestContext, getRoute } from '../http/operation.ts';
import { AccessLogService } from './access-log.service.ts';
import { currentAccess, type RequestAccess } from '../request-access.ts';

/** The answer to a change waits this long for its entry. The answer to a read waits until the entry is stored or has failed. */
const CHANGE_WAIT_MS = 3000;

/**
 * Records what a route declares in `audit`, before a successful response is sent. A handler that writes the response itself
 * must use `sendBodyAndEnd` or `streamBodyAndEnd`, which record first. Otherwise its entry follows the response.
 */
@Injectable()
export class AuditInterceptor implements NestInterceptor {
  @Inject(BOOT) private readonly boot!: Boot;
  @Inject(AccessLogService) private readonly accessLog!: AccessLogService;

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const { audit, method } = getRoute(context);
    if (audit === undefined || 'exempt' in audit) return next.handle();
    const request = context.switchToHttp().getRequest<Request>();
    if (request.method === 'HEAD') return next.handle();
    const { principal } = getRequestContext(request);
    const recordEntries = async (): Promise<void> => {
      const { actor = principal?.name ?? 'unknown', details, revision } = access.note;
      for (const { action, detail, isOncePerSession } of audit) {
        const record = { action, detail: details?.[action] ?? detail };
        if (access.used.size === 0) this.accessLog.log(actor, record);
        for (const backup of access.used.values())
          await this.accessLog
            .record(actor, { ...backup, revision: revision ?? backup.revision }, record, isOncePerSession)
            // A restore must not fail because of the audit trail.
            .catch((error: unknown) =>
              this.boot.log.error('An access could not be recorded.', {
                caller: actor,
                ...backup,
                action,
                error,
              }),
            );
      }
    };
    // A stream may begin with key names and reveal values later, so a changed note is recorded again.
    const recordingsByNote = new Map<string, Promise<void>>();
    const access: RequestAccess = {
      used: new Map(),
      note: {},
      record() {
        const note = JSON.stringify(access.note);
        if (!recordingsByNote.has(note)) recordingsByNote.set(note, recordEntries());
        const recording = recordingsByNote.get(note)!;
        return method === 'get' ? recording : withTimeoutOr(recording, CHANGE_WAIT_MS, () => undefined);
      },
    };
    const response = context.switchToHttp().getResponse<Response>();
    return currentAccess
      .run(access, () => next.handle())
      .pipe(
        concatMap(async (answer: Answer<unknown> | undefined) => {
          // A handler has neither answered nor ended the response if its client has disconnected.
          if (answer !== undefined || response.writableEnded) await access.record();
          return answer;
        }),
      );
  }
}
