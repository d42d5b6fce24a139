// Which rows of a flow's tree are shown: a few children of each job, and always the way to the job that is open.
import type { FlowJob } from '../bindings/FlowJob';

export interface FlowRow {
  job: FlowJob;
  depth: number;
  /** For a row that stands for the other children of `job`: these. */
  hidden?: FlowJob[];
}

/** Children that are shown at first, and how many more at each press. */
const FIRST = 6;
const MORE = 100;

/** `presses` says how often more children of a job were asked for. */
export function flowRows(jobs: FlowJob[], open: string, presses: ReadonlyMap<string, number>): FlowRow[] {
  const childrenOf = (job: FlowJob) => job.children.flatMap((at) => jobs[at] ?? []);
  const way = new Set<FlowJob>();
  for (const job of [...jobs].reverse()) {
    if (job.id === open || childrenOf(job).some((child) => way.has(child))) way.add(job);
  }
  const rows: FlowRow[] = [];
  const nested = new Set(jobs.flatMap((job) => job.children));
  const ahead: FlowRow[] = jobs
    .filter((_, at) => !nested.has(at))
    .map((job) => ({ job, depth: 0 }))
    .reverse();
  for (let row = ahead.pop(); row; row = ahead.pop()) {
    rows.push(row);
    if (row.hidden) continue;
    const [children, depth] = [childrenOf(row.job), row.depth + 1];
    const most = (way.has(row.job) || depth <= 2 ? FIRST : 0) + MORE * (presses.get(row.job.id) ?? 0);
    const isShown = (child: FlowJob, at: number) => at < most || way.has(child);
    const hidden = children.filter((child, at) => !isShown(child, at));
    if (hidden.length > 0) ahead.push({ job: row.job, depth, hidden });
    for (const job of children.filter(isShown).reverse()) ahead.push({ job, depth });
  }
  return rows;
}
