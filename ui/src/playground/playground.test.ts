// The playground's screen: what it sends, that it looks only while the clock runs, and that it works without a mouse.
import { cleanup, fireEvent, render, screen, waitFor, within } from '@testing-library/svelte';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import App from '../App.svelte';
import type { LaneStrategy } from '../bindings/LaneStrategy';
import type { PlaygroundAction } from '../bindings/PlaygroundAction';
import type { PlaygroundView } from '../bindings/PlaygroundView';
import { composer } from '../lib/composer.svelte';
import { toasts } from '../lib/toasts.svelte';
import { HostError } from '../platform';
// The app loads this screen lazily. Importing it here keeps its compilation out of the first test's timeout.
import '../screens/Playground.svelte';
import { FakeHost } from '../test/fakeHost';
import { laneSpec, playLane, playRun, playScenario, playView, RULE_SETS } from '../test/playground';
import { setupUser } from '../test/user';
import { play } from './play.svelte';
import { sharedScenario, sharingWarning, withLanes } from './share';
import { draftOf, withRules } from './strategies';

const other = playScenario({ id: 'double-click', title: 'Double click on Pay', text: ['One.', 'Two.', 'Three.'] });
const created = {
  t: 300,
  v: 1,
  decision: 'created' as const,
  chip: 'created' as const,
  warn: false,
  why: 'Created. No live job held `my-key`.',
  reason: 'No live job held `my-key`.',
  job: 'a',
  follows: false,
};
const returned = {
  ...created,
  t: 900,
  v: 2,
  decision: 'existing.key' as const,
  chip: 'returned' as const,
  why: 'Returned the owner.',
  reason: 'Returned the owner.',
};
let view: PlaygroundView;
let host: FakeHost;

beforeEach(() => {
  sessionStorage.clear();
  localStorage.clear();
  location.hash = '#/playground';
  play.run = null;
  play.view = null;
  play.lane = null;
  play.files.list = [];
  play.edits.list = [];
  const lanes = [playLane({ adds: [created, returned], held: 1 }), playLane({ title: 'replace', ready: 1 })];
  view = playView({ run: playRun({ lanes, newestV: 2 }) });
  host = new FakeHost({
    scenarios: () => ({ scenarios: [other, playScenario()], ruleSets: RULE_SETS }),
    playground: () => view,
  });
});
afterEach(cleanup);

const acts = () => host.sent('playground').map((request) => request.act);
const done = (name: PlaygroundAction['do']) => acts().filter((act) => act.do === name);

async function open() {
  render(App);
  await screen.findAllByTestId('playground.lane');
  await waitFor(() => expect(location.hash).toContain('s=custom'));
}

it('works by keys alone, and never while something is typed', async () => {
  const user = setupUser();
  await open();
  await user.keyboard(' sw0');
  await user.keyboard('2');
  await user.keyboard('cf');
  await waitFor(() => expect(done('work')).toHaveLength(3));
  expect(acts().slice(1)).toEqual([
    { do: 'add', v: null, key: null, queue: null },
    { do: 'step' },
    { do: 'work', lane: null, what: 'pickUp' },
    { do: 'reset' },
    { do: 'work', lane: 1, what: 'complete' },
    { do: 'work', lane: 1, what: 'fail' },
  ]);
  await user.type(screen.getByTestId('playground.key'), 's w0');
  expect(acts()).toHaveLength(7);
  await user.keyboard('{Escape}');
});

it('sends what is written beside the button', async () => {
  const user = setupUser();
  await open();
  await user.type(screen.getByTestId('playground.v'), '7');
  await user.type(screen.getByTestId('playground.key'), 'other');
  await user.type(screen.getByTestId('playground.queue'), 'mail');
  await user.click(screen.getByTestId('playground.add'));
  await waitFor(() => expect(done('add')).toEqual([{ do: 'add', v: 7, key: 'other', queue: 'mail' }]));
  await user.clear(screen.getByTestId('playground.v'));
  await user.type(screen.getByTestId('playground.v'), 'x');
  await user.click(screen.getByTestId('playground.add'));
  expect(toasts.list[0]?.text).toContain('The payload version must be');
  expect(done('add')).toHaveLength(1);
});

it('a button pressed with the mouse leaves Space to the add', async () => {
  const user = setupUser();
  await open();
  await user.click(screen.getByTestId('playground.reset'));
  await user.keyboard(' ');
  await waitFor(() => expect(done('add')).toHaveLength(1));
  expect(done('reset')).toHaveLength(1);
});

it('a held key adds no faster than the answers come', async () => {
  await open();
  let respond!: (view: PlaygroundView) => void;
  const response = new Promise<PlaygroundView>((resolve) => (respond = resolve));
  host.handlers.playground = (() => response) as never;
  for (let n = 0; n < 5; n += 1) await fireEvent.keyDown(document.body, { key: ' ', repeat: true });
  await waitFor(() => expect(done('add')).toHaveLength(1));
  respond(view);
  await waitFor(() => expect(play.isBusy).toBe(false));
  await fireEvent.keyDown(document.body, { key: ' ', repeat: true });
  await waitFor(() => expect(done('add')).toHaveLength(2));
});

