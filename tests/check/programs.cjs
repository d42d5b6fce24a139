// Small programs with a deduplication bug, and correct ones that resemble them. Usage: node programs.cjs LIBRARY URL
// Each uses a queue with its own name. A worker that never finishes keeps a backlog in place until stdin closes.
const { randomUUID } = require('node:crypto');
const [library, url] = process.argv.slice(2);
const Library = require(`../attach/npm/node_modules/${library}`);

const isBull = !library.includes('mq');
const connection = { host: new URL(url).hostname, port: Number(new URL(url).port) };
const HOUR = 3_600_000;
const key = (id, options) => ({ [isBull ? 'debounce' : 'deduplication']: { id, ...options } });
const sleep = ms => new Promise(done => setTimeout(done, ms));
const never = () => new Promise(() => {});
const succeed = async () => {};
const fail = () => Promise.reject(new Error('service unavailable'));
const failDifferently = job => Promise.reject(new Error(job.attemptsMade ? 'not found' : 'timeout'));

function schedule(queue, hour, data = {}) {
  const repeat = { [isBull ? 'cron' : 'pattern']: `0 ${hour} 1 7 *` };
  return library === 'bullmq6' ? queue.upsertJobScheduler(`at-${hour}`, repeat, { name: 'yearly', data }) : queue.add('yearly', data, { repeat });
}

/** Sends adds one by one. After each, it waits until the worker has taken or finished whatever it can. */
function program(handler, times, add) {
  return async name => {
    const queue = isBull ? new Library(name, url) : new Library.Queue(name, { connection });
    // Bull lists a job as active one request before its worker starts it, so the handler reports the start.
    let hasStarted = false;
    const run = job => ((hasStarted = true), handler(job));
    if (isBull) queue.process('*', run);
    else await new Library.Worker(name, run, { connection }).waitUntilReady();
    const count = (...states) => queue.getJobCountByTypes(...(isBull ? [states] : states));
    for (let round = 0; round < times; round++) {
      await add(queue, round);
      while (!(handler === never && hasStarted) && (await count('waiting', 'active'))) await sleep(5);
      await sleep(2);
    }
  };
}

