// The state of the connection form. The host parses, builds and checks every address.
import type { ConnectionDraft } from '../bindings/ConnectionDraft';
import type { Environment } from '../bindings/Environment';
import type { FormProblem } from '../bindings/FormProblem';
import type { SavedConnection } from '../bindings/SavedConnection';
import type { ServerFields } from '../bindings/ServerFields';
import { live } from '../lib/live.svelte';
import { savedConnection } from '../lib/places.svelte';
import { toasts } from '../lib/toasts.svelte';
import { theHost } from '../platform';
import { messageOf, needsPassword, parseAddress } from './open.svelte';
import { loadSaved } from './saved';

const NO_TLS = {
  tls: false,
  caFile: null,
  certFile: null,
  keyFile: null,
  serverName: null,
  insecure: false,
  fingerprint: null,
} satisfies Partial<ServerFields>;

/** What a successful save did. `opened` is the address to show, if the user asked to connect. */
export interface SaveResult {
  opened: string | null;
}

export class Draft {
  id = $state<string | null>(null);
  name = $state('');
  environment = $state<Environment>('production');
  readOnly = $state(true);
  savesJobs = $state(true);
  useKeychain = $state(false);
  server = $state<ServerFields>({ url: '', serverType: null, ...NO_TLS });
  password = $state('');
  sentinelPassword = $state('');
  /** The URL as it was entered, if it contained a password. The field shows it without. */
  pasted = $state<string | null>(null);

  detection = $state<'none' | 'running' | 'done'>('none');
  busy = $state<'test' | 'save' | 'connect' | null>(null);
  problem = $state.raw<FormProblem | null>(null);
  success = $state<string | null>(null);
  needsSentinelPassword = $state(false);

  /** The complete address without its password, once the host has parsed the URL. */
  private address = $state<string | null>(null);
  /** The options that the user has set with the form's controls. They survive pasting another URL. */
  private chosen: Partial<ServerFields> = {};
  /** Increases whenever the server changes, so that late responses are ignored. */
  private version = 0;
  private parsing: Promise<void> | null = null;

  constructor(saved?: SavedConnection) {
    if (!saved) return;
    const { id, name, environment, readOnly, address } = saved;
    Object.assign(this, { id, name, environment, readOnly, address, savesJobs: saved.savesJobs ?? true });
    this.server = { ...saved.server };
    this.useKeychain = saved.inKeychain;
  }

  /** Another saved connection that has this address. */
  get existing(): SavedConnection | undefined {
    const saved = this.address === null ? undefined : savedConnection(this.address);
    return saved?.id === this.id ? undefined : saved;
  }

  clearResult(): void {
    this.problem = null;
    this.success = null;
  }

  /** Takes new text from the URL field. A hidden password is discarded, so that it never goes to another server. */
  editUrl(url: string, isPaste: boolean): void {
    this.invalidate();
    this.pasted = null;
    this.detection = 'none';
    this.server = { ...this.server, ...(isPaste && { ...NO_TLS, ...this.chosen }), url, serverType: null };
    // Text that is being typed may continue with `?tls=true`, so it is parsed only when the field loses focus.
    if (isPaste) void this.resolve();
  }

  /** Changes the type or a TLS option, and updates the URL's scheme to match. */
  async change(options: Partial<ServerFields>): Promise<void> {
    await this.parsing;
    const update = options.tls === false ? NO_TLS : options;
    const { serverType, ...tlsOptions } = { serverType: undefined, ...update };
    const isParsed = this.address !== null;
    this.invalidate();
    Object.assign(this.chosen, tlsOptions);
    Object.assign(this.server, update);
    if (serverType || this.detection === 'running') this.detection = 'none';
    if (isParsed) await this.track((version) => this.build(version));
  }

  /** Parses the URL, and then detects the server's type if the URL leaves it open. */
  async resolve(): Promise<void> {
    if (this.address !== null || this.parsing || this.server.url.trim() === '') return;
    await this.track((version) => this.parse(version));
    if (this.address === null || this.busy) return;
    const { serverType } = this.server;
    if (serverType === null || serverType === 'bunqueue') await this.detect();
    else this.detection = 'done';
  }

  async test(): Promise<void> {
    await this.submit('test', async (draft, version) => {
      const result = await theHost().rpc({ type: 'testConnection', draft });
      if (version !== this.version) return;
      if (draft.server.serverType === null && result.server.serverType !== null) this.detection = 'done';
      this.server = result.server;
      this.success = result.success?.text ?? null;
      this.report(result.problem);
    });
  }

