// Svelte's compiler settings. Runes everywhere: a component without them would silently use the older semantics.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

const slashed = (path) => path.replaceAll('\\', '/');
const components = readdirSync(join(import.meta.dirname, 'src'), { recursive: true })
  .filter((path) => path.endsWith('.svelte'))
  .map((path) => `src/${slashed(path)}`)
  .sort();

/** Names a component's style scope by its position, such as `B7`. Hashes compress badly, and no other class has a capital letter. */
function cssHash({ filename, hash }) {
  const index = components.findIndex((path) => slashed(filename).endsWith(path));
  if (index < 0) return `svelte-${hash(filename)}`;
  return String.fromCharCode('A'.charCodeAt(0) + (index % 26)) + Math.floor(index / 26);
}

export default { compilerOptions: { runes: true, discloseVersion: false, cssHash } };
