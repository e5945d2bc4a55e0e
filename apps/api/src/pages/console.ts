import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import express, { type Router } from 'express';
import staticGzip from 'express-static-gzip';
import { ApiError } from '../api-error.ts';
import { createSecurityHeadersMiddleware } from '../http/middleware.ts';

/** Where `tools/build-services.ts` puts the built console, next to the service. */
const CONSOLE_FOLDER = path.join(import.meta.dirname, 'console');

/** File names that contain a content hash, and so can be cached forever. */
const IS_HASHED = /-[A-Z0-9]{8}\.\w+(\.gz)?$/;

const buildContentSecurityPolicy = (nonce: string): Record<string, string[]> => ({
  'default-src': ["'none'"],
  'script-src': ["'self'"],
  'style-src': ["'self'", `'nonce-${nonce}'`],
  'img-src': ["'self'", 'data:'],
  'font-src': ["'self'"],
  'connect-src': ["'self'"],
  'base-uri': ["'none'"],
  'form-action': ["'none'"],
  'frame-ancestors': ["'none'"],
});

/**
 * Serves the web console at `/` and its assets below `/console`. The console gets all data through the API.
 */
export function createConsoleRouter(folder = CONSOLE_FOLDER): Router {
  const router = express.Router({ strict: true, caseSensitive: true });
  router.get('/', async (request, response, next) => {
    const indexHtml = await readIndexPage(folder);
    const nonce = randomBytes(16).toString('base64');
    createSecurityHeadersMiddleware(buildContentSecurityPolicy(nonce))(
      request,
      response,
      (error?: unknown) => {
        if (error === undefined) {
          response.type('html').send(indexHtml.replace(/(?<=<meta name="csp-nonce" content=")[^"]*/, nonce));
        } else next(error);
      },
    );
  });
  router.use(
    '/console',
    staticGzip(folder, {
      index: false,
      serveStatic: {
        redirect: false,
        cacheControl: false,
        setHeaders(response, file) {
          if (IS_HASHED.test(file))
            response.setHeader('Cache-Control', 'public, max-age=31536000, immutable');
        },
      },
    }),
  );
  return router;
}

/** Reads the page on every request, so that a rebuild takes effect. */
async function readIndexPage(folder: string): Promise<string> {
  try {
    return await readFile(path.join(folder, 'index.html'), 'utf8');
  } catch (cause) {
    throw new ApiError('http.no-such-route', 'The console was not built.', {
      advice: 'Run `npm run build`. The same data is available through the API: see /docs.',
      cause,
    });
  }
}
