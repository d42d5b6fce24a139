// The hook that `onceoverd run` embeds and preloads (docs/run.md). It is plain JavaScript, so that Cargo can build without TypeScript.
'use strict';
const { readFileSync } = require('node:fs');
const { join } = require('node:path');
const { replaceMethod } = require('./calls.cjs');
const { LIBRARIES } = require('./libraries.cjs');
const { attempt, isRunning, reportOnce } = require('./run.cjs');

/** Matches the folder of a library's main file, also under an alias such as `bullmq5`. */
const MAIN_FOLDER = /^(.*[\\/]node_modules[\\/]bull[^\\/]*)([\\/]dist[\\/]cjs)?$/;

/**
 * Observes a library. A program calls this itself if its runtime has its own module loader.
 * @param {(id: string) => any} load The program's `require`.
 * @param {string} id The library's package name or folder.
 */
function observe(load, id) {
  if (!isRunning()) return;
  const { name = id, version = '' } = attempt(() => load(`${id}/package.json`)) ?? {};
  const library = LIBRARIES.get(name);
  if (!library?.majors.includes(parseInt(version)) || !attempt(() => library.observe((path) => load(id + path)))) {
    reportOnce('unknownLibrary', `${name} ${version}`.trim());
  }
}

/** @param {string} folder The folder of a file that Node is about to run. */
function observeWhenLoaded(folder) {
  const root = MAIN_FOLDER.exec(folder)?.[1];
  const main = root && require.cache[join(folder, 'index.js')];
  if (!main || main.loaded || !LIBRARIES.has(JSON.parse(readFileSync(`${root}/package.json`, 'utf8')).name)) return;
  Object.defineProperty(main, 'loaded', {
    get: () => false,
    set(value) {
      Object.defineProperty(main, 'loaded', { value, writable: true });
      observe((id) => (id === root ? main.exports : require(id)), root);
    },
  });
}

// Node calls this before it runs a CommonJS file. A wrapper around the loader itself would appear in the program's stack traces.
attempt(() => {
  replaceMethod(require('node:module'), '_nodeModulePaths', (original) => {
    return function (folder) {
      attempt(() => observeWhenLoaded(folder));
      return original.call(this, folder);
    };
  });
});

module.exports = observe;
