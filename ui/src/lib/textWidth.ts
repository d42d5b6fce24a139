// Estimates the size of text in the bundled fonts, so that tables can size columns and rows without reading the layout.

/** The advance of one character of 12px JetBrains Mono, in px. */
const MONO_PX = 7.25;

/** The advances of ASCII 32 to 126 in 13px Inter with tabular figures, in tenths of a pixel. */
const SANS_TENTHS = [
  35, 38, 61, 83, 84, 128, 84, 39, 51, 51, 85, 85, 35, 85, 35, 47, 85, 85, 85, 85, 85, 85, 85, 85, 85, 85, 35, 35, 85,
  85, 85, 67, 126, 90, 86, 95, 94, 79, 77, 97, 97, 35, 75, 88, 74, 118, 98, 100, 83, 100, 84, 84, 84, 97, 90, 129, 89,
  89, 82, 51, 47, 51, 62, 60, 42, 73, 80, 75, 80, 76, 49, 80, 77, 32, 32, 72, 32, 114, 77, 78, 80, 80, 49, 69, 43, 77,
  74, 107, 71, 74, 72, 51, 44, 51, 85,
];
/** East Asian characters, symbols and emoji come from a fallback font, and start at this code unit. */
const WIDE_FROM = 0x2e80;
const WIDE_PX = 13;
const SPACE_PX = 3.1;
const ELLIPSIS = 0x2026;

/** Returns the width of body text, in px. */
export function textWidth(text: string): number {
  let width = 0;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    width += code >= WIDE_FROM ? WIDE_PX : (SANS_TENTHS[code - 32] ?? (code === ELLIPSIS ? 113 : 85)) / 10;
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
    used += SPACE_PX;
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