it('G and its letter go elsewhere and touch no worker', async () => {
  // A chord expires if its second key is late.
  vi.useFakeTimers({ toFake: ['Date'] });
  const user = setupUser();
  await open();
  await user.keyboard('gc');
  await waitFor(() => expect(screen.getByTestId('screen').dataset.screen).toBe('clients'));
  expect(done('work')).toEqual([]);
  await user.keyboard('gp');
  await waitFor(() => expect(screen.getByTestId('screen').dataset.screen).toBe('playground'));
});

it('looks again only while the clock runs, and asks for the content only when it is new', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true });
  await open();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(acts()).toHaveLength(1);
  view = { ...view, clock: 'running', revision: 5 };
  await fireEvent.click(screen.getByTestId('playground.run'));
  view = { ...view, run: null, tMs: 800 };
  await waitFor(() => expect(done('look').length).toBeGreaterThan(3));
  expect(done('look').at(-1)).toEqual({ do: 'look', since: 5 });
  expect(screen.getAllByTestId('playground.lane')).toHaveLength(2);
  expect(screen.getByTestId('playground.run').textContent).toContain('Pause');
  view = { ...view, clock: 'done' };
  await waitFor(() => expect(screen.getByTestId('playground.run').textContent).toContain('Run'));
  const looks = done('look').length;
  await vi.advanceTimersByTimeAsync(2_000);
  expect(done('look').length).toBe(looks);
});

it('arrow keys walk through a picture and the sentence follows', async () => {
  const user = setupUser();
  await open();
  const [first, second] = screen.getAllByTestId('playground.picture');
  first!.focus();
  await user.keyboard('{ArrowRight}');
  const said = screen.getByTestId('playground.said');
  expect(said.textContent).toContain('No live job held');
  expect(said.textContent).toContain('t=0.3s');
  await user.keyboard('{ArrowRight}');
  expect(said.textContent).toContain('Returned the owner.');
  await user.keyboard('{ArrowDown}');
  await waitFor(() => expect(document.activeElement).toBe(second));
});

it('the same is there as a table', async () => {
  const user = setupUser();
  await open();
  await user.click(screen.getByTestId('playground.tables'));
  const [table] = await screen.findAllByTestId('playground.table');
  expect(within(table!).getAllByRole('row')).toHaveLength(3);
  expect(table!.textContent).toContain('deduplicated');
  expect(within(table!).getAllByRole('cell')[3]!.textContent).toBe('No live job held my-key.');
});

it('another strategy starts the run anew, with the window it needs', async () => {
  const user = setupUser();
  await open();
  for (const [lane, strategy] of [
    [1, 'jobId'],
    [0, 'extend'],
  ] as const) {
    screen.getAllByTestId('playground.strategy')[lane]!.focus();
    await user.keyboard('{Enter}');
    const options = await screen.findByTestId('playground.strategy.options');
    await fireEvent.pointerUp(options.querySelector(`[data-option="${strategy}"]`)!);
    await waitFor(() => expect(screen.queryByTestId('playground.strategy.options')).toBeNull());
  }
  const loaded = done('show').map((act) => act.do === 'show' && act.scenario.lanes);
  expect(loaded).toEqual([
    [laneSpec({ strategy: 'plain', ttlMs: null }), laneSpec({ strategy: 'jobId', ttlMs: null })],
    [laneSpec({ strategy: 'extend', ttlMs: 3_000 }), laneSpec({ strategy: 'plain', ttlMs: null })],
  ]);
});

it('a strategy is taken over into the composer', async () => {
  const user = setupUser();
  await open();
  screen.getAllByTestId('playground.lane.actions')[0]!.focus();
  await user.keyboard('{Enter}');
  await fireEvent.click(await screen.findByTestId('playground.lane.use'));
  expect(composer.open).toBe(true);
  expect(composer.draft).toMatchObject({ queue: 'playground', dedupId: 'my-key', ttlMs: null, replace: false });
  await user.keyboard(' ');
  expect(done('add')).toEqual([]);
  composer.open = false;
});

it('each strategy is the add that it stands for', () => {
  const draft = (strategy: LaneStrategy, ttlMs: number | null = null) =>
    draftOf(laneSpec({ strategy, ttlMs }), playScenario());
  expect(draft('none')).toMatchObject({ jobId: null, dedupId: null, dedupHash: false });
  expect(draft('jobId')).toMatchObject({ jobId: 'my-key', dedupId: null });
  expect(draft('ttl', 500)).toMatchObject({ dedupId: 'my-key', ttlMs: 500, extend: false, replace: false });
  expect(draft('extendReplace', 500)).toMatchObject({ extend: true, replace: true });
  expect(draft('hash')).toMatchObject({ dedupId: null, dedupHash: true });
  expect(draft('keepLast')).toMatchObject({ dedupId: 'my-key', keepLastIfActive: true });
});

