// The playground's screen: what it sends, how it handles late responses, and that it works without a mouse.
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
import { laneSpec, playLane, playRun, playScenario, RULE_SETS } from '../test/playground';
import { setupUser } from '../test/user';
import { catalog } from './catalog.svelte';
import { play } from './play.svelte';
import { sharedScenario } from './share';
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
let host: FakeHost;

function respond({ act }: { act: PlaygroundAction }): PlaygroundView {
  if (act.do !== 'show') throw new Error('unexpected request');
  if (act.scenario.script.some((step) => step.act.do === 'add' && step.act.queue === '?')) {
    throw new HostError('badRequest', 'scenario.script[0].act.queue: invalid');
  }
  const lanes = [playLane({ adds: [created, returned], held: 1 }), playLane({ title: 'replace', ready: 1 })];
  return { run: playRun({ lanes, times: [300, 900], endMs: 6_000, isFinished: act.atMs === null }, act.scenario) };
}

beforeEach(() => {
  sessionStorage.clear();
  localStorage.clear();
  location.hash = '#/playground?s=custom';
  play.run = null;
  play.history = null;
  play.lane = null;
  catalog.files.list = [];
  catalog.edits.list = [];
  host = new FakeHost({
    scenarios: () => ({ scenarios: [other, playScenario()], ruleSets: RULE_SETS }),
    playground: respond,
  });
});
afterEach(cleanup);

const acts = () => host.sent('playground').map((request) => request.act);
const done = (name: PlaygroundAction['do']) => acts().filter((act) => act.do === name);

const steps = () => play.scenario?.script.map(({ atMs, act }) => ({ atMs, ...act }));

async function open() {
  render(App);
  await screen.findAllByTestId('playground.lane');
  await waitFor(() => expect(location.hash).toContain('s=custom'));
}

it('turns each manual action into a step at the current position, except while typing', async () => {
  const user = setupUser();
  await open();
  await user.keyboard('s w2');
  await user.keyboard('{ArrowRight}');
  await waitFor(() => expect(play.position).toBe(900));
  await user.keyboard('f{ArrowLeft}');
  await waitFor(() => expect(play.position).toBe(300));
  await user.type(screen.getByTestId('playground.key'), 's w0z');
  expect(steps()).toEqual([
    { atMs: 300, do: 'add', v: 1, key: null, queue: null },
    { atMs: 300, do: 'work', lane: null, what: 'pickUp' },
    { atMs: 900, do: 'work', lane: 1, what: 'fail' },
  ]);
  expect(sharedScenario(play.run!)).toMatchObject({ id: 'my-custom', script: play.scenario?.script });
});

it('adds what is written beside the button, and takes back a step that the server refuses', async () => {
  const user = setupUser();
  await open();
  await user.type(screen.getByTestId('playground.v'), '7');
  await user.type(screen.getByTestId('playground.key'), 'other');
  await user.click(screen.getByTestId('playground.add'));
  await user.type(screen.getByTestId('playground.queue'), '?');
  await user.click(screen.getByTestId('playground.add'));
  await waitFor(() => expect(toasts.list.some(({ text }) => text.includes('act.queue: invalid'))).toBe(true));
  await user.type(screen.getByTestId('playground.v'), 'x');
  await user.click(screen.getByTestId('playground.add'));
  expect(toasts.list.some(({ text }) => text.includes('The payload version must be'))).toBe(true);
  expect(steps()).toEqual([{ atMs: 0, do: 'add', v: 7, key: 'other', queue: null }]);
});

it('a button pressed with the mouse leaves Space to the add', async () => {
  const user = setupUser();
  await open();
  await user.click(screen.getByTestId('playground.reset'));
  await user.keyboard(' ');
  expect(steps()).toHaveLength(1);
});

it('a late response never moves an add back, and only the newest edit is requested next', async () => {
  const user = setupUser();
  await open();
  await user.click(screen.getByTestId('playground.insert'));
  await waitFor(() => expect(play.isBusy).toBe(false));
  const pending: (() => void)[] = [];
  host.handlers.playground = ((request: { act: PlaygroundAction }) =>
    new Promise((resolve) => pending.push(() => resolve(respond(request))))) as never;
  const handle = screen.getByTestId('playground.handle');
  handle.focus();
  await user.keyboard('{ArrowRight}{ArrowRight}{ArrowRight}');
  for (const simulatedMs of [400, 600]) {
    await waitFor(() => expect(pending).toHaveLength(1));
    pending.pop()?.();
    await waitFor(() => expect(play.run?.scenario.script[0]?.atMs).toBe(simulatedMs));
    expect(handle.getAttribute('aria-valuenow')).toBe('600');
  }
  expect(pending).toEqual([]);
});

it('G and its letter go elsewhere and touch no worker', async () => {
  // A chord expires if its second key is late.
  vi.useFakeTimers({ toFake: ['Date'] });
  const user = setupUser();
  await open();
  await user.keyboard('gc');
  await waitFor(() => expect(screen.getByTestId('screen').dataset.screen).toBe('clients'));
  expect(steps()).toEqual([]);
  await user.keyboard('gp');
  await waitFor(() => expect(screen.getByTestId('screen').dataset.screen).toBe('playground'));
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

it('another strategy gets the TTL that it needs', async () => {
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
  expect(play.scenario?.lanes).toEqual([
    laneSpec({ strategy: 'extend', ttlMs: 3_000 }),
    laneSpec({ strategy: 'jobId' }),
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
  expect(steps()).toEqual([]);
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
  render(App);
  await waitFor(() => expect(done('show')).toMatchObject([{ scenario: other }]));
  await waitFor(() => expect(screen.getAllByTestId('playground.text')[0]!.textContent).toBe('One.'));
  expect(location.hash).toContain('s=double-click');
});

it('says what a refused file lacks, and keeps the run', async () => {
  await open();
  host.handlers.playground = ({ act }) => {
    if (act.do === 'open') throw new HostError('badRequest', 'Invalid scenario: EOF.');
    return respond({ act });
  };
  const file = new File(['{'], 'broken.json', { type: 'application/json' });
  await fireEvent.drop(screen.getByTestId('playground'), { dataTransfer: { files: [file] } });
  await waitFor(() => expect(toasts.list.map(({ text }) => text)).toContain('Invalid scenario: EOF.'));
  expect(done('open')).toEqual([{ do: 'open', text: '{' }]);
  expect(screen.queryByTestId('playground.trouble')).toBeNull();
});

it('says when the program does not answer, and tries again', async () => {
  host.handlers.playground = () => {
    throw new HostError('unreachable', 'The broker does not answer.');
  };
  render(App);
  expect((await screen.findByTestId('playground.trouble')).textContent).toContain('The broker does not answer.');
  host.handlers.playground = respond;
  await screen.findAllByTestId('playground.lane');
  expect(screen.queryByTestId('playground.trouble')).toBeNull();
});
