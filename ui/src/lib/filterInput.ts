// Helps with a filter as it was typed: completes its times, and suggests a filter that is more likely to match.

import type { FilterField } from './filter';

const TIME_VALUE = /([<>=]*)(\d{4}-\d\d-\d\d|today|yesterday)?(?:[T ]?(\d\d?:\d\d(?::\d\d(?:\.\d+)?)?))?/gi;
const TIME_TERM = new RegExp(
  String.raw`"(?:[^"\\]|\\.)*"|((?:^|\s)-?(?:time|added|finished|ended):)((?:${TIME_VALUE.source},)*${TIME_VALUE.source})(?=\s|$)`,
  'gi',
);
const DAY_MS = 86_400_000;
const pad = (value: number): string => String(value).padStart(2, '0');

/**
 * Gives each date or time in a filter the UTC offset in which the UI shows times, and replaces `today` and `yesterday` with
 * their dates. A time without a date means today.
 */
export function withUtcOffsets(filter: string, utc: boolean, now: number): string {
  const minutesAhead = (at: Date): number => (utc ? 0 : -at.getTimezoneOffset());
  const dateOf = (day = 'today'): string => {
    if (/^\d/.test(day)) return day;
    const back = /^y/i.test(day) ? DAY_MS : 0;
    return new Date(now + minutesAhead(new Date(now)) * 60_000 - back).toISOString().slice(0, 10);
  };
  const complete = (all: string, operator: string, day?: string, time?: string): string => {
    if (!day && !time) return all;
    const [date, clock] = [dateOf(day), time ? `T${time.replace(/^\d:/, '0$&')}` : ''];
    const ahead = minutesAhead(new Date(`${date}${clock || 'T00:00'}`));
    if (Number.isNaN(ahead)) return all;
    const offset = `${ahead < 0 ? '-' : '+'}${pad(Math.floor(Math.abs(ahead) / 60))}:${pad(Math.abs(ahead) % 60)}`;
    return `${operator}${date}${clock}${offset}`;
  };
  return filter.replace(TIME_TERM, (all, field: string | undefined, values: string) =>
    field ? field + values.replace(TIME_VALUE, complete) : all,
  );
}

export interface FilterHint {
  /** A likely reason why nothing matches. */
  reason: string;
  /** The filter to offer instead. */
  filter: string;
}

/** Returns whether the two words become equal if at most one letter is dropped from each. Short words are too often that close. */
function isTypo(word: string, name: string): boolean {
  const variants = (text: string) => [text, ...[...text].map((_, at) => text.slice(0, at) + text.slice(at + 1))];
  return name.length > 3 && variants(word).some((variant) => variants(name).includes(variant));
}

/** Suggests a correction for a valid filter that matches no rows. `fields` are the list's fields. */
export function noMatchHint(filter: string, fields: FilterField[]): FilterHint | null {
  const names = fields.map((field) => field.name).join('|');
  const spacedComparison = new RegExp(`^(-?(?:${names})) +([<>=]+) *`, 'i');
  const terms = filter.replace(spacedComparison, '$1$2').match(/(?:"(?:[^"\\]|\\.)*"|\S)+/g) ?? [];
  const rewritten = (reason: string, rewrite: (term: string, index: number) => string): FilterHint | null => {
    const changed = terms.map(rewrite).filter(Boolean).join(' ');
    return changed === terms.join(' ') ? null : { reason, filter: changed };
  };
  const withoutColon = new RegExp(`^(-?(?:${names}))(?:==?|(?=[<>]))`, 'i');
  const fieldOf = (term: string): string | undefined =>
    /^(queue|name|key|state|decision|client):[^=]/i.exec(term)?.[1]?.toLowerCase();
  const valuesOf = (field: string): string =>
    terms
      .filter((term) => fieldOf(term) === field)
      .map((term) => term.slice(field.length + 1))
      .join(',');
  return (
    rewritten('A field name must be followed by a colon.', (term) => term.replace(withoutColon, '$1:')) ??
    rewritten('Text before a colon is searched as text unless it is a field name.', (term) =>
      term.replace(/^(-?)([a-z]+):/i, (all, minus: string, name: string) => {
        const meant = names.split('|').includes(name.toLowerCase())
          ? undefined
          : fields.find((field) => isTypo(name.toLowerCase(), field.name));
        return meant ? `${minus}${meant.name}:` : all;
      }),
    ) ??
    rewritten('To filter by state or decision, add the field name.', (term) => {
      const field = fields.find(({ values }) => values?.includes(term.toLowerCase()));
      return field ? `${field.name}:${term}` : term;
    }) ??
    rewritten('A row must match every term. Separate alternatives with commas.', (term, index) => {
      const field = fieldOf(term);
      if (!field) return /^(AND|OR)$/.test(term) ? '' : term;
      return terms.findIndex((other) => fieldOf(other) === field) === index ? `${field}:${valuesOf(field)}` : '';
    }) ??
    rewritten(
      'The `key:` prefix finds exact matches only. Search without it to include partial matches and job IDs.',
      (term) =>
        term.replace(/^key:("[^"]+"|[^=*,'"‘“][^*,]*)$/i, (_, key: string) =>
          /^[^"].*:/.test(key) ? `"${key}"` : key,
        ),
    ) ??
    rewritten('A field filter matches the whole value. Use wildcards for a partial match.', (term) =>
      term.replace(/^(queue|name|error|client):("[^"]+"|[^=*,'"‘“][^*,]*)$/i, '$1:*$2*'),
    ) ??
    rewritten('This text starts with a field name. Put it in quotes to search for it as text.', (term) =>
      term.replace(/^(id|job|owner|run|replay):[^"*,=<>]+$/i, '"$&"'),
    )
  );
}
