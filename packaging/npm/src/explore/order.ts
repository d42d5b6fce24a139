// An order is one way in which a test's calls and its workers can interleave. It is named by its deviations from the default order, in
// which workers take no job until the test waits for them.
import { join, relative, sep } from 'node:path';
import { userFrames } from '../hook/shared.cjs';
import type { ExploreFault } from '../types.js';

export const ADD_FAULTS: ExploreFault[] = ['duplicate-add', 'late-duplicate', 'fail'];
export const DELIVERY_FAULTS: ExploreFault[] = ['stall', 'redeliver', 'overlap'];
const DEFAULT_ORDER = 'default';
const STACK_FRAMES_MAX = 50;

/**
 * The choice at each point that deviates. A choice is a fault, or how far the workers get: `active` or `active:N` stops while the first
 * or Nth job is active, `waiting` or `waiting:N` stops when its delay has ended but it has not started, `finished:N` stops after the Nth
 * job, and `finished` runs all jobs.
 */
export type Order = ReadonlyMap<string, string>;

/** A place where an order can deviate: the end of a call, named `FILE:LINE#N`, or the delivery of a job, named `delivery#N`. */
export interface Point {
  name: string;
  kind: 'add' | 'call' | 'listener-call' | 'delivery' | 'redelivery';
  /** The keys and custom IDs of the jobs that the call added. */
  identities: string[];
  /** The queues that the call added to. */
  queues: string[];
}

/** Names the choice that stops while the Nth job is in a state. */
export function stopAt(state: 'waiting' | 'active', nth: number): string {
  return nth === 1 ? state : `${state}:${nth}`;
}

export function formatOrder(order: Order): string {
  return [...order].map(([point, choice]) => `${point}=${choice}`).join(', ') || DEFAULT_ORDER;
}

export function parseOrder(text: string): Order {
  if (text === DEFAULT_ORDER) return new Map();
  const deviations = text.split(/(?<=#\d+=[\w:-]+), */).map((part): [string, string] => {
    const [, point = '', choice = ''] = /^(.+#\d+)=(.+)$/.exec(part) ?? [];
    const isValid = point.startsWith('delivery#')
      ? DELIVERY_FAULTS.includes(choice as ExploreFault)
      : ADD_FAULTS.includes(choice as ExploreFault) || /^(waiting|active|finished)(:[1-9]\d*)?$/.test(choice);
    if (!isValid) throw new TypeError(`Invalid only '${text}'. Copy the value from a failure, such as 'app.js:14#1=active'.`);
    return [point, choice];
  });
  return new Map(deviations);
}

/** Returns the file and line of the user's code that is calling. Reads the stack as text, because only the text has source maps applied. */
export function callSite(): string | undefined {
  const limit = Error.stackTraceLimit;
  Error.stackTraceLimit = STACK_FRAMES_MAX;
  const { stack = '' } = new Error();
  Error.stackTraceLimit = limit;
  const frame = userFrames(stack).find(({ path }) => !path.startsWith(join(__dirname, '..')));
  return frame && `${relative(process.cwd(), frame.path).replaceAll(sep, '/')}:${frame.line}`;
}
