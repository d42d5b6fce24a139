// Which rows of a table are selected. Rows are kept as they were when they were selected: an action on them names what the
// user saw, also after they scrolled away. "All that match" is a state of its own; the broker then says which they are.
import { count } from './format';

export class Selection<Row> {
  private chosen = $state.raw<ReadonlyMap<string, Row>>(new Map());
  /** Whether everything that the filter lets through is selected, loaded or not. */
  all = $state(false);
  /** Whether it is known how many rows the filter lets through. */
  counted = $state(true);
  /** Where a range starts. */
  private anchor: string | null = null;

  constructor(readonly keyOf: (row: Row) => string) {}

  get rows(): Row[] {
    return [...this.chosen.values()];
  }

  get any(): boolean {
    return this.all || this.chosen.size > 0;
  }

  /** How many of `total` matching rows are selected; `all` of them where nobody has counted these. */
  count(total: number): string {
    if (this.all && !this.counted) return 'all';
    return count(this.all ? total : this.chosen.size);
  }

  /** Whether there can be more than one. */
  isMany(total: number): boolean {
    return this.all ? total > 1 || !this.counted : this.chosen.size > 1;
  }

  has(key: string): boolean {
    return this.all || this.chosen.has(key);
  }

  /** Selects or deselects one of the loaded `rows`. If all matches were selected, only the other loaded rows stay selected. */
  toggle(rows: Row[], row: Row): void {
    if (this.all) this.set(rows);
    const key = this.keyOf(row);
    const next = new Map(this.chosen);
    if (!next.delete(key)) next.set(key, row);
    this.chosen = next;
    this.anchor = key;
  }

  /** Selects from where the last choice was made to `row`. */
  range(rows: Row[], row: Row): void {
    this.set(this.span(rows, row));
  }

  /** Gives the rows from the last choice to `row` the opposite of its state, and leaves the other rows as they are. */
  toggleRange(rows: Row[], row: Row): void {
    if (this.all) this.set(rows);
    const isSelected = this.has(this.keyOf(row));
    const next = new Map(this.chosen);
    for (const other of this.span(rows, row)) {
      if (isSelected) next.delete(this.keyOf(other));
      else next.set(this.keyOf(other), other);
    }
    this.chosen = next;
    this.anchor = this.keyOf(row);
  }

  /** Returns the rows from the last choice to `row`, and makes `row` the last choice if there is none. */
  private span(rows: Row[], row: Row): Row[] {
    const to = rows.indexOf(row);
    const anchored = rows.findIndex((other) => this.keyOf(other) === this.anchor);
    const from = anchored < 0 ? to : anchored;
    this.anchor = this.keyOf(rows[from]!);
    return rows.slice(Math.min(from, to), Math.max(from, to) + 1);
  }

  /** Selects these rows only; where a range starts stays. */
  set(rows: Row[]): void {
    this.chosen = new Map(rows.map((row) => [this.keyOf(row), row]));
    this.all = false;
  }

  /** Deselects the rows that are not among `rows`. */
  keepOnly(rows: Row[]): void {
    if (this.any) this.set(rows.filter((row) => this.chosen.has(this.keyOf(row))));
  }

  /** Selects every match, including those that are not loaded. */
  setAll(rows: Row[], total: number): void {
    this.set(rows);
    this.all = total > rows.length || !this.counted;
  }

  /** The first time the rows that are loaded, then all that match. */
  more(rows: Row[]): void {
    const loaded = rows.length > 0 && rows.every((row) => this.chosen.has(this.keyOf(row)));
    if (loaded) this.all = true;
    else this.set(rows);
  }

  clear(): void {
    if (!this.any) return;
    this.chosen = new Map();
    this.all = false;
    this.anchor = null;
  }
}
