import { cpSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { slug } from 'github-slugger';
import { defineConfig } from 'vitepress';
import { linkedFiles, renderLikeGitHub } from './markdown.mjs';
import { buildSidebar } from './navigation.mjs';
import { PAGES, REPOSITORY_URL, ROOT, toSitePath } from './pages.mjs';

const base = process.env.SITE_BASE ?? '/';

export default defineConfig({
  title: 'etcd-kloset',
  description: JSON.parse(readFileSync(path.join(ROOT, 'package.json'), 'utf8')).description,
  base,
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  srcDir: ROOT,
  srcExclude: ['!(docs)/*', '!(docs)/*/**'],
  rewrites: Object.fromEntries(PAGES.map((page) => [page, toSitePath(page)])),
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    // The manual's links use GitHub's anchors, and braces in its text are not attributes.
    anchor: { slugify: slug },
    attrs: { disable: true },
    config: (markdown) => renderLikeGitHub(markdown, base),
  },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/docs/' },
      { text: 'Cluster down?', link: '/docs/disaster-recovery' },
      { text: 'Changelog', link: '/CHANGELOG' },
      ...(REPOSITORY_URL === undefined ? [] : [{ text: 'Source', link: REPOSITORY_URL }]),
    ],
    sidebar: buildSidebar(),
    // The two paths share chapters, so only a chapter's own last line can say which comes next.
    docFooter: { prev: false, next: false },
    outline: [2, 3],
    search: { provider: 'local', options: { miniSearch: { searchOptions: { combineWith: 'AND' } } } },
  },
  vite: {
    // The pages are outside this package, so they cannot find its Vue by themselves.
    resolve: { alias: { vue: path.join(ROOT, 'site/node_modules/vue') } },
    build: {
      // Mermaid and the search index are large, but browsers load them only on demand.
      chunkSizeWarningLimit: 4000,
      // Rollup mistakes a comment in Mermaid for an annotation.
      rollupOptions: { onwarn: (warning, warn) => warning.code === 'INVALID_ANNOTATION' || warn(warning) },
    },
  },
  buildEnd({ outDir }) {
    for (const file of linkedFiles)
      cpSync(path.join(ROOT, file), path.join(outDir, file), { recursive: true });
  },
});