// If the hour changed between two adds, two windows would be equal.
const STARTED_AT = Date.now();
const PROGRAMS = {
  'bug-no-key': program(never, 5, queue => queue.add('backup', {})),
  'bug-hour-in-id': program(never, 4, (queue, hour) => queue.add('export', { shop: 7 }, { jobId: `export-${Math.floor(STARTED_AT / HOUR) + hour}` })),
  'bug-trace-id': program(never, 4, queue => queue.add('sync', { user: 1, traceId: randomUUID() })),
  'bug-retrying-copies': program(fail, 3, queue => queue.add('fetch', { feed: 'a' }, { id: 'a', attempts: 5, backoff: HOUR })),
  'bug-completed-id': program(succeed, 12, queue => queue.add('plan', { goal: 1 }, { jobId: 'plan_g1', removeOnComplete: 200 })),
  'bug-failed-id': program(fail, 3, queue => queue.add('sync', {}, { jobId: 'sync-ada' })),
  'bug-missing-value': program(succeed, 1, queue => queue.add('task', {}, key(`v${{}.version}`))),
  'bug-lost-edit': program(never, 2, (queue, edit) => queue.add('index', { edit }, key('doc-7'))),
  'bug-id-omits-filter': program(never, 2, (queue, requestId) => queue.add('sum', { requestId: `R-${requestId}` }, { jobId: 'user-1', delay: HOUR })),
  'bug-edited-schedule': program(never, 3, schedule),
  'bug-timestamp-as-delay': program(never, 1, queue => queue.add('remind', {}, { delay: Date.now() / 4 })),
  'bug-key-without-id': program(succeed, 1, queue => queue.add('sync', {}, isBull ? key(undefined, { ttl: HOUR }) : { de: { ttl: HOUR } })),
  'bug-all-fail': program(fail, 6, (queue, order) => queue.add('ship', { order }, { removeOnComplete: true })),

  'ok-few-failures': program(failDifferently, 3, (queue, order) => queue.add('ship', { order }, { attempts: 2 })),
  'ok-schedule-per-report': program(never, 3, (queue, report) => schedule(queue, report, { report })),
  'ok-webhook': program(succeed, 3, queue => queue.add('hook', { event: 'a' }, { jobId: 'evt_a', removeOnComplete: 500 })),
  'ok-daily-report': program(succeed, 6, queue => queue.add('report', {}, { jobId: `report-${new Date().toISOString().slice(0, 10)}` })),
  'ok-burst-while-running': program(never, 6, queue => queue.add('sync', { user: 1 }, { jobId: 'sync-1' })),
  'ok-freed-id': program(succeed, 4, queue => queue.add('sync', { user: 1 }, { jobId: 'sync-1', removeOnComplete: true })),
  'ok-task-in-id': program(never, 5, (queue, user) => queue.add('refresh', {}, { jobId: `user-${user}` })),
  'ok-record-in-id': program(never, 4, (queue, order) => queue.add('mail', { template: 'receipt' }, { jobId: `order-${500 + order}` })),
  'ok-name-in-key': program(never, 3, (queue, tenant) => queue.add('sync', { full: true }, key(`tenant-${['acme', 'globex', 'initech'][tenant]}`))),
  'ok-request-in-id': program(never, 4, (queue, _, requestId = randomUUID()) => queue.add('refund', { requestId, cents: 10 }, { jobId: `refund-${requestId}` })),
  'ok-different-payloads': program(never, 5, (queue, page) => queue.add('render', { page }, { jobId: randomUUID() })),
  'ok-reminders': program(never, 3, (queue, day) => queue.add('remind', { user: 1 }, { delay: (day + 1) * 24 * HOUR })),
  'ok-overdue-reminders': program(never, 4, (queue, step) => queue.add('remind', { user: 1 }, { delay: step })),
  'ok-one-successor': program(never, 2, queue => queue.add('reindex', {})),
  'ok-hourly-windows': program(never, 5, (queue, hour) => queue.add('sum', { timestamp: (Math.floor(STARTED_AT / HOUR) - hour) * HOUR })),
  'ok-request-is-the-work': program(never, 5, queue => queue.add('approve', { requestId: randomUUID() })),
  'ok-throttle': program(succeed, 5, (queue, load) => queue.add('ping', { load }, key('host-1', { ttl: HOUR }))),
  'ok-retried-request': program(never, 3, queue => queue.add('charge', { order: 1, traceId: randomUUID() }, key('order-1'))),
  'ok-words-in-ids': program(succeed, 4, (queue, at) => queue.add('tag', { at }, { jobId: ['annulled-1', 'nullable', 'Nonet', 'undefinedness'][at] })),
  'ok-fixed-due-time': program(never, 3, queue => queue.add('post', {}, { jobId: 'post-1', delay: DUE - Date.now() })),
  'ok-repeatable': program(never, 2, queue => schedule(queue, 3)),
  // A framework's event bus passes its own options to its worker.
  'ok-framework': program(succeed, 6, (queue, id) => queue.add('price.created', { id }, { internal: true, traceparent: '00-ab', removeOnComplete: true })),
  ...(!isBull && {
    'ok-debounce': program(never, 5, (queue, edit) => queue.add('save', { edit }, { delay: HOUR, ...key('doc-7', { ttl: HOUR, extend: true, replace: true }) })),
    'ok-keep-last': program(never, 4, queue => queue.add('index', { doc: 7 }, key('doc-7', { keepLastIfActive: true }))),
    'ok-flow': program(never, 1, ({ name }) =>
      new Library.FlowProducer({ connection }).add({ name: 'all', queueName: name, children: Array(4).fill({ name: 'shard', queueName: name }) })),
  }),
};
const DUE = Date.now() + HOUR;

// A computed delay is off by the time that its add waits for the other programs, so that one runs alone.
const { 'ok-fixed-due-time': timed, ...others } = PROGRAMS;
Promise.all(Object.entries(others).map(([name, run]) => run(name))).then(() => timed('ok-fixed-due-time')).then(() => console.log('ready'));
process.stdin.resume().on('end', () => process.exit());
