import { expect, expectTypeOf, it } from 'vitest';
import type { theHost } from '../platform';
import type { perform } from './actions';
import type { act, ask } from './live.svelte';

const SOURCES = import.meta.glob<string>(['/src/**/*.{ts,svelte}', '!**/*.test.ts', '!/src/bindings/*'], {
  query: '?raw',
  import: 'default',
  eager: true,
});

it.each([
  ['uncheckedHost', ['lib/live.svelte.ts', 'platform/index.ts']],
  // The demo only adds its own job, with a key that is free.
  ['actUnchecked', ['lib/actions.ts', 'lib/live.svelte.ts']],
  // Each component shows what will happen, and waits for a confirmation.
  [
    'runConfirmed',
    [
      'components/ConfirmDialog.svelte',
      'composer/AddJobDialog.svelte',
      'jobs/JobEditor.svelte',
      'keys/TtlDialog.svelte',
      'lib/actions.ts',
      'settings/ChangeDialog.svelte',
    ],
  ],
])('only the listed files can send any change through %s', (name, files) => {
  const users = Object.entries(SOURCES).filter(([, source]) => new RegExp(`\\b${name}[^\`]`).test(source));
  expect(users.map(([path]) => path.replace('/src/', '')).sort()).toEqual(files);
});

// Checked by `npm run check`.
type Sender = typeof ask | typeof act | typeof perform | ReturnType<typeof theHost>['rpc'];
type Unconfirmed = Parameters<Sender>[0]['type'];
expectTypeOf<Extract<Unconfirmed, `${string}Job` | 'bulkJobs' | 'releaseKey' | 'sendAdd' | 'useRule'>>().toBeNever();
