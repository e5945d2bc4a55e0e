export interface Asked {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | URLSearchParams;
}

/** Follows redirects, keeps cookies and fills in forms, as far as signing in needs it. */
export class Browser {
  /** By origin, path and name. */
  readonly #cookies = new Map<
    string,
    { readonly origin: string; readonly path: string; readonly text: string }
  >();

  /** @returns the final response and its URL */
  async open(address: string, init: Asked = {}): Promise<{ answer: Response; address: string }> {
    const url = new URL(address);
    const cookie = [...this.#cookies.values()]
      .filter(({ origin, path }) => origin === url.origin && url.pathname.startsWith(path))
      .map(({ text }) => text);
    const headers = { accept: 'text/html, */*;q=0.8', ...init.headers, cookie: cookie.join('; ') };
    const answer = await fetch(url, { ...init, headers, redirect: 'manual' });
    for (const set of answer.headers.getSetCookie()) this.#storeCookie(url, set);
    const location = answer.headers.get('location');
    return location === null ? { answer, address: url.href } : this.open(new URL(location, url).href);
  }

  /** Submits a page's form with its default values and the given ones. */
  async submit(
    page: string,
    address: string,
    typed: Readonly<Record<string, string>>,
  ): ReturnType<Browser['open']> {
    const action = /<form[^>]* action="([^"]+)"/.exec(page)![1]!;
    const hidden = [...page.matchAll(/type="hidden" name="([^"]+)" value="([^"]*)"/g)];
    const body = new URLSearchParams({
      ...Object.fromEntries(hidden.map(([, name, value]) => [name!, value!])),
      ...typed,
    });
    return this.open(new URL(action, address).href, { method: 'POST', body });
  }

  #storeCookie({ origin }: URL, set: string): void {
    const [text, ...attributes] = set.split(/; */);
    const [name, value] = text!.split('=');
    const readAttribute = (wanted: string): string | undefined =>
      attributes.find((each) => each.toLowerCase().startsWith(wanted))?.slice(wanted.length);
    const path = readAttribute('path=') ?? '/';
    const key = `${origin}${path} ${name}`;
    const isOver = value === '' || Date.parse(readAttribute('expires=') ?? '9999-01-01') < Date.now();
    if (isOver) this.#cookies.delete(key);
    else this.#cookies.set(key, { origin, path, text: text! });
  }
}
