<!-- @component The fields of one connection, and the result of testing it. -->
<script lang="ts">
  import { onMount, tick } from 'svelte';
  import type { Environment } from '../bindings/Environment';
  import type { FormField } from '../bindings/FormField';
  import type { KeychainStatus } from '../bindings/KeychainStatus';
  import type { SavedConnection } from '../bindings/SavedConnection';
  import type { ServerType } from '../bindings/ServerType';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import type { Choice } from '../controls/choice';
  import Segmented from '../controls/Segmented.svelte';
  import { visible } from '../lib/format';
  import { theHost } from '../platform';
  import type { Draft } from './draft.svelte';
  import { ENVIRONMENTS } from './labels';
  import SwitchField from './SwitchField.svelte';
  import TlsFields from './TlsFields.svelte';

  interface Props {
    draft: Draft;
    saved: SavedConnection | undefined;
    onsubmit: () => void;
  }
  let { draft, saved, onsubmit }: Props = $props();

  const TYPES: Choice<ServerType | ''>[] = [
    { value: 'bullmq', label: 'BullMQ' },
    { value: 'bunqueue', label: 'bunqueue' },
    { value: 'onceover', label: 'Onceover' },
  ];
  const ENVIRONMENT_CHOICES = Object.entries(ENVIRONMENTS).map(([value, choice]): Choice<Environment> => ({
    value: value as Environment,
    ...choice,
  }));
  const DETECTION = { none: '', running: 'Detecting…', done: 'Detected automatically' };

  let element = $state<HTMLFormElement>();
  let keychain = $state.raw<KeychainStatus | null>(null);

  const isProduction = $derived(draft.environment === 'production');
  const usesToken = $derived(draft.server.serverType !== null && draft.server.serverType !== 'bullmq');
  const secret = $derived(usesToken ? 'token' : 'password');
  const passwordPlaceholder = $derived.by(() => {
    if (draft.pasted) return 'Taken from the URL';
    return saved?.inKeychain && draft.useKeychain ? 'Saved in the keychain' : 'Optional';
  });

  onMount(() => {
    theHost()
      .rpc({ type: 'keychainStatus' })
      .then(
        (status) => (keychain = status),
        () => (keychain = null),
      );
  });

  export function focus(field: FormField): void {
    element?.querySelector<HTMLElement>(`[name="${field}"]`)?.focus();
  }

  export function focusProblem(): void {
    void tick().then(() => draft.problem && !draft.success && focus(draft.problem.field));
  }

  /** Returns the attributes that a text field shares with the others. */
  function textField(name: FormField): Record<string, string | boolean | undefined> {
    const isInvalid = draft.problem?.field === name && !draft.success;
    return {
      name,
      id: `connection-${name}`,
      autocomplete: 'off',
      spellcheck: 'false',
      'aria-invalid': isInvalid,
      'aria-describedby': isInvalid ? 'connection-result' : undefined,
    };
  }

  function editUrl(event: Event & { currentTarget: HTMLInputElement }): void {
    const isPaste = event instanceof InputEvent && event.inputType.startsWith('insertFrom');
    draft.editUrl(event.currentTarget.value, isPaste);
  }

  function editSecret(field: 'password' | 'sentinelPassword', value: string): void {
    Object.assign(draft, { [field]: value });
    draft.clearResult();
  }
</script>

<form
  id="connection-form"
  bind:this={element}
  onsubmit={(event) => {
    event.preventDefault();
    onsubmit();
  }}
