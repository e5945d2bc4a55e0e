import '@mantine/core/styles.css';
import '@mantine/notifications/styles.css';
import 'uplot/dist/uPlot.min.css';
import './ui/styles.css';
import './audit/audit.css';
import './cluster/cluster.css';
import './overview/overview.css';
import './snapshot/snapshot.css';
import './timeline/timeline.css';
import { MantineProvider } from '@mantine/core';
import { Notifications } from '@mantine/notifications';
import { QueryClientProvider } from '@tanstack/react-query';
import { createRoot } from 'react-dom/client';
import { queries } from './api/client.ts';
import { session } from './api/session.ts';
import { App } from './app/app.tsx';
import { theme } from './ui/theme.ts';

const nonce = document.querySelector<HTMLMetaElement>('meta[name="csp-nonce"]')!.content;
// Mantine's scroll lock for dialogs reads the CSP nonce from this global.
Object.assign(globalThis, { __webpack_nonce__: nonce });

// The page preloads the session. Waiting briefly for it saves a render, and the timeout avoids a blank page
// if the API hangs.
await Promise.race([
  queries.query(session).catch(() => undefined),
  new Promise((resolve) => setTimeout(resolve, 300)),
]);

createRoot(document.querySelector('#root')!).render(
  <MantineProvider theme={theme} defaultColorScheme="auto" getStyleNonce={() => nonce}>
    <QueryClientProvider client={queries}>
      <Notifications position="bottom-right" />
      <App />
    </QueryClientProvider>
  </MantineProvider>,
);
