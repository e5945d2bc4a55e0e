import { withTimeoutOr } from '@etcd-kloset/timing';
import {
  type CallHandler,
  type ExecutionContext,
  Inject,
  Injectable,
  type NestInterceptor,
} from '@nestjs/common';
import { type Request } from 'express';
import { mergeMap, type Observable } from 'rxjs';
import { getRequestContext, getRoute } from '../http/operation.ts';
import { AccessLogService } from './access-log.service.ts';
import { currentAccess, type RequestAccess } from './request-access.ts';

/** The answer to a change waits this long for its entry. The answer to a read waits until the entry is stored or has failed. */
const CHANGE_WAIT_MS = 3000;

/**
 * Records what a route declares in `audit`, after its handler has succeeded and before the response has any content. A
 * streamed response is recorded by `streamBodyAndEnd`.
 */
@Injectable()
export class AuditInterceptor implements NestInterceptor {
  @Inject(AccessLogService) private readonly accessLog!: AccessLogService;

  intercept(context: ExecutionContext, next: CallHandler): Observable<unknown> {
    const { audit, method } = getRoute(context);
    if (audit === undefined || 'exempt' in audit) return next.handle();
    const { principal } = getRequestContext(context.switchToHttp().getRequest<Request>());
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
    let recording: Promise<void> | undefined;
    const access: RequestAccess = {
      used: new Map(),
      note: {},
      record: () => (recording ??= recordEntries()),
    };
    return currentAccess
      .run(access, () => next.handle())
      .pipe(
        mergeMap(async (answer: unknown) => {
          if (answer === undefined) return answer;
          await (method === 'get'
            ? access.record()
            : withTimeoutOr(access.record(), CHANGE_WAIT_MS, () => undefined));
          return answer;
        }),
      );
  }
}
