// Groups the loaded rows of a list under headings.
import { count } from './format';
import type { Heading } from './table';

export interface Section {
  /** Sections are shown in ascending order of rank. */
  rank: number;
  title: string;
  hint: string;
  /** Marks the section that the server sorts last. Once one of its rows is loaded, all other sections are complete. */
  isRest?: boolean;
}

/**
 * Sorts rows by section, and returns the headings by row index. A list of only ordinary rows has no heading.
 * `isRemoved` marks the rows that stay visible briefly although `total` no longer includes them.
 */
export function groupRows<Row>(
  loaded: Row[],
  sectionOf: (row: Row) => Section,
  total: number,
  isRemoved: (row: Row) => boolean = () => false,
): { rows: Row[]; headings: Map<number, Heading> } {
  const groups = new Map<Section, Row[]>();
  for (const row of loaded) {
    const section = sectionOf(row);
    const group = groups.get(section);
    if (group) group.push(row);
    else groups.set(section, [row]);
  }
  const sections = [...groups].sort(([a], [b]) => a.rank - b.rank);
  const hasRest = sections.some(([section]) => section.isRest);
  const headings = new Map<number, Heading>();
  if (hasRest && sections.length === 1) return { rows: loaded, headings };
  const isComplete = hasRest || loaded.filter((row) => !isRemoved(row)).length >= total;
  let index = 0;
  let counted = 0;
  for (const [{ title, hint, isRest }, rows] of sections) {
    const size = isRest ? Math.max(0, total - counted) : rows.filter((row) => !isRemoved(row)).length;
    headings.set(index, { title, hint, count: isComplete ? count(size) : '' });
    index += rows.length;
    counted += size;
  }
  return { rows: sections.flatMap(([, rows]) => rows), headings };
}
