import { AxeBuilder } from '@axe-core/playwright';
import { type Browser, type BrowserContextOptions, chromium, type Locator, type Page } from 'playwright-core';
import { pollUntil } from '@etcd-kloset/timing';

/** One browser profile with the console open. */
export interface Visitor {
  readonly page: Page;
  /** Uncaught script errors, console errors, and requests to other hosts. */
  readonly errors: readonly string[];
  /**
   * Leaves the console, and undoes a test's changes to the profile, including its session and its errors.
   * @returns false if the profile has a simulated clock, which cannot be removed
   */
  reset(): Promise<boolean>;
  close(): Promise<void>;
}

export const PHONE = { viewport: { width: 390, height: 800 } };
const DESKTOP_VIEWPORT = { width: 1280, height: 720 };

const DISABLED_FEATURES = [
  // Each window would render the popups of its address bar, which costs as much CPU time as loading the console.
  'WebUIOmniboxPopup',
  'WebUIOmniboxAimPopup',
  'WebUIOmniboxFullPopup',
  'SpareRendererForSitePerProcess',
  // Chromium reads only the last `--disable-features`, so these repeat the list that Playwright passes.
  'AimEnabled',
  'AvoidCorsURLLoaderRestartOnRedirect',
  'AvoidUnnecessaryBeforeUnloadCheckSync',
  'DestroyProfileOnBrowserClose',
  'HttpsFirstBalancedModeAutoEnable',
  'HttpsUpgrades',
  'LensOverlay',
  'MediaRouter',
  'NetworkTimeServiceQuerying',
  'OptimizationHints',
  'PaintHolding',
  'PreconnectToSearch',
  'SuppressFullscreenFromUnfocusedView',
  'ThirdPartyStoragePartitioning',
];

export function openBrowser(executablePath: string): Promise<Browser> {
  const args = [
    // On a busy machine, the watchdog can stop the GPU process, and Chromium then exits.
    '--disable-gpu-watchdog',
    `--disable-features=${DISABLED_FEATURES.join()}`,
    ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
  ];
  return chromium.launch({ executablePath, args });
}

/** Opens the console in a new browser profile. */
export async function openConsole(
  browser: Browser,
  address: string,
  options?: BrowserContextOptions,
): Promise<Visitor> {
  const context = await browser.newContext({
    baseURL: `${address}/`,
    viewport: DESKTOP_VIEWPORT,
    ...options,
  });
  // CI machines can be slow, and no test asserts a time.
  context.setDefaultTimeout(90_000);
  const page = await context.newPage();
  const errors: string[] = [];
  page.on('pageerror', (error) => errors.push(String(error)));
  page.on('console', (message) => {
    // The browser also logs responses such as 404, which the console handles and displays.
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource'))
      errors.push(message.text());
  });
  page.on('request', (request) => {
    if (!/^(data|blob):/.test(request.url()) && !request.url().startsWith(address))
      errors.push(`unexpected request to ${request.url()}`);
  });
  await page.goto('./');
  const reset = async (): Promise<boolean> => {
    if (!(await page.evaluate<string>('String(setTimeout)')).includes('[native code]')) return false;
    await page.evaluate('localStorage.clear(); sessionStorage.clear()');
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await page.goto('about:blank');
    await Promise.all([
      context.clearCookies(),
      context.clearPermissions(),
      context.setOffline(false),
      page.setViewportSize(DESKTOP_VIEWPORT),
      page.emulateMedia({ media: null, colorScheme: 'light' }),
    ]);
    errors.length = 0;
    return true;
  };
  return { page, errors, reset, close: () => context.close() };
}

export async function signIn(page: Page, key: string): Promise<void> {
  await page.getByRole('textbox', { name: 'API key' }).fill(key);
  await page.getByRole('button', { name: 'Sign in', exact: true }).click();
  await page.getByRole('navigation', { name: 'Main' }).waitFor();
}

