const assert = require('node:assert/strict');
const { after, before, test } = require('node:test');
const { setupServer } = require('msw/node');
const { startBroker } = require('onceover');
const retry = require('./scenario.cjs');

let broker;
before(async () => (broker = await startBroker({ shiftDate: true })));
after(() => broker.stop());

test('fake timers', (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval'] });
  return retry(broker);
});

test('MSW', async (t) => {
  const server = setupServer();
  server.listen({ onUnhandledFrame: 'error' });
  t.after(() => server.close());
  await assert.rejects(fetch(`${broker.httpUrl}/health`));
  await retry(broker);
});

// nock 14 replaces `node:http`, and nock 15 inspects every socket.
for (const name of ['nock', 'nock15']) {
  test(name, async (t) => {
    const module = await import(name);
    const nock = module.default;
    nock.disableNetConnect();
    t.after(() => nock.restore());
    await assert.rejects(fetch(`${broker.httpUrl}/health`));
    await retry(broker);
  });
}