>
  <label class="label" for="connection-url">URL</label>
  <div class="vstack">
    <input
      {...textField('url')}
      class="field mono"
      placeholder="localhost:6379"
      data-testid="connect.address"
      value={draft.server.url}
      oninput={editUrl}
      onblur={() => document.hasFocus() && void draft.resolve()}
    />
    {#if draft.existing}
      <p class="sub cut" data-testid="connect.existing">Already saved as {visible(draft.existing.name)}.</p>
    {:else if draft.pasted}
      <p class="sub" data-testid="connect.concealed">
        The {secret} is hidden. If you edit the URL, you must enter the {secret} again.
      </p>
    {:else}
      <p class="sub">Paste a Redis URL, a bunqueue URL, an Onceover link, or host:port.</p>
    {/if}
  </div>

  <span class="label">Type</span>
  <div class="hstack">
    <Segmented
      label="Type"
      testid="connect.type"
      options={TYPES}
      bind:value={() => draft.server.serverType ?? '', (type) => void draft.change({ serverType: type || null })}
    />
    <span class="sub" role="status" data-testid="connect.detection">{DETECTION[draft.detection]}</span>
  </div>

  <label class="label" for="connection-name">Name</label>
  <input
    {...textField('name')}
    class="field"
    placeholder="Optional, such as Shop production"
    data-testid="connect.name"
    bind:value={() => draft.name, (name) => Object.assign(draft, { name })}
  />

  <span class="label">Environment</span>
  <div class="hstack">
    <Segmented
      label="Environment"
      testid="connect.environment"
      options={ENVIRONMENT_CHOICES}
      bind:value={() => draft.environment, (environment) => Object.assign(draft, { environment })}
    />
  </div>

  <hr />

  <label class="label" for="connection-password">{usesToken ? 'Token' : 'Password'}</label>
  <div class="vstack">
    <input
      {...textField('password')}
      class="field"
      type="password"
      placeholder={passwordPlaceholder}
      data-testid="connect.password"
      bind:value={() => draft.password, (value) => editSecret('password', value)}
    />
    {#if theHost().shell && keychain?.supported !== false}
      <SwitchField
        name="keychain"
        label="Save to system keychain"
        hint={keychain?.reason ?? null}
        checked={draft.useKeychain}
        disabled={keychain?.available === false && !draft.useKeychain}
        onchange={(useKeychain) => Object.assign(draft, { useKeychain })}
      />
    {:else}
      <p class="sub">
        The {secret} is not saved. You will need to re-enter it if you open a new tab or restart Onceover.
      </p>
    {/if}
  </div>

  {#if draft.needsSentinelPassword}
    <label class="label" for="connection-sentinelPassword">Sentinel password</label>
    <input
      {...textField('sentinelPassword')}
      class="field"
      type="password"
      data-testid="connect.sentinelPassword"
      bind:value={() => draft.sentinelPassword, (value) => editSecret('sentinelPassword', value)}
    />
  {/if}

  <span class="label">TLS</span>
  <TlsFields {draft} {textField} />

  <span class="label">Access</span>
  <SwitchField
    name="readOnly"
    label="Connect as read-only"
    hint={isProduction
      ? 'In production, you can allow changes for 15 minutes at a time.'
      : draft.readOnly
        ? 'If you allow changes, they stay allowed until you switch connections.'
        : 'Changes are allowed as soon as you connect.'}
    checked={draft.readOnly || isProduction}
    disabled={isProduction}
    onchange={(readOnly) => Object.assign(draft, { readOnly })}
  />

  <span class="label">Copies</span>
  <SwitchField
    name="savesJobs"
    label="Save removed jobs on this computer for 7 days"
    checked={draft.savesJobs}
    onchange={(savesJobs) => Object.assign(draft, { savesJobs })}
  />
</form>

<div id="connection-result" role="status">
  {#if draft.success}
    <p class="callout tone-{draft.problem ? 'warn' : 'ok'}" data-testid="connect.success">
      <Icon name={draft.problem ? 'warn' : 'check'} />
      <span><b>Connection succeeded.</b> {draft.success} <Sentence text={draft.problem?.message ?? ''} /></span>
    </p>
  {:else if draft.problem}
    <p class="callout tone-danger" data-testid="connect.error" data-field={draft.problem.field}>
      <Icon name="warn" /><Sentence text={draft.problem.message} />
    </p>
  {/if}
</div>

<style>
  form {
    flex: 1;
    display: grid;
    grid-template-columns: 96px minmax(0, 1fr);
    align-content: start;
    align-items: start;
    gap: var(--s3);
    min-height: 0;
    padding: var(--s4) var(--s5) var(--s3);
    overflow: auto;
  }
  .label {
    padding-top: var(--s1);
    font-weight: 500;
  }
  .vstack {
    gap: 6px;
  }
  hr {
    grid-column: 1 / -1;
  }
  .callout {
    margin: var(--s1) var(--s5) var(--s3);
    padding-block: 6px;
  }
</style>