it('switching to a system without the strategy keeps the key and its TTL', () => {
  const conveyor = RULE_SETS[1]!;
  expect(withRules(laneSpec({ strategy: 'extend', ttlMs: 500 }), conveyor)).toEqual(
    laneSpec({ rules: 'conveyor', strategy: 'plain', ttlMs: 500 }),
  );
  expect(withRules(laneSpec({ strategy: 'replace' }), conveyor).strategy).toBe('plain');
  expect(withRules(laneSpec({ strategy: 'jobId' }), conveyor).strategy).toBe('jobId');
});

it('a link opens its scenario', async () => {
  location.hash = '#/playground?s=double-click';
  host.handlers.playground = ({ act }) =>
    (view = act.do === 'show' ? playView({ run: playRun({}, act.scenario) }) : view);
  render(App);
  await waitFor(() => expect(done('show')).toEqual([{ do: 'show', scenario: other }]));
  await waitFor(() => expect(screen.getAllByTestId('playground.text')[0]!.textContent).toBe('One.'));
  expect(location.hash).toContain('s=double-click');
});

it('says what a refused file lacks, and keeps the run', async () => {
  await open();
  host.handlers.playground = ({ act }) => {
    if (act.do === 'open') throw new HostError('badRequest', 'Invalid scenario: EOF.');
    return view;
  };
  const file = new File(['{'], 'broken.json', { type: 'application/json' });
  await fireEvent.drop(screen.getByTestId('playground'), { dataTransfer: { files: [file] } });
  await waitFor(() => expect(toasts.list[0]?.text).toBe('Invalid scenario: EOF.'));
  expect(done('open')).toEqual([{ do: 'open', text: '{' }]);
  expect(screen.queryByTestId('playground.trouble')).toBeNull();
});

it('says when the program does not answer, and tries again', async () => {
  host.handlers.playground = () => {
    throw new HostError('unreachable', 'The broker does not answer.');
  };
  render(App);
  expect((await screen.findByTestId('playground.trouble')).textContent).toContain('The broker does not answer.');
  host.handlers.playground = () => view;
  await screen.findAllByTestId('playground.lane');
  expect(screen.queryByTestId('playground.trouble')).toBeNull();
});

it('what was done by hand is part of what is shared', () => {
  const played = [{ atMs: 200, act: { do: 'add' as const, v: 1, key: null, queue: null }, note: null }];
  expect(sharedScenario(playRun())).toEqual(playScenario());
  expect(sharedScenario(playRun({ played }))).toMatchObject({ id: 'my-custom', script: played, lengthMs: 3_200 });
});

it('keeps manual actions and the rest of the script when lanes change', () => {
  const add = (atMs: number) => ({ atMs, act: { do: 'add' as const, v: 1, key: null, queue: null }, note: null });
  const pull = (lane: number) => ({
    atMs: 200,
    act: { do: 'work' as const, what: 'pickUp' as const, lane },
    note: null,
  });
  const scenario = playScenario({ script: [add(100), add(900)], lengthMs: 1_000 });
  const run = playRun({ scenario, played: [add(100), pull(0), pull(1), pull(2)] });
  const lane = { ...scenario.lanes[0]!, delayMs: 5_000 };
  const changed = withLanes(run, [lane, lane], 1);
  expect(changed.script).toEqual([add(100), pull(0), pull(1), add(900)]);
  expect(changed.lengthMs).toBe(5_900 + scenario.worker.durationMs);
});

it('reports the steps that a lane change or a shared scenario cannot keep', () => {
  const adds = Array.from({ length: 201 }, (_, atMs) => ({
    atMs,
    act: { do: 'add' as const, v: 1, key: null, queue: null },
    note: null,
  }));
  const scenario = playScenario({ script: [] });
  const change = (played: typeof adds) => withLanes(playRun({ scenario, played }), scenario.lanes).script;
  const warnings = () => toasts.list.map(({ text }) => text).filter((text) => text.includes('200 steps'));
  expect(change(adds.slice(0, 200))).toHaveLength(200);
  expect(warnings()).toEqual([]);
  expect(change(adds)).toEqual(adds.slice(0, 200));
  expect(warnings()).toEqual(['A scenario is limited to 200 steps. Only the first 200 of 201 were kept.']);
  const long = playRun({ scenario, played: adds });
  expect(sharedScenario(long).script).toEqual(adds.slice(0, 200));
  expect(sharingWarning(long)).toContain('Only the first 200 of 201 are included.');
  expect(sharingWarning(playRun({ scenario, played: adds.slice(0, 200) }))).toBe('');
});
