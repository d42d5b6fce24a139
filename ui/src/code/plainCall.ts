// Shared by the BullMQ and Conveyor writers. Both are TypeScript libraries that store the payload as plain JSON.
import { greatIntegers, longDecimals, type Options } from './code';
import { literal, parseLiteral, type Literal } from './literal';
import { jsonString } from './text';
import { TYPESCRIPT, write, type Writer } from './writers';

/** Writes no bigint literals, because `JSON.stringify` throws on them. */
const PLAIN: Writer = { ...TYPESCRIPT, number: (text) => text };
const LINE_CHARS = 70;

/** Keeps the options in `supported`, and returns a note for each other option that is set. */
export function pickOptions(system: string, all: Options, supported: string[]): { options: Options; notes: string[] } {
  const given = Object.entries(all).filter(([, value]) => value !== undefined);
  return {
    options: Object.fromEntries(given.filter(([name]) => supported.includes(name))),
    notes: given
      .filter(([name]) => !supported.includes(name))
      .map(([name, value]) => `${system} does not support the option ${name}: ${JSON.stringify(value)}`),
  };
}

/** Parses a payload without giving `$bytes` and similar fields a special meaning. An empty text is an empty object. */
export function plainPayload(text: string | null): { data: Literal; notes: string[] } {
  const data = parseLiteral(text?.trim() ? text : '{}', { tags: false });
  const integers = greatIntegers(data).map((digits) => `JavaScript rounds the integer ${digits}`);
  const decimals = longDecimals(data).map((digits) => `JavaScript rounds the number ${digits}`);
  return { data, notes: [...integers, ...decimals] };
}

/** Writes the arguments of `queue.add`, one per line unless they are short. */
export function addArguments(name: string, data: Literal, options: Options): string {
  const values = Object.keys(options).length > 0 ? [data, literal(options)] : [data];
  const parts = [jsonString(name), ...values.map((value) => write(PLAIN, value, '  '))];
  const line = parts.join(', ');
  return line.length <= LINE_CHARS && !line.includes('\n') ? line : `\n  ${parts.join(',\n  ')},\n`;
}
