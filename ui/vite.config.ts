// Build and test of the window's front end. Everything ends in one bundle that the desktop program and the HTTP door embed.
/// <reference types="vitest/config" />
import { svelte } from '@sveltejs/vite-plugin-svelte';
import { fileURLToPath } from 'node:url';
import { defineConfig, normalizePath, type Plugin } from 'vite';

/** These tests need a page. */
const PAGES = ['src/test/*.test.ts', 'src/platform/*.test.ts', 'src/playground/playground.test.ts'];

/** Imports each bits-ui component from its own folder. The package's index makes every build and test file load all 40 components. */
function importBitsDirectly(): Plugin {
  const folder = normalizePath(fileURLToPath(new URL('node_modules/bits-ui/dist/bits', import.meta.url)));
  const direct = (name: string): string =>
    `import { ${name} } from ${JSON.stringify(`${folder}/${name.replace(/\B[A-Z]/g, '-$&').toLowerCase()}/index.js`)};`;
  return {
    name: 'import-bits-directly',
    apply: (_, { command, mode }) => command === 'build' || mode === 'test',
    transform: {
      filter: { id: /\.svelte$/, code: 'bits-ui' },
      handler: (code) => ({
        code: code.replace(/import \{([\w, ]+)\} from ['"]bits-ui['"];/, (_, names: string) =>
          names
            .split(',')
            .map((name) => direct(name.trim()))
            .join(' '),
        ),
        map: null,
      }),
    },
  };
}

/** Makes Svelte's `hydrating` flag a constant, so that the minifier drops the code behind it. The app is never rendered on a server. */
function dropHydration(): Plugin {
  return {
    name: 'drop-hydration',
    apply: 'build',
    transform: {
      filter: { id: /svelte\/src\/internal\/client\/dom\/hydration\.js$/ },
      handler: (code) => ({
        code: code.replace(/let (hydrating = false;.*?)hydrating = value;/s, 'const $1'),
        map: null,
      }),
    },
  };
}

export default defineConfig({
  plugins: [svelte(), importBitsDirectly(), dropHydration()],
  base: './',
  // Tests run the browser build of Svelte; without this Node would get the server build.
  resolve: process.env.VITEST ? { conditions: ['browser'] } : undefined,
  server: { port: 5173, strictPort: true },
  build: {
    target: ['es2022', 'safari16'],
    outDir: 'dist',
    emptyOutDir: true,
    modulePreload: { polyfill: false },
    // Everything that loads at startup compresses better as one file. tests/budget/bundle.py limits its size.
    rolldownOptions: { output: { codeSplitting: { groups: [{ name: 'startup', tags: ['$initial'] }] } } },
    chunkSizeWarningLimit: 1000,
  },
  test: {
    restoreMocks: true,
    // A new process for each file would load jsdom and warm up the JIT compiler again. The setup files reset what a file leaves behind.
    isolate: false,
    setupFiles: ['src/test/resetModules.ts'],
    // Longer than anything takes on a slow and busy machine: only what hangs reaches it.
    testTimeout: 120_000,
    projects: [
      { extends: true, test: { name: 'logic', environment: 'node', include: ['src/**/*.test.ts'], exclude: PAGES } },
      {
        extends: true,
        test: {
          name: 'pages',
          environment: 'jsdom',
          include: PAGES,
          setupFiles: ['src/test/setup.ts'],
        },
      },
    ],
  },
});