  /** Returns null if saving or connecting failed; `problem` then says why. */
  async save(connect: boolean): Promise<SaveResult | null> {
    return await this.submit(connect ? 'connect' : 'save', async (draft) => {
      if (connect && this.existing && draft.id === null && draft.name === '') return this.openExisting(this.existing);
      const result = await theHost().rpc({ type: 'saveConnection', draft, connect });
      if (result.warning) toasts.error(result.warning);
      if (result.connection) {
        await loadSaved();
        const { id, server, address } = result.connection;
        Object.assign(this, { id, server, address });
        live.refreshAll();
      }
      this.report(result.problem);
      return result.problem ? null : { opened: result.opened?.address ?? null };
    });
  }

  private async openExisting({ address }: SavedConnection): Promise<SaveResult> {
    const [password, sentinelPassword] = [this.password || null, this.sentinelPassword || undefined];
    const text = password === null ? (this.pasted ?? address) : address;
    return { opened: (await theHost().rpc({ type: 'openPlace', address: text, password, sentinelPassword })).address };
  }

  private async submit<T>(
    action: NonNullable<Draft['busy']>,
    send: (draft: ConnectionDraft, version: number) => Promise<T>,
  ): Promise<T | null> {
    if (this.busy) return null;
    this.busy = action;
    try {
      await this.parsing;
      if (this.address === null) await this.track((version) => this.parse(version));
      if (this.address === null) return null;
      this.clearResult();
      // The request detects the type itself, so a detection in progress is ignored.
      if (this.detection === 'running') this.detection = 'none';
      return await send(this.snapshot(), ++this.version);
    } catch (error) {
      this.report({ field: needsPassword(error) ? 'password' : 'url', message: messageOf(error) });
      return null;
    } finally {
      this.busy = null;
    }
  }

  private snapshot(): ConnectionDraft {
    return {
      id: this.id,
      name: this.name.trim(),
      environment: this.environment,
      savesJobs: this.savesJobs,
      readOnly: this.readOnly || this.environment === 'production',
      useKeychain: this.useKeychain,
      server: $state.snapshot(this.server),
      password: this.password || null,
      sentinelPassword: this.sentinelPassword || null,
      pasted: this.pasted,
    };
  }

  private invalidate(): void {
    this.version += 1;
    this.address = null;
    this.parsing = null;
    this.clearResult();
  }

  private report(problem: FormProblem | null): void {
    this.problem = problem;
    if (problem?.field === 'sentinelPassword') this.needsSentinelPassword = true;
  }

  /** Runs a step that must finish before the form is submitted. */
  private async track(step: (version: number) => Promise<void>): Promise<void> {
    const { version } = this;
    const parsing = step(version).catch((error: unknown) => {
      if (version === this.version) this.report({ field: 'url', message: messageOf(error) });
    });
    this.parsing = parsing;
    await parsing;
    if (this.parsing === parsing) this.parsing = null;
  }

  private async parse(version: number): Promise<void> {
    const before = $state.snapshot(this.server);
    const { server, hasSecret } = await parseAddress(before.url);
    if (version !== this.version) return;
    if (hasSecret) Object.assign(this, { pasted: before.url, password: '' });
    // Only an explicit scheme turns TLS off, and not if the user has switched it on.
    const tls = server.tls || (before.tls && (server.serverType === null || this.chosen.tls === true));
    const kept = tls ? before : NO_TLS;
    this.server = {
      url: server.url,
      serverType: server.serverType ?? before.serverType,
      tls,
      caFile: server.caFile ?? kept.caFile,
      certFile: server.certFile ?? kept.certFile,
      keyFile: server.keyFile ?? kept.keyFile,
      serverName: server.serverName ?? kept.serverName,
      insecure: server.insecure || kept.insecure,
      fingerprint: server.fingerprint ?? kept.fingerprint,
    };
    await this.build(version);
  }

  private async build(version: number): Promise<void> {
    const built = await theHost().rpc({ type: 'buildAddress', server: $state.snapshot(this.server) });
    if (version !== this.version) return;
    this.address = built.address;
    if (this.server.serverType !== null) this.server.url = built.server.url;
  }

  private async detect(): Promise<void> {
    const { version } = this;
    this.detection = 'running';
    const request = theHost().rpc({ type: 'detectServer', server: $state.snapshot(this.server) });
    // Testing or connecting reports the same error.
    const result = await request.catch(() => null);
    if (version !== this.version) return;
    this.detection = result?.problem === null ? 'done' : 'none';
    if (!result) return;
    this.server = result.server;
    this.problem ??= result.problem;
    await this.track((current) => this.build(current));
  }
}
