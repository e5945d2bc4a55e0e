import { withTimeoutOr } from '@etcd-kloset/timing';
import {
  type CallHandler,
  type ExecutionContext,
  Inject,
  Injectable,
  type NestInterceptor,
} from '@nestjs/common';
import { type Request, type Response } from 'express';
import { type Observable } from 'rxjs';
import { getRequestContext, getRoute } from '../http/operation.ts';
import { AccessLogService } from './access-log.service.ts';
import { currentAccess, type RequestAccess } from '../request-access.ts';

/** The answer to a change waits this long for its entry. The answer to a read waits until the entry is stored or has failed. */
const CHANGE_WAIT_MS = 3000;

/**
 * Records what a route declares in `audit`, before a successful response is sent. It delays the end of the response, because
 * some handlers write that themselves. `streamBodyAndEnd` also records before each part.
 */
@Injectable()
export class AuditInterceptor implements NestInterceptor {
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
          await this.accessLog.record(
            actor,
            { ...backup, revision: revision ?? backup.revision },
            record,
            isOncePerSession,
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
        return recordingsByNote.get(note)!;
      },
    };
    delaySuccessfulEnd(context.switchToHttp().getResponse<Response>(), () =>
      method === 'get' ? access.record() : withTimeoutOr(access.record(), CHANGE_WAIT_MS, () => undefined),
    );
    return currentAccess.run(access, () => next.handle());
  }
}

function delaySuccessfulEnd(response: Response, prepare: () => Promise<void>): void {
  const end = response.end.bind(response) as (...args: unknown[]) => Response;
  response.end = (...args: unknown[]): Response => {
    if (response.statusCode >= 400) return end(...args);
    void prepare().then(() => end(...args));
    return response;
  };
}
