// Writes an add as a BullMQ program that runs on BullMQ 5 and 6, or as a Bull program.
import type { NewAdd } from '../bindings/NewAdd';
import { clientOptions, nameOf, remarks, type Options } from './code';
import { addArguments, pickOptions, plainPayload } from './plainCall';
import { literal } from './literal';
import { jsonString } from './text';
import { TYPESCRIPT, write } from './writers';

/** One call of `queue.add`, with BullMQ's option names. */
export interface BullmqAdd {
  /** `NAME`, or `PREFIX:NAME` if the prefix is known. */
  queue: string;
  name: string;
  dataText: string | null;
  options: Options;
  /** Comments for the program. */
  notes: string[];
  /** Whether the stored options are those of Bull. */
  isBull?: boolean;
}

const DEFAULT_PREFIX = 'bull';
const DEFAULT_PORT = 6379;
const OPTIONS = [
  ...['jobId', 'deduplication', 'delay', 'priority', 'attempts', 'backoff', 'lifo', 'removeOnComplete', 'removeOnFail'],
  ...['timestamp', 'stackTraceLimit', 'keepLogs', 'sizeLimit', 'failParentOnFailure', 'removeDependencyOnFailure'],
  ...['continueParentOnFailure', 'ignoreDependencyOnFailure'],
];
/** The short names under which BullMQ stores some options in Redis. */
const STORED_NAMES = new Map([
  ['de', 'deduplication'],
  ['debounce', 'deduplication'],
  ['fpof', 'failParentOnFailure'],
  ['cpof', 'continueParentOnFailure'],
  ['idof', 'ignoreDependencyOnFailure'],
  ['rdof', 'removeDependencyOnFailure'],
  ['kl', 'keepLogs'],
]);
/** Stored options that describe one job's history, so a copy must not repeat them. */
const NOT_REPEATED = ['timestamp', 'prevMillis', 'repeatJobKey', 'tm', 'omc'];

/** Converts a draft. Options that BullMQ lacks become comments. */
export function fromDraft(add: NewAdd): BullmqAdd {
  const { options, notes } = pickOptions('BullMQ', clientOptions(add), OPTIONS);
  if (add.dedupHash) notes.push('BullMQ has no hash option. Compute a hash of the payload and pass it as the ID.');
  if (add.dedupId) options.deduplication = { ...(options.deduplication as Options), hash: undefined };
  else delete options.deduplication;
  if (add.backoff?.maxDelayMs !== undefined) {
    options.backoff = { ...(options.backoff as Options), maxDelay: undefined };
    notes.push(`BullMQ does not support the option backoff.maxDelay: ${add.backoff.maxDelayMs}`);
  }
  if (add.priority) notes.push('BullMQ runs jobs without a priority first, then the lowest number.');
  if (add.jobId && /^(0|-?[1-9]\d*)$|:/.test(add.jobId)) {
    notes.push('BullMQ does not allow a job ID that is an integer or contains a colon.');
  }
  return { queue: add.queue, name: nameOf(add), dataText: add.dataText, options, notes };
}

/** Converts the `opts` field of a job in Redis to the options of `queue.add`. */
export function fromStoredOptions(stored: Options): Pick<BullmqAdd, 'options' | 'notes'> {
  const { parent, repeat, ...rest } = stored;
  const entries = Object.entries(rest)
    .filter(([name, value]) => !NOT_REPEATED.includes(name) && value !== null)
    .filter(([name, value]) => !(value === 0 && (name === 'attempts' || name === 'delay')))
    .filter(([name]) => !(repeat && (name === 'jobId' || name === 'delay')))
    .map(([name, value]) => [STORED_NAMES.get(name) ?? name, value] as const);
  const notes = [];
  if (parent) notes.push('The original job is part of a flow. This program adds it without its parent.');
  if (repeat) notes.push('A schedule created the original job. This program adds it once.');
  return { options: Object.fromEntries(entries), notes };
}

/** Returns the program for the Redis server at `address`, which has no password. Throws a `SyntaxError` for invalid JSON. */
export function bullmqProgram(add: BullmqAdd, address: string, isBull = false): string {
  // BullMQ allows colons in a prefix, but not in a queue name.
  const colon = add.queue.lastIndexOf(':');
  const prefix = colon < 0 ? DEFAULT_PREFIX : add.queue.slice(0, colon);
  const { data, notes } = plainPayload(add.dataText);
  const connection = redisOptions(address);
  const { deduplication, ...others } = add.options;
  const options = isBull && deduplication ? { ...others, debounce: deduplication } : add.options;
  return `import ${isBull ? "Queue from 'bull'" : "{ Queue } from 'bullmq'"};

const connection = ${write(TYPESCRIPT, literal(connection))};
const queue = new Queue(${jsonString(add.queue.slice(colon + 1))}, {
  ${isBull ? 'redis' : 'connection'}: { ...connection, password: process.env.REDIS_PASSWORD },
  prefix: ${jsonString(prefix)},
});
${remarks('//', [], null, [...add.notes, ...notes, ...tlsNotes(address)])}const job = await queue.add(${addArguments(add.name, data, options)});
console.log(job.id);
await queue.close();
`;
}

/** Returns a comment if the connection has TLS options that the program lacks. */
function tlsNotes(address: string): string[] {
  if (!/[?&](cacert|cert|key|insecure)\b/.test(address)) return [];
  return ['This server needs more TLS options. Add ca, cert and key to connection.tls, or the program cannot connect.'];
}

const ADDRESS = /^(?:(\w+):\/\/)?(?:([^@/]*)@)?([^?#]*)(?:\?([^#]*))?(?:#(.*))?$/;
const LOCATION = /^(?:\[(.*)\]|([^:/]*))(?::(\d+))?(?:\/(\d+))?/;

/** Returns the ioredis options for an address in the normalized form that identifies a connection. */
export function redisOptions(address: string): Options {
  const [, scheme, user, location = '', query, primary] = ADDRESS.exec(address) ?? [];
  const params = new URLSearchParams(query);
  const username = user ? decodeURIComponent(user) : undefined;
  if (scheme === 'unix') {
    return { path: decodeURIComponent(location), db: Number(params.get('db')) || undefined, username };
  }
  const [, ipv6, name, port, database] = LOCATION.exec(location) ?? [];
  const server = { host: ipv6 ?? (name || 'localhost'), port: Number(port ?? DEFAULT_PORT) };
  const tls = scheme === 'rediss' ? { servername: params.get('sni') ?? undefined } : undefined;
  return {
    ...(primary ? { sentinels: [server], name: primary } : server),
    db: Number(database) || undefined,
    username,
    tls,
  };
}
