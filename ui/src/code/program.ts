// Chooses the code writer and the server address for a queue system.
import type { NewAdd } from '../bindings/NewAdd';
import type { RuleSet } from '../bindings/RuleSet';
import { bullmqProgram, fromDraft } from './bullmq';
import { codeFor, commandText, LANGUAGES, type Language, type Place } from './code';
import { conveyorProgram } from './conveyor';
import { parseLiteral } from './literal';

/** The server that a program connects to. */
export interface CodeTarget {
  system: RuleSet;
  /** The address of a remote connection. Without one, the program connects to `place` or to the system's default port. */
  address?: string | undefined;
  place?: Place | undefined;
  /** Whether the queue belongs to Bull instead of BullMQ. */
  isBull?: boolean;
}

const DEFAULT_PLACE: Place = { host: 'localhost', port: 6789 };

/** Returns the languages that have a writer for a system. */
export function languagesOf(system: RuleSet): typeof LANGUAGES {
  return system === 'bullmq' || system === 'conveyor' ? LANGUAGES.filter(({ id }) => id === 'typescript') : LANGUAGES;
}

/** Returns the add as a program. Throws a `SyntaxError` for an invalid payload, and an `Error` if it cannot be written. */
export function programFor(target: CodeTarget, language: Language, add: NewAdd): string {
  if (target.system === 'bullmq') return bullmqProgram(fromDraft(add), target.address ?? '', target.isBull);
  if (target.system === 'conveyor') return conveyorProgram(add);
  if (target.system === 'bunqueue' && language === 'raw') return bunqueueCommand(add);
  return codeFor(language, add, target.place ?? placeOf(target.address ?? ''));
}

/** Writes a `PUSH` for bunqueue, which reads the key from `uniqueKey` and silently ignores Onceover's own options. */
function bunqueueCommand(add: NewAdd): string {
  if (add.dedupHash || add.keepLastIfActive) {
    throw new Error(add.dedupHash ? 'bunqueue has no hash option.' : 'bunqueue 2.9.5 has no keepLastIfActive option.');
  }
  if (add.dataText?.trim()) parseLiteral(add.dataText);
  return commandText({ ...add, dedupId: null }, { uniqueKey: add.dedupId || undefined });
}

/** Returns the default for a link, which does not name the client port, and for TLS, which the writers do not set up. */
function placeOf(address: string): Place {
  const [, ipv6, name, port] = /^bunqueue:\/\/(?:\[(.*)\]|([^:/?]+))(?::(\d+))?/.exec(address) ?? [];
  return { host: ipv6 ?? name ?? DEFAULT_PLACE.host, port: Number(port ?? DEFAULT_PLACE.port) };
}
