import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import path from 'node:path';
import express, { type Router } from 'express';
import { type RateLimitService } from '../auth/rate-limit.service.ts';
import { PAGE_CSP_DIRECTIVES, createSecurityHeadersMiddleware } from '../http/middleware.ts';

/** Served from the npm package, so that the page loads nothing from other hosts. */
const ASSETS: Readonly<Record<string, string>> = {
  'swagger-ui.css': 'text/css; charset=utf-8',
  'swagger-ui-bundle.js': 'text/javascript; charset=utf-8',
  'favicon-32x32.png': 'image/png',
};

const PAGE_HTML = `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8" />
    <meta name="viewport" content="width=device-width, initial-scale=1" />
    <title>etcd-kloset API</title>
    <link rel="icon" href="docs/favicon-32x32.png" />
    <link rel="stylesheet" href="docs/swagger-ui.css" />
  </head>
  <body>
    <div id="swagger-ui"></div>
    <script src="docs/swagger-ui-bundle.js"></script>
    <script src="docs/start.js"></script>
  </body>
</html>
`;

/**
 * The script that starts Swagger UI is served as a separate file, because the content security policy forbids inline
 * scripts. URLs are relative to support proxies with a path prefix.
 */
const START_JS = `SwaggerUIBundle({
  url: 'openapi.json',
  dom_id: '#swagger-ui',
  deepLinking: true,
  persistAuthorization: false,
  validatorUrl: null,
});
`;

/** Serves Swagger UI for /openapi.json. The page itself needs no API key. */
export function createSwaggerRouter(rateLimits: RateLimitService): Router {
  const swaggerAssetsFolder = path.dirname(
    createRequire(import.meta.url).resolve('swagger-ui-dist/package.json'),
  );
  const router = express.Router({ strict: true, caseSensitive: true });
  router.use(['/docs', '/docs/*path'], async (request, _response, next) => {
    await rateLimits.chargeAddress(request);
    next();
  });
  router.use(['/docs', '/docs/*path'], createSecurityHeadersMiddleware(PAGE_CSP_DIRECTIVES));
  router.get('/docs', (_request, response) => {
    response.type('html').send(PAGE_HTML);
  });
  router.get('/docs/start.js', (_request, response) => {
    response.type('text/javascript').send(START_JS);
  });
  for (const [name, contentType] of Object.entries(ASSETS)) {
    router.get(`/docs/${name}`, async (_request, response) => {
      const bytes = await readFile(path.join(swaggerAssetsFolder, name));
      response.set({ 'Content-Type': contentType, 'Cache-Control': 'public, max-age=3600' }).send(bytes);
    });
  }
  return router;
}