/** Opens a route and waits until its data has loaded. */
export async function goTo(page: Page, view: string): Promise<void> {
  await page.goto(`./#/${view}`);
  await page.getByRole('heading', { level: 1 }).first().waitFor();
  await pollUntil(async () => (await page.getByRole('status', { name: 'Loading' }).count()) === 0, {
    intervalMs: 50,
  });
}

type AxeRules = 'all' | 'colours' | 'all but colours';
const COLOUR_RULES = ['color-contrast', 'link-in-text-block'];

export async function findAxeViolations(page: Page, rules: AxeRules): Promise<string[]> {
  // An element that is still fading in would fail the contrast rule.
  await page.evaluate(`Promise.allSettled(
    document.getAnimations().filter(({ effect }) => effect.getTiming().iterations < Infinity).map(({ finished }) => finished),
  )`);
  // The builder would load axe into the page for each check, which takes longer than most checks.
  const hasAxe = await page.evaluate<boolean>("'axe' in window");
  const axe = new AxeBuilder({ page, ...(hasAxe && { axeSource: ';' }) })
    // Legacy mode is faster, because it opens no helper page. It cannot check frames, and the console has none.
    .setLegacyMode()
    .options({ resultTypes: ['violations'] });
  if (rules === 'colours') axe.withRules(COLOUR_RULES);
  if (rules === 'all but colours') axe.disableRules(COLOUR_RULES);
  const { violations } = await axe.analyze();
  return violations.flatMap(({ id, nodes }) =>
    nodes.map(({ html, failureSummary }) => `${id}: ${html}: ${failureSummary}`),
  );
}

/** Lists the violations of axe's rules, and reports a page that is wider than the window or a dialog that hides its main button. */
export async function findAccessibilityProblems(page: Page, rules: AxeRules = 'all'): Promise<string[]> {
  const violations = await findAxeViolations(page, rules);
  const tooWide = await page.evaluate<number>('document.documentElement.scrollWidth - innerWidth');
  return [
    ...violations,
    ...(tooWide > 0 ? [`the page is ${tooWide} px wider than the window`] : []),
    ...(await findHiddenDialogButton(page)),
  ];
}

const LOW_WINDOWS = [
  { width: 390, height: 720 },
  { width: 1280, height: 720 },
];

/** A dialog's main button is its highlighted one, or else its first. It must be in sight without scrolling. */
async function findHiddenDialogButton(page: Page): Promise<string[]> {
  const body = page.getByRole('dialog').locator('.mantine-Modal-body');
  if ((await body.count()) === 0) return [];
  const highlighted = body.locator(HIGHLIGHTED_BUTTON);
  const button = ((await highlighted.count()) > 0 ? highlighted : body.getByRole('button')).first();
  const originalSize = page.viewportSize()!;
  const problems: string[] = [];
  for (const size of LOW_WINDOWS) {
    await page.setViewportSize(size);
    await page.evaluate("document.querySelector('[role=dialog]').scrollTo(0, 0)");
    const [box, dialog] = [(await button.boundingBox())!, (await page.getByRole('dialog').boundingBox())!];
    if (
      box.y + box.height > Math.min(size.height, dialog.y + dialog.height) ||
      box.x + box.width > size.width
    )
      problems.push(`"${await button.innerText()}" is out of sight at ${size.width} × ${size.height} px`);
  }
  await page.setViewportSize(originalSize);
  return problems;
}

const HIGHLIGHTED_BUTTON = '.mantine-Button-root:is([data-variant=filled], :not([data-variant]))';

/** The names of the highlighted buttons. */
export function listHighlightedButtons(page: Page): Promise<string[]> {
  return page.getByRole('main').locator(HIGHLIGHTED_BUTTON).allInnerTexts();
}

/** Shows the problems of a row in the overview, which opens the most urgent rows by itself. */
export async function expandRow(status: Locator): Promise<void> {
  if ((await status.getAttribute('aria-expanded')) === 'false') await status.click();
}
