// Usage: npm_worker.cjs URL [crash]. A worker that returns its own time, or dies with a lock that lasts two hours.
const library = require(process.env.LIBRARY);

const { hostname: host, port, password } = new URL(process.argv[2]);
const connection = { host, port: Number(port), password: decodeURIComponent(password) };
const handler = async () => (process.argv[3] ? process.kill(process.pid, 'SIGKILL') : Date.now());
const settings = { lockDuration: 7_200_000 };
if (library.Worker) new library.Worker('q', handler, { connection, ...settings });
else new library('q', { redis: connection, settings }).process(handler);
process.on('disconnect', () => process.exit());
