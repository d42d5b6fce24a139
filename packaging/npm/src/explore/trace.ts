// What happened in one order.
import type { Job } from './bullmq.js';
import type { Order, Point } from './order.js';

export type Step =
  | { kind: 'call'; site: string; text: string }
  | { kind: 'add'; site: string; job: Job }
  | { kind: 'job'; job: Job; text: string }
  | { kind: 'skip'; ms: number; isBetweenCalls: boolean };

/** The effect of a choice. */
export interface Deviation {
  /** Completes "The test fails if …". */
  condition: string;
  /** `none` if there was no job to run, `blocked` if `handlerTimeout` or `maxGap` ended the pause, and `unawaited` if the caller went on. */
  effect: 'applied' | 'none' | 'blocked' | 'unawaited';
  /** The choices at which the workers could have stopped earlier. */
  stops: string[];
}

export class Trace {
  readonly steps: Step[] = [];
  readonly points: Point[] = [];
  readonly deviations = new Map<string, Deviation>();
  hasFailedAdd = false;
  readonly #counts = new Map<string, number>();
  /** Where the steps of each point begin. They include the point's own call. */
  readonly #firstSteps = new Map<string, number>();

  constructor(readonly order: Order) {}

  hasCallAfter(point: string): boolean {
    return this.steps.slice(this.#firstSteps.get(point)).filter((step) => 'site' in step).length > 1;
  }

  /** Returns whether the work that a point added was added again later. */
  isAddedAgain(name: string): boolean {
    const [point, ...later] = this.points.slice(this.points.findIndex((point) => point.name === name));
    return later.some(({ identities }) => identities.some((identity) => point?.identities.includes(identity)));
  }

  /** Returns whether the body inspected a queue after its last add, so that it expects unfinished jobs. */
  endsWithRead(): boolean {
    const calls = this.steps.filter((step) => 'site' in step);
    const last = calls.at(-1);
    return last?.kind === 'call' && last.text.includes('() returned ');
  }

  /** Records a point, and returns it with the order's choice. */
  reach(site: string, kind: Point['kind']): { point: Point; count: number; choice: string | undefined } {
    const count = (this.#counts.get(site) ?? 0) + 1;
    this.#counts.set(site, count);
    const point: Point = { name: `${site}#${count}`, kind, identities: [], queues: [] };
    this.points.push(point);
    this.#firstSteps.set(point.name, this.steps.length);
    return { point, count, choice: this.order.get(point.name) };
  }
}
