import { version } from '@etcd-kloset/snapshot-io';
import { type HealthReport, type Principal, BOOT, type Boot } from '@etcd-kloset/platform';
import { Controller, Inject, Res } from '@nestjs/common';
import { type Response } from 'express';
import { toCallerView } from '../auth/caller-view.ts';
import { openApiDocument, type OpenApiDocument } from '../contract/openapi.ts';
import * as routes from '../contract/routes/service-info.ts';
import { type Answer, Caller, okResponse, Operation } from '../http/operation.ts';

@Controller()
export class ServiceInfoController {
  @Inject(BOOT) private readonly boot!: Boot;

  /** Built on first use, to keep startup fast. */
  #document: OpenApiDocument | undefined;

  @Operation(routes.readVersion)
  version(@Caller() caller: Principal): Answer<object> {
    return okResponse({ service: 'etcd-kloset', version, key: toCallerView(caller) });
  }

  @Operation(routes.readLive)
  async checkLiveness(): Promise<Answer<object>> {
    return toHealthResponse(await this.boot.health.checkLiveness());
  }

  @Operation(routes.readReady)
  async checkReadiness(): Promise<Answer<object>> {
    return toHealthResponse(await this.boot.health.checkReadiness());
  }

  @Operation(routes.readMetrics)
  async metrics(@Res() response: Response): Promise<void> {
    const text = await this.boot.telemetry.renderPrometheusMetrics();
    response.status(200).set('Content-Type', 'text/plain; version=0.0.4; charset=utf-8').end(text);
  }

  @Operation(routes.readOpenApi)
  readOpenApiDocument(): Answer<OpenApiDocument> {
    return okResponse((this.#document ??= openApiDocument(version)));
  }
}

/**
 * These routes are public, so the messages of the checks are omitted. They appear in the log and on the ops
 * port.
 */
function toHealthResponse({ status, checks }: HealthReport): Answer<object> {
  const checksWithoutMessages = Object.entries(checks).map(
    ([name, { status: checkStatus, critical, code }]) => [name, { status: checkStatus, critical, code }],
  );
  return {
    status: status === 'ok' ? 200 : 503,
    headers: {},
    body: { status, checks: Object.fromEntries(checksWithoutMessages) as object },
  };
}
