import { type Principal } from '@etcd-kloset/platform';
import { Controller, Inject, Res } from '@nestjs/common';
import { type Response } from 'express';
import { type InputOf } from '../contract/route.ts';
import * as routes from '../contract/routes/store-sessions.ts';
import { type Answer, Caller, Input, okResponse, Operation } from '../http/operation.ts';
import { createCloseSignal } from '../http/stream-response.ts';
import { StoreSessionsService } from './store-sessions.service.ts';
import { StoredObjectsService } from './stored-objects.service.ts';

@Controller()
export class StoreSessionsController {
  @Inject(StoreSessionsService) private readonly sessions!: StoreSessionsService;
  @Inject(StoredObjectsService) private readonly objects!: StoredObjectsService;

  @Operation(routes.openStoreSession)
  async open(
    @Input() { params, body }: InputOf<typeof routes.openStoreSession>,
    @Caller() caller: Principal,
  ): Promise<Answer<routes.StoreSessionView>> {
    return okResponse(await this.sessions.open(caller, params.cluster, body));
  }

  @Operation(routes.readStoredObject)
  async read(
    @Input() input: InputOf<typeof routes.readStoredObject>,
    @Caller() caller: Principal,
    @Res() response: Response,
  ): Promise<void> {
    await this.objects.send(await this.sessions.resume(caller, input), input.body, response);
  }

  @Operation(routes.queryStoredObjects)
  async query(
    @Input() input: InputOf<typeof routes.queryStoredObjects>,
    @Caller() caller: Principal,
    @Res({ passthrough: true }) response: Response,
  ): Promise<Answer<routes.ObjectQueryResult>> {
    const session = await this.sessions.resume(caller, input);
    return okResponse(await this.objects.query(session, input.body, createCloseSignal(response)));
  }

  @Operation(routes.deriveChunkKeys)
  async deriveKeys(
    @Input() input: InputOf<typeof routes.deriveChunkKeys>,
    @Caller() caller: Principal,
  ): Promise<Answer<routes.ChunkKeysView>> {
    return okResponse(await this.objects.deriveKeys(await this.sessions.resume(caller, input), input.body));
  }

  @Operation(routes.retrieveStoredObject)
  async retrieve(
    @Input() input: InputOf<typeof routes.retrieveStoredObject>,
    @Caller() caller: Principal,
  ): Promise<Answer<routes.ObjectRetrievalView>> {
    return okResponse(await this.objects.retrieve(await this.sessions.resume(caller, input), input.body));
  }

  @Operation(routes.recordStoreAccess)
  async record(
    @Input() input: InputOf<typeof routes.recordStoreAccess>,
    @Caller() caller: Principal,
  ): Promise<Answer<routes.AccessRecordIdView>> {
    const session = await this.sessions.resume(caller, input);
    return okResponse({ id: await this.sessions.record(caller, session, input.body) });
  }
}
