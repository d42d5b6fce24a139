// Opens a queue of the library in LIBRARY, on the broker or on the server at PORT.
const name = process.env.LIBRARY;
if (process.versions.bun && process.env.ONCEOVER_HOOK) require(process.env.ONCEOVER_HOOK)(require, name);
const library = require(name === 'bunqueue' ? 'bunqueue/client' : name);
const connection = { host: '127.0.0.1', port: Number(process.env.PORT ?? process.env.ONCEOVER_PORT) };
exports.queue = library.Queue ? new library.Queue('mail', { connection }) : new library('mail', { redis: connection });
exports.flows = library.FlowProducer && new library.FlowProducer({ connection });
