// The interface to the host: the program that answers the page. There are two hosts, for the desktop window and for the
// browser. `Reads` says which view answers which request; the views themselves are generated from Rust.
import type { ActionResult } from '../bindings/ActionResult';
import type { ActivityPage } from '../bindings/ActivityPage';
import type { AddDetail } from '../bindings/AddDetail';
import type { AddsPage } from '../bindings/AddsPage';
import type { AlertsView } from '../bindings/AlertsView';
import type { ChangePreview } from '../bindings/ChangePreview';
import type { Changed } from '../bindings/Changed';
import type { KeyAlertsView } from '../bindings/KeyAlertsView';
import type { ClientsView } from '../bindings/ClientsView';
import type { DraftView } from '../bindings/DraftView';
import type { DryRun } from '../bindings/DryRun';
import type { Envelope } from '../bindings/Envelope';
import type { ExportChunk } from '../bindings/ExportChunk';
import type { RunView } from '../bindings/RunView';
import type { ParsedAdd } from '../bindings/ParsedAdd';
import type { ApiError } from '../bindings/ApiError';
import type { FlowView } from '../bindings/FlowView';
import type { HistoryView } from '../bindings/HistoryView';
import type { HotspotsView } from '../bindings/HotspotsView';
import type { GroupsView } from '../bindings/GroupsView';
import type { JobDetail } from '../bindings/JobDetail';
import type { JobsPage } from '../bindings/JobsPage';
import type { JobsPreview } from '../bindings/JobsPreview';
import type { KeyDetail } from '../bindings/KeyDetail';
import type { KeyHistory } from '../bindings/KeyHistory';
import type { KeysPage } from '../bindings/KeysPage';
import type { KeysPreview } from '../bindings/KeysPreview';
import type { PollResult } from '../bindings/PollResult';
import type { Overview } from '../bindings/Overview';
import type { ParsedAddress } from '../bindings/ParsedAddress';
import type { ConnectionOpened } from '../bindings/ConnectionOpened';
import type { ConnectionsView } from '../bindings/ConnectionsView';
import type { SavedConnectionsView } from '../bindings/SavedConnectionsView';
import type { KeychainStatus } from '../bindings/KeychainStatus';
import type { Detection } from '../bindings/Detection';
import type { ConnectionTest } from '../bindings/ConnectionTest';
import type { ConnectionSaved } from '../bindings/ConnectionSaved';
import type { CleanPreview } from '../bindings/CleanPreview';
import type { PlaygroundView } from '../bindings/PlaygroundView';
import type { QueuesView } from '../bindings/QueuesView';
import type { RecoveryPreview } from '../bindings/RecoveryPreview';
import type { ReleasePreview } from '../bindings/ReleasePreview';
import type { Request } from '../bindings/Request';
import type { RulePreview } from '../bindings/RulePreview';
import type { Scenario } from '../bindings/Scenario';
import type { ScenariosView } from '../bindings/ScenariosView';
import type { SchedulesView } from '../bindings/SchedulesView';
import type { WebhooksView } from '../bindings/WebhooksView';
import type { SettingsView } from '../bindings/SettingsView';
import type { Text } from '../bindings/Text';
import type { WhatIfView } from '../bindings/WhatIfView';
import type { WhySearch } from '../bindings/WhySearch';

interface Reads {
  overview: Overview;
  adds: AddsPage;
  add: AddDetail;
  draft: DraftView;
  addData: Text;
  readAdd: ParsedAdd;
  dryRun: DryRun;
  run: RunView;
  exportAdds: ExportChunk;
  activity: ActivityPage;
  exportActivity: ExportChunk;
  keys: KeysPage;
  key: KeyDetail;
  why: WhySearch;
  releasePreview: ReleasePreview;
  keysPreview: KeysPreview;
  attention: KeyAlertsView;
  jobs: JobsPage;
  job: JobDetail;
  jobData: Text;
  jobRecord: JobDetail;
  savedCopy: JobDetail;
  savedCopyData: Text;
  bringBackPreview: ChangePreview;
  replayLocallyPreview: ChangePreview;
  erasePreview: ChangePreview;
  changeProgress: Text;
  stopChange: Text;
  jobsPreview: JobsPreview;
  removeFlowPreview: ChangePreview;
  replayAddsPreview: RecoveryPreview;
  replayFlowPreview: ChangePreview;
  runSchedulePreview: ChangePreview;
  flow: FlowView;
  keyHistory: KeyHistory;
  keyScenario: Scenario;
  history: HistoryView;
  hotspots: HotspotsView;
  alerts: AlertsView;
  queues: QueuesView;
  schedules: SchedulesView;
  whatIf: WhatIfView;
  whatIfScenario: Scenario;
  rulePreview: RulePreview;
  deadLetterLimitPreview: ChangePreview;
  deleteSchedulePreview: ChangePreview;
  webhooks: WebhooksView;
  groups: GroupsView;
  settings: SettingsView;
  clients: ClientsView;
  scenarios: ScenariosView;
  playground: PlaygroundView;
  places: ConnectionsView;
  openPlace: ConnectionOpened;
  parseAddress: ParsedAddress;
  savedConnections: SavedConnectionsView;
  deleteConnection: SavedConnectionsView;
  importConnections: SavedConnectionsView;
  keychainStatus: KeychainStatus;
  buildAddress: ParsedAddress;
  detectServer: Detection;
  testConnection: ConnectionTest;
  saveConnection: ConnectionSaved;
  cleanPreview: CleanPreview;
  look: PollResult;
}

