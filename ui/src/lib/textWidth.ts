// Estimates the size of text in the bundled fonts, so that tables can size columns and rows without reading the layout.

/** The advance of one character of 12px JetBrains Mono, in px. */
export const MONO_PX = 7.25;

/** Advances of the printable ASCII characters in 13px Inter, in px, rounded up. */
const SANS_PX = Array.from({ length: 127 }, (_, code) => {
  const character = String.fromCharCode(code);
  if (/[ ijlI.,:;!'|]/.test(character)) return 3.7;
  if (/[frt()[\]/1"-]/.test(character)) return character === '1' ? 8.4 : 5.2;
  if (/[mwMW@%]/.test(character)) return 11.8;
  return /[a-z]/.test(character) ? 7.7 : 8.7;
});
/** East Asian characters, symbols and emoji come from a fallback font, and start at this code unit. */
const WIDE_FROM = 0x2e80;
const WIDE_PX = 13;
const ELLIPSIS = 0x2026;

/** Returns the width of body text, in px. */
export function textWidth(text: string): number {
  let width = 0;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    width += SANS_PX[code] ?? (code >= WIDE_FROM || code === ELLIPSIS ? WIDE_PX : 8);
  }
  return Math.ceil(width);
}

/** Returns the width of monospaced text, in px. */
export function monoWidth(text: string): number {
  let width = 0;
  for (let at = 0; at < text.length; at += 1) width += text.charCodeAt(at) >= WIDE_FROM ? WIDE_PX : MONO_PX;
  return Math.ceil(width);
}

/** Returns the width of a sentence whose code is between backticks, in px. */
export function sentenceWidth(sentence: string): number {
  return sentence.split('`').reduce((sum, part, at) => sum + (at % 2 === 1 ? monoWidth(part) : textWidth(part)), 0);
}

/** Removes the backticks that mark code in a sentence, for a tooltip. A single one belongs to the text. */
export function plainText(sentence: string): string {
  const parts = sentence.split('`');
  return parts.length % 2 === 1 ? parts.join('') : sentence;
}

/** Returns the number of lines that a sentence wraps to in `width` px. */
export function lineCount(sentence: string, width: number): number {
  if (sentenceWidth(sentence) <= width) return 1;
  let [lines, used, isCode] = [1, 0, false];
  for (const word of sentence.split(' ')) {
    const size = sentenceWidth(isCode ? `\`${word}` : word);
    if (word.split('`').length % 2 === 0) isCode = !isCode;
    if (used > 0 && used + size > width) [lines, used] = [lines + 1, 0];
    for (used += size; used > width; used -= width) lines += 1;
    used += textWidth(' ');
  }
  return lines;
}

/** Shortens monospaced text to `width` px by cutting its middle. Related IDs differ at the end, so that is kept first. */
export function cutToWidth(text: string, endsAt: number, width: number): string {
  if (monoWidth(text) <= width) return text;
  const [head, end] = [Array.from(text.slice(0, endsAt)), Array.from(text.slice(endsAt))];
  let room = width - MONO_PX - monoWidth(end.join(''));
  while (room < 0 && end.length > 1) room += monoWidth(end.shift() ?? '') - 1;
  let kept = '';
  for (const character of head) {
    if (monoWidth(kept + character) > room) break;
    kept += character;
  }
  return `${kept}…${end.join('')}`;
}
