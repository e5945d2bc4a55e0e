import { type BrowserContext } from 'playwright-core';

/** Returns the time from navigation until the first table row is painted, as measured in the page. */
export async function secondsUntilShown(context: BrowserContext, address: string): Promise<number> {
  const page = await context.newPage();
  // Use a MutationObserver, because polling on every frame would make the browser render continuously.
  await page.addInitScript(`
    new MutationObserver((_, observer) => {
      if (document.querySelector('table a') === null) return;
      observer.disconnect();
      requestAnimationFrame(() => requestAnimationFrame(() => performance.mark('shown')));
    }).observe(document, { childList: true, subtree: true });
  `);
  await page.goto(address);
  const shown = await page.waitForFunction(
    () => performance.getEntriesByName('shown')[0]?.startTime,
    undefined,
    { polling: 50 },
  );
  const ms = (await shown.jsonValue())!;
  await page.close();
  return ms / 1000;
}
