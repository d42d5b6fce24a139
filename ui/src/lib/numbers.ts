// Parses numbers as people type them. Text with more than one possible meaning is never guessed.

const GROUPED = /^[1-9]\d{0,2}([\s,._'’])\d{3}(?:\1\d{3})*$/;

/** Removes thousands separators. Returns null unless the text is an integer with correctly placed separators. */
export function ungrouped(text: string): string | null {
  return /^\d+$/.test(text) || GROUPED.test(text) ? text.replace(/\D/g, '') : null;
}

/** Parses an integer such as `-5` or `10,000`. Rejects `1.000`, where the point may be a decimal point. */
export function parseInteger(text: string): number | null {
  const [, sign = '', rest = ''] = /^([+-]?)([^.]*)$/.exec(text.trim()) ?? [];
  const value = Number(sign + (ungrouped(rest) ?? 'NaN'));
  return Number.isSafeInteger(value) ? value : null;
}
