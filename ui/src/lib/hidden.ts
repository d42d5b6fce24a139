// Characters that nobody sees, or that change how their neighbours are read: control characters, marks of direction, separators
// of lines, fillers, tags. Line ends and tabs are not among them. `crates/hidden-chars/src/lib.rs` has the same list.
export const HIDDEN =
  /[\u007f-\u009f\u00ad\u034f\u061c\u115f\u1160\u200b-\u200f\u2028-\u202e\u2060-\u206f\u3164\ufeff\uffa0\ufff9-\ufffb\u{e0000}-\u{e007f}]/gu;

/** What may stand on both sides of a joiner: letters of the scripts that are written joined, and emoji. */
const JOINED = /^[\u0600-\u1cff\u2190-\u2bff\ufe0f\u{10a00}-\u{11fff}\u{1f000}-\u{1faff}]$/u;
/** A flag is spelled in tags behind this one. */
const FLAG = '\u{1f3f4}';

/** Whether the hidden character at a place belongs to how its neighbours are written, as in Persian words and joined emoji. */
export function isJoint(text: string, at: number): boolean {
  const before = Array.from(text.slice(Math.max(0, at - 2), at)).at(-1) ?? '';
  const code = text.codePointAt(at) ?? 0;
  if (code >= 0xe0000) return before === FLAG || (before.codePointAt(0) ?? 0) >= 0xe0000;
  const after = String.fromCodePoint(text.codePointAt(at + 1) ?? 0);
  return (code === 0x200c || code === 0x200d) && JOINED.test(before) && JOINED.test(after);
}
