import { expect, test } from 'vitest';
import { localLink } from './localLink';
import { joinKey, type Screen } from './route.svelte';

const home = { port: 6789, redis: { shared: true, port: 6380, queues: 0, jobs: 0, addOptions: [], warning: null } };
const follow = (at: string, screen: Screen, params = {}) => localLink({ at, screen, params }, home)?.params;

test('a link to another server is not redirected', () => {
  for (const at of ['redis://127.0.0.1:6379', 'redis://shop:6380', 'bunqueue://127.0.0.1:6789']) {
    expect(follow(at, 'keys')).toBeUndefined();
  }
});

test('queues, jobs and keys get their local IDs', () => {
  expect(follow('redis://localhost:6380/3', 'jobs', { queue: 'bull:mail', open: 'mail/a/7' })).toMatchObject({
    queue: 'mail@bullmq-3',
    open: 'mail@bullmq-3/a/7',
  });
  expect(
    follow('redis://127.0.0.1:6789', 'adds', { key: joinKey('bull:mail', 'a:1'), q: 'queue:=mail x', open: '4' }),
  ).toMatchObject({ key: joinKey('mail@bullmq', 'a:1'), q: 'queue:=mail@bullmq x', open: '' });
});
