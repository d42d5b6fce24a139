import { expect, it } from 'vitest';
import type { NewAdd } from '../bindings/NewAdd';
import { blankAdd } from '../lib/blankAdd';
import { bullmqProgram, fromStoredOptions, redisOptions } from './bullmq';
import { programFor, type CodeTarget } from './program';

const program = (target: CodeTarget, add: Partial<NewAdd>) =>
  programFor(target, 'typescript', { ...blankAdd(), queue: 'mail', ...add });

it.each([
  ['', { host: 'localhost', port: 6379 }],
  ['db:6380/2', { host: 'db', port: 6380, db: 2 }],
  ['redis://a%40b@[::1]:7000', { host: '::1', port: 7000, username: 'a@b' }],
  ['rediss://db?sni=inner', { host: 'db', port: 6379, tls: { servername: 'inner' } }],
  ['redis://db:26379#main', { sentinels: [{ host: 'db', port: 26379 }], name: 'main' }],
  ['unix:///run/my%20redis.sock?db=3', { path: '/run/my redis.sock', db: 3 }],
])('converts the Redis address "%s"', (address, options) => {
  expect(redisOptions(address)).toEqual(options);
});

it('repeats the options of a stored BullMQ job, but not its schedule', () => {
  const stored = { attempts: 0, de: { id: 'k' }, removeOnComplete: { age: 60 }, tm: 'trace' };
  expect(fromStoredOptions(stored).options).toEqual({ deduplication: { id: 'k' }, removeOnComplete: { age: 60 } });
  const scheduled = fromStoredOptions({ repeat: { every: 5 }, jobId: 'repeat:a:1', delay: 4, prevMillis: 1 });
  expect(scheduled).toEqual({ options: {}, notes: [expect.stringContaining('A schedule')] });
});

it('warns about a job ID that BullMQ rejects, and about rounded integers', () => {
  const text = program({ system: 'bullmq' }, { jobId: '42', dataText: '9007199254740993' });
  expect(text).toContain('// BullMQ does not allow a job ID');
  expect(text).toContain('// JavaScript rounds the integer 9007199254740993');
});

it('warns only about a decimal that is longer than a float', () => {
  const text = program(
    { system: 'bullmq' },
    { dataText: '[0.10000000000000001, 1.50000000000000000000, 1.1000000000000000888178, 0.0, 9.0000000000000001]' },
  );
  expect(text.match(/JavaScript rounds.*/g)).toEqual([expect.stringContaining('number 9.0000000000000001')]);
});

it("uses Conveyor's names for deduplication options", () => {
  const conveyor = (add: Partial<NewAdd>) => program({ system: 'conveyor' }, add);
  expect(conveyor({ dedupId: 'k', ttlMs: 500 })).toContain('{ deduplication: { key: "k", ttl: 500 } }');
  expect(conveyor({ dedupHash: true })).toContain('{ deduplication: { hash: true } }');
  expect(conveyor({ dedupId: 'k', extend: true })).toContain('// Conveyor does not support the option extend');
});

it('refuses a raw command that bunqueue would silently ignore', () => {
  expect(() => programFor({ system: 'bunqueue' }, 'raw', { ...blankAdd(), dedupHash: true })).toThrow('no hash option');
});

it('says when the program lacks the certificates of the connection', () => {
  const add = { queue: 'mail', name: 'job', dataText: null, options: {}, notes: [] };
  expect(bullmqProgram(add, 'rediss://db?cacert=ca.pem')).toContain('// This server needs more TLS options');
  expect(bullmqProgram(add, 'rediss://db?sni=inner')).not.toContain('more TLS options');
});
