// Splits JSON and short programs into colored tokens. The editor's parser is too large to load for read-only text.

export type Language = 'json' | 'typescript' | 'python' | 'rust' | 'shell';
export type TokenKind = 'plain' | 'comment' | 'property' | 'string' | 'keyword' | 'number' | 'call';

export interface Token {
  kind: TokenKind;
  text: string;
}

/** Text after this many tokens stays plain, which limits the number of elements on the page. */
export const TOKENS_MAX = 4_000;

const DOUBLE_QUOTED = String.raw`"(?:[^"\\\n]|\\.)*"?`;
const SINGLE_QUOTED = String.raw`'(?:[^'\\\n]|\\.)*'?`;
const NUMBER = String.raw`-?\b\d[\w.]*(?:(?:[+-])\d+)?`;
const CALL = String.raw`\b[A-Za-z_]\w*(?=!?\()`;
const words = (list: string): string => String.raw`\b(?:${list.replaceAll(' ', '|')})\b`;

/** Each language's patterns, in order of precedence. */
const PATTERNS: Record<Language, Partial<Record<TokenKind, string>>> = {
  json: { string: DOUBLE_QUOTED, keyword: words('true false null'), number: NUMBER },
  typescript: {
    comment: '//.*',
    string: `${DOUBLE_QUOTED}|${SINGLE_QUOTED}`,
    keyword: words('import from export const let new await async function return for of if true false null'),
    number: NUMBER,
    call: CALL,
  },
  python: {
    comment: '#.*',
    string: `${DOUBLE_QUOTED}|${SINGLE_QUOTED}`,
    keyword: words('import from def return for in if with as True False None'),
    number: NUMBER,
    call: CALL,
  },
  rust: {
    comment: '//.*',
    string: DOUBLE_QUOTED,
    keyword: words('use let mut fn return for in if true false'),
    number: NUMBER,
    call: CALL,
  },
  shell: { comment: '^ *#.*', string: `${DOUBLE_QUOTED}|'[^']*'?` },
};

/** Returns tokens whose texts add up to `source`, even if it is invalid or truncated. */
export function highlight(source: string, language: Language): Token[] {
  const patterns = Object.entries(PATTERNS[language]) as [TokenKind, string][];
  const scanner = new RegExp(patterns.map(([, pattern]) => `(${pattern})`).join('|'), 'gm');
  const tokens: Token[] = [];
  let end = 0;
  for (const match of source.matchAll(scanner)) {
    if (tokens.length >= TOKENS_MAX) break;
    if (match.index > end) tokens.push({ kind: 'plain', text: source.slice(end, match.index) });
    end = match.index + match[0].length;
    const kind = patterns.find((_, index) => match[index + 1] !== undefined)?.[0] ?? 'plain';
    const isProperty = language === 'json' && kind === 'string' && source[end] === ':';
    tokens.push({ kind: isProperty ? 'property' : kind, text: match[0] });
  }
  if (end < source.length) tokens.push({ kind: 'plain', text: source.slice(end) });
  return tokens;
}
