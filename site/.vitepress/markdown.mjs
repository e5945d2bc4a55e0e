/** Adapts Markdown that was written for GitHub, so that the manual needs no syntax of VitePress. */
import path from 'node:path';
import { PAGES, REPOSITORY_URL, toSitePath } from './pages.mjs';

/** The manual's examples and scripts that pages link to. The build copies them into the site. */
export const linkedFiles = new Set();

export function renderLikeGitHub(markdown, base) {
  markdown.core.ruler.push('repository-links', ({ tokens, env }) => {
    for (const token of tokens) {
      // Vite takes a path without a leading dot for the name of a package.
      if (token.type === 'html_block')
        token.content = token.content.replaceAll(/\b(src|srcset)="(?![./]|\w+:)/g, '$1="./');
      if (token.children !== null)
        resolveLinks(token.children, path.posix.dirname(env.relativePath ?? ''), base);
    }
  });

  const { rules } = markdown.renderer;
  for (const name of ['text', 'code_inline']) {
    const render = rules[name];
    // Vue would evaluate double braces, such as those of a Helm template.
    rules[name] = (...args) => render(...args).replaceAll('{{', '&#123;&#123;');
  }
  const renderFence = rules.fence;
  rules.fence = (tokens, index, ...rest) =>
    tokens[index].info === 'mermaid'
      ? `<MermaidDiagram source="${markdown.utils.escapeHtml(tokens[index].content)}" />`
      : renderFence(tokens, index, ...rest);
}

function resolveLinks(tokens, folder, base) {
  for (const [index, token] of tokens.entries()) {
    if (token.type !== 'link_open' || /^(#|\w+:)/.test(token.attrGet('href'))) continue;
    const [target, anchor = ''] = token.attrGet('href').split(/(?=#)/);
    const file = path.posix.join(folder, target);
    if (PAGES.includes(file)) {
      token.attrSet('href', `/${toSitePath(file)}${anchor}`);
    } else if (file.startsWith('docs/')) {
      linkedFiles.add(file);
      token.attrSet('href', base + file);
      token.attrSet('download', '');
    } else if (REPOSITORY_URL !== undefined) {
      token.attrSet('href', `${REPOSITORY_URL}/blob/main/${file}${anchor}`);
    } else {
      token.attrs = [];
      token.hidden = true;
      tokens.slice(index).find(({ type }) => type === 'link_close').hidden = true;
    }
  }
}
