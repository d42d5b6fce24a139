// A JSON text as a tree that keeps what `JSON.parse` would lose: numbers as they are written, members in their order, and the
// objects by which the broker names what JSON cannot say.

export type Literal =
  | { kind: 'null' }
  | { kind: 'bool'; value: boolean }
  | { kind: 'number'; text: string }
  | { kind: 'string'; value: string }
  | { kind: 'list'; items: Literal[] }
  | { kind: 'object'; members: [string, Literal][] }
  | { kind: 'bytes'; base64: string }
  /** What no client's language writes simply: an extension, a text that is not UTF-8, keys that are not text. */
  | { kind: 'other'; text: string };

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const STRING = /"(?:[^"\\\u0000-\u001f]|\\(?:["\\/bfnrt]|u[0-9a-fA-F]{4}))*"/y;
const SPACE = /[ \t\n\r]*/y;

/** Parses JSON, or throws a `SyntaxError`. Without `tags`, objects such as `{"$bytes": …}` stay ordinary objects. */
export function parseLiteral(text: string, { tags = true } = {}): Literal {
  const reader = new Reader(text, tags);
  const value = reader.value();
  reader.end();
  return value;
}

class Reader {
  private at = 0;
  constructor(
    private readonly text: string,
    private readonly tags: boolean,
  ) {}

  value(): Literal {
    this.match(SPACE);
    const start = this.at;
    switch (this.text[this.at]) {
      case '{':
        if (!this.tags) return { kind: 'object', members: this.object() };
        return tagged(this.object(), () => this.text.slice(start, this.at));
      case '[':
        return { kind: 'list', items: this.several('[', ']', () => this.value()) };
      case '"':
        return { kind: 'string', value: this.string() };
      case 't':
        return this.word('true', { kind: 'bool', value: true });
      case 'f':
        return this.word('false', { kind: 'bool', value: false });
      case 'n':
        return this.word('null', { kind: 'null' });
      default: {
        const number = this.match(NUMBER);
        if (!number) this.fail();
        return { kind: 'number', text: number };
      }
    }
  }

  end(): void {
    this.match(SPACE);
    if (this.at < this.text.length) this.fail();
  }

  private object(): [string, Literal][] {
    return this.several('{', '}', () => {
      this.match(SPACE);
      const key = this.string();
      this.match(SPACE);
      this.eat(':');
      return [key, this.value()];
    });
  }

  private several<T>(open: string, close: string, one: () => T): T[] {
    const items: T[] = [];
    this.eat(open);
    this.match(SPACE);
    if (this.text[this.at] === close) {
      this.at += 1;
      return items;
    }
    for (;;) {
      items.push(one());
      this.match(SPACE);
      if (this.text[this.at] === close) break;
      this.eat(',');
    }
    this.at += 1;
    return items;
  }

  private string(): string {
    const text = this.match(STRING);
    if (!text) this.fail();
    return JSON.parse(text) as string;
  }

  private word(word: string, value: Literal): Literal {
    if (!this.text.startsWith(word, this.at)) this.fail();
    this.at += word.length;
    return value;
  }

  private eat(character: string): void {
    if (this.text[this.at] !== character) this.fail();
    this.at += 1;
  }

  private match(pattern: RegExp): string {
    pattern.lastIndex = this.at;
    const found = pattern.exec(this.text)?.[0] ?? '';
    this.at += found.length;
    return found;
  }

  private fail(): never {
    throw new SyntaxError(`Invalid JSON at character ${this.at + 1}`);
  }
}

function tagged(members: [string, Literal][], text: () => string): Literal {
  const [first, second] = members;
  if (!first || second) return { kind: 'object', members };
  const [name, value] = first;
  if (name === '$bytes') return { kind: 'bytes', base64: padded(value) };
  if (name === '$number') return { kind: 'number', text: named(value) };
  return ['$ext', '$text', '$map'].includes(name) ? { kind: 'other', text: text() } : { kind: 'object', members };
}

/** Programs have this text in them as it is, so it is what the broker takes and nothing else. */
function padded(value: Literal): string {
  const digits = value.kind === 'string' ? /^([A-Za-z0-9+/]*)=*$/.exec(value.value)?.[1] : undefined;
  if (digits === undefined || digits.length % 4 === 1) throw new SyntaxError('`$bytes` must be a base64 string');
  return digits.padEnd(Math.ceil(digits.length / 4) * 4, '=');
}

function named(value: Literal): string {
  if (value.kind === 'string' && ['NaN', 'Infinity', '-Infinity'].includes(value.value)) return value.value;
  throw new SyntaxError('`$number` must be "NaN", "Infinity" or "-Infinity"');
}

/** A value of the window as a literal. Members that are not given are left out. */
export function literal(value: unknown): Literal {
  if (value === null) return { kind: 'null' };
  if (typeof value === 'boolean') return { kind: 'bool', value };
  if (typeof value === 'number') return { kind: 'number', text: String(value) };
  if (typeof value === 'string') return { kind: 'string', value };
  if (Array.isArray(value)) return { kind: 'list', items: value.map(literal) };
  const members = Object.entries(value as object).filter(([, member]) => member !== undefined);
  return { kind: 'object', members: members.map(([name, member]) => [name, literal(member)]) };
}
