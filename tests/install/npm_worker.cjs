// Usage: npm_worker.cjs URL. A worker that returns its own time.
const library = require(process.env.LIBRARY);

const { hostname: host, port, password } = new URL(process.argv[2]);
const connection = { host, port: Number(port), password: decodeURIComponent(password) };
const handler = async () => Date.now();
if (library.Worker) new library.Worker('q', handler, { connection });
else new library('q', { redis: connection }).process(handler);
process.on('disconnect', () => process.exit());
