import { expect, it } from 'vitest';
import { reachable } from './endpoint';

const broker = { host: '0.0.0.0', port: 6789, httpUrl: 'http://127.0.0.1:6790' };

it.each([
  [null, '127.0.0.1', 'http://127.0.0.1:6790'],
  ['http://localhost:8080/#/start', 'localhost', 'http://localhost:8080'],
  ['https://jobs.example/onceover/#/start', 'jobs.example', 'https://jobs.example/onceover'],
  ['https://[2001:db8::1]:6790/', '2001:db8::1', 'https://[2001:db8::1]:6790'],
])('replaces a wildcard address on the page %s', (page, host, httpUrl) => {
  expect(reachable(broker, page === null ? null : new URL(page))).toEqual({ host, port: 6789, httpUrl });
});

it('keeps a specific address, and invents no HTTP API', () => {
  const specific = { host: '10.0.0.5', port: 7000, httpUrl: null };
  expect(reachable(specific, new URL('https://jobs.example/'))).toEqual(specific);
});
