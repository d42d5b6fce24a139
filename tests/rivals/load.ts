// Loads a client library from the packages of another test folder.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';

/** On Node, a compiled copy runs with this folder as its working directory. */
export const load = (name: string, folder: string) =>
  process.versions.bun
    ? import(Bun.resolveSync(name, `${import.meta.dir}/${folder}`))
    : createRequire(resolve(folder, 'package.json'))(name);
