// Line by line difference of two texts, for comparing an add's payload with its owner's.
// Quadratic in the number of lines that differ, hence the bound; past it the caller shows the texts whole.

export interface DiffLine {
  kind: 'same' | 'left' | 'right';
  text: string;
}

/** Lines of each text that are still compared. */
export const DIFF_LINES_MAX = 600;

/** The lines of `left` and `right` in one list, or null when the texts are too long. */
export function diffLines(left: string, right: string): DiffLine[] | null {
  const a = left.split('\n');
  const b = right.split('\n');
  if (a.length > DIFF_LINES_MAX || b.length > DIFF_LINES_MAX) return null;
  // A field is the same whether or not another one follows it.
  const withoutComma = (line: string): string => line.replace(/,$/, '');
  const [fieldsA, fieldsB] = [a.map(withoutComma), b.map(withoutComma)];
  const common = longestCommon(fieldsA, fieldsB);
  const out: DiffLine[] = [];
  let i = 0;
  let j = 0;
  while (i < a.length || j < b.length) {
    if (i < a.length && j < b.length && fieldsA[i] === fieldsB[j]) {
      out.push({ kind: 'same', text: a[i]! });
      i += 1;
      j += 1;
    } else if (i < a.length && (j === b.length || common[i + 1]![j]! >= common[i]![j + 1]!)) {
      out.push({ kind: 'left', text: a[i]! });
      i += 1;
    } else {
      out.push({ kind: 'right', text: b[j]! });
      j += 1;
    }
  }
  return out;
}

/** `table[i][j]`: length of the longest common subsequence of `a` from `i` and `b` from `j`. */
function longestCommon(a: string[], b: string[]): number[][] {
  const table = Array.from({ length: a.length + 1 }, () => new Array<number>(b.length + 1).fill(0));
  for (let i = a.length - 1; i >= 0; i -= 1) {
    for (let j = b.length - 1; j >= 0; j -= 1) {
      table[i]![j] = a[i] === b[j] ? table[i + 1]![j + 1]! + 1 : Math.max(table[i + 1]![j]!, table[i]![j + 1]!);
    }
  }
  return table;
}

/** The number of equal lines that are shown on each side of a difference. */
const CONTEXT_LINES = 3;

/** Replaces each run of equal lines that is far from any difference with its length. */
export function collapse(lines: DiffLine[]): (DiffLine | number)[] {
  const isNear = (at: number) =>
    lines.slice(Math.max(0, at - CONTEXT_LINES), at + CONTEXT_LINES + 1).some((line) => line.kind !== 'same');
  const shown: (DiffLine | number)[] = [];
  let far: DiffLine[] = [];
  const flush = () => shown.push(...(far.length > CONTEXT_LINES ? [far.length] : far));
  lines.forEach((line, at) => {
    if (!isNear(at)) return void far.push(line);
    flush();
    far = [];
    shown.push(line);
  });
  flush();
  return shown;
}
