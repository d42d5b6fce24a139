// The actions on a whole flow. They are offered only where the server's details of a row list them.
import { ask } from '../lib/live.svelte';
import { plannedChange } from '../lib/plannedChange.svelte';
import type { RowAction } from '../lib/rowActions.svelte';

/** `jobId` returns one of the flow's jobs. */
export function removeFlowAction<Row>(jobId: (row: Row) => string): RowAction<Row> {
  const run = (row: Row) => {
    const id = jobId(row);
    plannedChange.pending = {
      title: 'Remove the whole flow?',
      verb: 'Remove flow',
      danger: true,
      testid: 'flow.remove',
      load: async () => [await ask({ type: 'removeFlowPreview', id }), { type: 'removeFlow', id }],
    };
  };
  const id = 'removeFlow';
  return {
    id,
    label: 'Remove flow…',
    icon: 'trash',
    danger: true,
    changes: true,
    can: id,
    needs: id,
    group: 2,
    onlyIfListed: true,
    run,
  };
}

/** `addSeq` returns one of the flow's adds. */
export function replayFlowAction<Row>(addSeq: (row: Row) => Promise<number | null> | number): RowAction<Row> {
  const run = (row: Row) => {
    plannedChange.pending = {
      title: 'Replay the whole flow?',
      verb: 'Replay flow',
      danger: false,
      testid: 'flow.replay',
      load: async () => {
        const seq = await addSeq(row);
        if (seq === null) throw new Error('The flow is no longer in the add log.');
        return [await ask({ type: 'replayFlowPreview', seq }), { type: 'replayFlow', seq }];
      },
    };
  };
  const id = 'replayFlow';
  return { id, label: 'Replay flow…', icon: 'plus', changes: true, can: id, needs: 'replay', onlyIfListed: true, run };
}