/** The answer to a request. Whatever is not a read is an action. */
export type ReplyTo<T extends Request['type']> = T extends keyof Reads ? Reads[T] : ActionResult;

/** The requests that change no queue. */
export type ReadRequest = Extract<Request, { type: keyof Reads }>;

/** The requests that change something. `plan` names the preview that the user confirmed. */
export type ActionRequest = Exclude<Request, { type: keyof Reads }> & { plan?: string | undefined };

/** Whether the host can be reached. `since` is in ms since 1970, by the clock of the page. */
export type Link =
  { state: 'connected' } | { state: 'lost'; since: number; attempts: number } | { state: 'unauthorized' };

/** What only a desktop program can do for its page. */
export type ShellRequest =
  /** The page has its colours and can be seen. */
  | { type: 'painted'; light: boolean }
  /** The page will ask the user whether to close, so the window stays open for now. */
  | { type: 'closing' }
  /** Closes the window. With `keep` it is only hidden, and the program goes on. */
  | { type: 'leave'; keep: boolean }
  | { type: 'openDataFolder' }
  /** Starts a broker that ended. */
  | { type: 'restart' }
  | { type: 'log' }
  /** Shows the system's Open dialog. `start` is the path at which it begins. */
  | { type: 'chooseFile'; title: string; filter?: FileFilter; start?: string }
  /** Shows the system's Save dialog, with `name` as the suggested file name. */
  | { type: 'chooseSavePath'; title: string; name: string; filter?: FileFilter; start?: string }
  /** Writes a part of a file to the `path` that `chooseSavePath` returned last, or else to the downloads folder. */
  | { type: 'save'; name: string; text: string; first: boolean; last: boolean; path?: string };

/** A file type in a file dialog. The extensions have no dot. */
export interface FileFilter {
  name: string;
  extensions: string[];
}

export interface ShellReply {
  /** Whether a hidden window can be brought back. */
  canKeep: boolean;
  /** Last lines of the log, oldest first. */
  log: string[];
  /** Where a file was saved. */
  saved?: string | null;
  /** The file that was chosen in a dialog, or null if the user canceled. */
  path?: string | null;
  /** Whether the app shows a tray icon while its window is closed. */
  hasTray?: boolean;
}

/** The desktop program around the page. */
export interface Shell {
  /** Rejects with an `Error` that says what did not work. */
  ask(request: ShellRequest): Promise<ShellReply>;
  /** Calls back when the window is asked to close. Returns a function that ends this. */
  onClosing(closing: () => void): () => void;
}

export interface Host {
  /** Absent in a browser. */
  readonly shell?: Shell;
  /** Asks the host once. Never repeated by the transport. Rejects with a `HostError`. */
  rpc<R extends Envelope>(request: R): Promise<ReplyTo<R['type']>>;
  /**
   * Gives the user a file of the MIME type `media`. Resolves to a text that says where it is, or to null if the user
   * canceled. Rejects with an `Error` that says why there is none.
   */
  save(name: string, parts: string[], media: string): Promise<string | null>;
  /**
   * Calls `changed` when something the window could show has changed, and `link` when the connection to the host comes
   * or goes. Returns a function that ends this.
   */
  onChanged(changed: (hint: Changed) => void, link: (link: Link) => void): () => void;
}

/** A request that got no view. `unreachable` is the transport's own; all other codes are the broker's. */
export class HostError extends Error {
  constructor(
    readonly code: ApiError['code'] | 'unreachable',
    message: string,
    readonly field?: string,
  ) {
    super(message);
    this.name = 'HostError';
  }
}
