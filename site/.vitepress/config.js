// The documentation site: the documents of the repository where they are.
import { cpSync, existsSync, statSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { renderMermaidSVG } from 'beautiful-mermaid';
import { defineConfig } from 'vitepress';
import { slug } from '../../scripts/docs/slug.js';
import { isSearched, SECTIONS } from './pages.js';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** Files of the repository that are no pages, but have links to them. The site gets copies. */
const linkedFiles = new Set();

/** Returns the tokens of the links that lead to another file of the repository. */
function localLinks(tokens) {
  return tokens
    .flatMap(({ children }) => children ?? [])
    .filter(
      (token) => token.type === 'link_open' && !/^(#|\/|[a-z]+:)/.test(token.attrGet('href')),
    );
}

/** Leaves links to such files as they are, where VitePress would look for a page. */
function keepLinksToFiles(markdown) {
  markdown.core.ruler.push('links-to-files', ({ tokens, env }) => {
    for (const token of localLinks(tokens)) {
      const link = token.attrGet('href');
      if (/\.md(#|$)/.test(link)) continue;
      const file = join(dirname(env.realPath ?? env.path), link);
      if (!existsSync(file) || !statSync(file).isFile()) continue;
      linkedFiles.add(relative(root, file));
      token.attrSet('target', '_blank');
    }
  });
}

/** `rewrites` turns each README into an index page, but VitePress neither changes nor reports the links to it. */
function linkToIndexPages(markdown) {
  markdown.core.ruler.push('links-to-index-pages', ({ tokens }) => {
    for (const token of localLinks(tokens)) {
      token.attrSet('href', token.attrGet('href').replace(/\bREADME\.md/, 'index.md'));
    }
  });
}

/** Diagrams in the colours of the theme. Their text asks for a font from the network, which readers may not have. */
const COLOURS = {
  bg: 'var(--vp-c-bg)',
  fg: 'var(--vp-c-text-1)',
  muted: 'var(--vp-c-text-2)',
  transparent: true,
};
const FONT_IMPORT = /^\s*@import .*$/m;

/** Draws the blocks of `mermaid` while the site is built: a reader's browser gets pictures, and no program for them. */
function drawDiagrams(markdown) {
  const { fence } = markdown.renderer.rules;
  markdown.renderer.rules.fence = (tokens, index, ...others) => {
    const { info, content } = tokens[index];
    if (info.trim() !== 'mermaid') return fence(tokens, index, ...others);
    const picture = renderMermaidSVG(content, COLOURS).replace(FONT_IMPORT, '');
    return `<div class="diagram" v-html="${markdown.utils.escapeHtml(JSON.stringify(picture))}"></div>\n`;
  };
}

/** Pages are rendered by modules beside their text, from where the packages of the site cannot be found. */
const findVueForPages = {
  name: 'find-vue-for-pages',
  enforce: 'pre',
  resolveId: (source, _importer, { ssr }) =>
    ssr && /^vue($|\/)/.test(source) ? { id: source, external: true } : undefined,
};

function address(page) {
  return `/${page.replace(/(README)?\.md$/, '')}`;
}

export default defineConfig({
  title: 'Quorate',
  description: 'An embeddable, replicated, fault-tolerant SQL engine for TypeScript',
  srcDir: '..',
  srcExclude: ['test/**', 'build/**', 'coverage/**', '.tmp/**'],
  rewrites: {
    'README.md': 'index.md',
    ':folder(.*)/README.md': ':folder/index.md',
  },
  outDir: 'dist',
  vite: { plugins: [findVueForPages] },
  cacheDir: 'node_modules/.cache/vitepress',
  head: [['style', {}, '.diagram svg { max-width: 100%; height: auto }']],
  markdown: {
    anchor: { slugify: slug },
    config(markdown) {
      keepLinksToFiles(markdown);
      linkToIndexPages(markdown);
      drawDiagrams(markdown);
    },
  },
  themeConfig: {
    search: {
      provider: 'local',
      options: {
        _render: (text, env, markdown) =>
          isSearched(env.relativePath) ? markdown.render(text, env) : '',
      },
    },
    outline: [2, 3],
    sidebar: SECTIONS.map(({ title, pages }) => ({
      text: title,
      items: pages.map((page) => ({ text: page.title, link: address(page.path) })),
    })),
  },
  buildEnd({ outDir }) {
    for (const file of linkedFiles) cpSync(join(root, file), join(outDir, file));
  },
});
