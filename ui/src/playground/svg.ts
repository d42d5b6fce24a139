// Builds SVG markup. Attribute values and text are always escaped.
import { visible } from '../lib/format';
import { columns } from './labels';

export type Attributes = Record<string, string | number | undefined>;

/** The width of an average character in a wide sans-serif font, as a fraction of the font size. */
const CHARACTER_EM = 0.56;
/** Characters that XML forbids, besides the control characters that `visible` replaces. */
const NOT_XML = /[\p{Surrogate}\ufffe\uffff]/gu;

export function escaped(text: string): string {
  return visible(text)
    .replace(NOT_XML, '\ufffd')
    .replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);
}

/** Returns an element. `children` are markup, so pass text through `escaped` or use `text`. */
export function element(name: string, attributes: Attributes, ...children: string[]): string {
  const written = Object.entries(attributes).map(([key, value]) => {
    if (value === undefined) return '';
    return ` ${key}="${typeof value === 'number' ? Math.round(value * 100) / 100 : escaped(value)}"`;
  });
  return `<${name}${written.join('')}${children.length > 0 ? `>${children.join('')}</${name}>` : '/>'}\n`;
}

export function text(content: string, attributes: Attributes): string {
  return element('text', attributes, escaped(content));
}

/** Breaks a text into lines of at most `max` columns, at spaces where possible. */
export function wrapped(content: string, max: number): string[] {
  const lines = [''];
  for (const word of content.split(' ')) {
    const line = lines.at(-1) ?? '';
    if (line && columns(`${line} ${word}`) > max) lines.push('');
    else if (line) lines[lines.length - 1] += ' ';
    for (const character of word) {
      if (columns(lines.at(-1) + character) > max) lines.push('');
      lines[lines.length - 1] += character;
    }
  }
  return lines;
}

/** A column of paragraphs that grows downward from `y`. SVG has no line wrapping of its own. */
export class Column {
  markup = '';

  constructor(
    private readonly x: number,
    public y: number,
    private readonly width: number,
  ) {}

  add(content: string, size: number, fill: string, bold = false): this {
    const max = Math.floor(this.width / (size * CHARACTER_EM * (bold ? 1.15 : 1)));
    for (const line of wrapped(content, max)) {
      const style = { 'font-size': size, 'font-weight': bold ? 'bold' : undefined, fill };
      this.markup += text(line, { x: this.x, y: this.y + size, ...style });
      this.y += size * 1.3;
    }
    this.y += size * 0.3;
    return this;
  }
}
