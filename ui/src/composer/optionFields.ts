// The fields under "More options", in the order in which the form shows them.
import type { NewAdd } from '../bindings/NewAdd';

/** The options of an add whose values have exactly the type `Value`. */
type OptionOf<Value> = {
  [Option in keyof NewAdd]-?: [NewAdd[Option], Value] extends [Value, NewAdd[Option]] ? Option : never;
}[keyof NewAdd];

export type OptionField = {
  label: string;
  /** The option's name in the protocol, if it differs. Error messages use it. */
  name?: string;
  hint?: string;
} & (
  | { kind: 'duration'; option: OptionOf<number | null> }
  | { kind: 'number'; option: OptionOf<number | null>; min: number; max: number }
  | { kind: 'text'; option: OptionOf<string | null> }
  | { kind: 'list'; option: OptionOf<string[]> }
  | { kind: 'flag'; option: OptionOf<boolean> }
  | { kind: 'backoff'; option: 'backoff' }
  | { kind: 'repeat'; option: 'repeat' }
);

const MAX = Number.MAX_SAFE_INTEGER;
/** The range of a JavaScript `Date`. */
const MAX_TIMESTAMP = 8.64e15;

export const OPTION_GROUPS: { title: string; fields: OptionField[] }[] = [
  {
    title: 'Timing and retries',
    fields: [
      { kind: 'duration', option: 'delayMs', name: 'delay', label: 'Delay' },
      { kind: 'number', option: 'priority', label: 'Priority', min: -1_000_000, max: 2_097_151 },
      { kind: 'number', option: 'attempts', name: 'maxAttempts', label: 'Attempts', min: 1, max: 1000 },
      { kind: 'backoff', option: 'backoff', label: 'Backoff', hint: 'Time to wait before a retry' },
      { kind: 'duration', option: 'timeoutMs', name: 'timeout', label: 'Timeout', hint: 'Time limit for each attempt' },
      {
        kind: 'duration',
        option: 'jobTtlMs',
        name: 'ttl',
        label: 'Job TTL',
        hint: 'The job is discarded if no worker pulls it within this time',
      },
      {
        kind: 'duration',
        option: 'stallTimeoutMs',
        name: 'stallTimeout',
        label: 'Stall timeout',
        hint: 'Time without a heartbeat before the job is considered stalled',
      },
      { kind: 'repeat', option: 'repeat', label: 'Repeat every', hint: 'Creates the next job when this one completes' },
      { kind: 'flag', option: 'lifo', label: 'Run newest first (LIFO)' },
      {
        kind: 'flag',
        option: 'durable',
        label: 'Flush to disk before responding',
        hint: 'The job survives a power loss as well as a crash',
      },
      { kind: 'flag', option: 'removeOnComplete', label: 'Remove on completion' },
      { kind: 'flag', option: 'removeOnFail', label: 'Remove on failure', hint: 'After the last attempt' },
    ],
  },
  {
    title: 'Groups and flows',
    fields: [
      { kind: 'text', option: 'groupId', label: 'Group' },
      {
        kind: 'number',
        option: 'groupMaxSize',
        label: 'Group size limit',
        min: 1,
        max: MAX,
        hint: 'The add is rejected if the group already has this many queued jobs',
      },
      {
        kind: 'text',
        option: 'parentId',
        label: 'Parent ID',
        hint: 'The job is linked only if the payload also names the parent and its queue',
      },
      { kind: 'list', option: 'dependsOn', label: 'Depends on', hint: 'IDs of jobs that must complete first' },
      {
        kind: 'list',
        option: 'childrenIds',
        label: 'Child IDs',
        hint: 'To wait for a child, also list its ID under "Depends on"',
      },
      { kind: 'flag', option: 'failParentOnFailure', label: 'Fail the parent if this job fails' },
      { kind: 'flag', option: 'continueParentOnFailure', label: 'Run the parent immediately if this job fails' },
      {
        kind: 'flag',
        option: 'removeDependencyOnFailure',
        label: 'Detach from the parent if this job fails',
        hint: 'The parent waits only for its other children',
      },
      {
        kind: 'flag',
        option: 'ignoreDependencyOnFailure',
        label: 'Run the parent even if this job fails',
        hint: 'The parent waits only for its other children and can read the error',
      },
    ],
  },
  {
    title: 'Metadata',
    fields: [
      { kind: 'list', option: 'tags', label: 'Tags' },
      {
        kind: 'number',
        option: 'timestamp',
        label: 'Timestamp',
        min: -MAX_TIMESTAMP,
        max: MAX_TIMESTAMP,
        hint: 'Creation time of the job, in milliseconds since the Unix epoch',
      },
      { kind: 'number', option: 'stackTraceLimit', label: 'Stack trace lines', min: 0, max: 4_294_967_295 },
      { kind: 'number', option: 'keepLogs', label: 'Log lines to keep', min: 0, max: MAX },
      { kind: 'number', option: 'sizeLimit', label: 'Size limit', min: 0, max: MAX },
      { kind: 'text', option: 'debounceId', label: 'Debounce ID' },
      { kind: 'duration', option: 'debounceTtl', label: 'Debounce TTL' },
    ],
  },
];
