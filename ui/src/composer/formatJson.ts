// Lays a JSON text out over lines without touching anything else: numbers, escapes and the order of members stay as written.

export const jsonTokens = (text: string): string[] => text.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g) ?? [];

/** The text with two spaces per level; null when it is not JSON. */
export function formatJson(text: string): string | null {
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  const tokens = jsonTokens(text);
  let out = '';
  let depth = 0;
  const line = () => `\n${'  '.repeat(depth)}`;
  tokens.forEach((token, at) => {
    const before = tokens[at - 1] ?? '';
    if (token === '}' || token === ']') {
      depth -= 1;
      out += before === '{' || before === '[' ? token : line() + token;
    } else if (token === ',') out += token;
    else if (token === ':') out += ': ';
    else {
      if (before === '{' || before === '[' || before === ',') out += line();
      out += token;
    }
    if (token === '{' || token === '[') depth += 1;
  });
  return out;
}

/** Returns why a payload is not valid JSON, or null if it is. */
export function payloadError(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch (reason) {
    return `The payload is not valid JSON: ${reason instanceof Error ? reason.message : String(reason)}`;
  }
}
