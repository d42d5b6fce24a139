<!-- @component A connection's TLS options. The desktop app offers native file pickers. -->
<script lang="ts">
  import type { FormField } from '../bindings/FormField';
  import type { Choice } from '../controls/choice';
  import Select from '../controls/Select.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { theHost } from '../platform';
  import type { Draft } from './draft.svelte';
  import { messageOf } from './open.svelte';
  import SwitchField from './SwitchField.svelte';

  interface Props {
    draft: Draft;
    textField: (name: FormField) => Record<string, string | boolean | undefined>;
  }
  let { draft, textField }: Props = $props();

  type Trust = 'system' | 'custom' | 'pinned' | 'insecure';
  type FileField = 'caFile' | 'certFile' | 'keyFile';

  const CLIENT_CHOICES: Choice<'none' | 'custom'>[] = [
    { value: 'none', label: 'No client certificate' },
    { value: 'custom', label: 'Client certificate…' },
  ];
  const LABELS = { caFile: 'CA file', certFile: 'Certificate', keyFile: 'Private key', serverName: 'Server name' };
  const PEM_FILES = { name: 'Certificates and keys', extensions: ['pem', 'crt', 'cer', 'key'] };
  const { shell } = theHost();

  /** Keeps a file's field visible while it is empty. */
  const expanded = $state({ ca: false, client: false });

  const server = $derived(draft.server);
  const hasClientCertificate = $derived(expanded.client || server.certFile !== null || server.keyFile !== null);
  const trust = $derived.by((): Trust => {
    if (server.insecure) return 'insecure';
    if (server.fingerprint !== null) return 'pinned';
    return expanded.ca || server.caFile !== null ? 'custom' : 'system';
  });
  const trustChoices = $derived<Choice<Trust>[]>([
    { value: 'system', label: 'System CAs' },
    { value: 'custom', label: 'Custom CA file' },
    ...(server.fingerprint === null ? [] : [{ value: 'pinned' as const, label: 'Pinned by link' }]),
    { value: 'insecure', label: 'No verification' },
  ]);

  function chooseTrust(chosen: Trust): void {
    if (chosen === trust) return;
    expanded.ca = chosen === 'custom';
    void draft.change({ caFile: null, fingerprint: null, insecure: chosen === 'insecure' });
    if (expanded.ca) void browse('caFile');
  }

  function chooseClient(chosen: 'none' | 'custom'): void {
    expanded.client = chosen === 'custom';
    if (expanded.client) void browse('certFile');
    else void draft.change({ certFile: null, keyFile: null });
  }

  async function browse(field: FileField): Promise<void> {
    const start = server[field];
    try {
      const request = { title: LABELS[field], filter: PEM_FILES, ...(start && { start }) };
      const reply = await shell?.ask({ type: 'chooseFile', ...request });
      if (reply?.path) await draft.change({ [field]: reply.path });
    } catch (error) {
      toasts.error(messageOf(error));
    }
  }
</script>

{#snippet option(field: keyof typeof LABELS, placeholder: string)}
  <div class="hstack">
    <label class="t2" for="connection-{field}">{LABELS[field]}</label>
    <input
      {...textField(field)}
      class="field mono grow"
      {placeholder}
      data-testid="connect.{field}"
      value={server[field] ?? ''}
      onfocus={() => Object.assign(expanded, { ca: trust === 'custom', client: hasClientCertificate })}
      onchange={(event) => void draft.change({ [field]: event.currentTarget.value.trim() || null })}
    />
    {#if shell && field !== 'serverName'}
      <button class="btn" type="button" aria-label="Browse for {LABELS[field]}" onclick={() => void browse(field)}>
        Browse…
      </button>
    {/if}
  </div>
{/snippet}

<div class="vstack">
  <div class="hstack">
    <div class="grow">
      <SwitchField name="tls" label="Use TLS" checked={server.tls} onchange={(tls) => void draft.change({ tls })} />
    </div>
    {#if server.tls}
      <Select
        label="Server verification"
        testid="connect.trust"
        options={trustChoices}
        bind:value={() => trust, chooseTrust}
      />
      <Select
        label="Client certificate"
        testid="connect.client"
        options={CLIENT_CHOICES}
        bind:value={() => (hasClientCertificate ? 'custom' : 'none'), chooseClient}
      />
    {/if}
  </div>
  {#if server.tls}
    {#if trust === 'insecure'}
      <p class="sub warn">Anyone who can intercept this connection can read the password.</p>
    {:else if trust === 'custom'}
      {@render option('caFile', '/etc/redis/ca.pem')}
    {/if}
    {#if hasClientCertificate}
      {@render option('certFile', 'client.pem')}
      {@render option('keyFile', 'If not in the certificate file')}
    {/if}
    {@render option('serverName', 'If not the host in the URL')}
  {/if}
</div>

<style>
  label {
    flex: 0 0 84px;
  }
  .vstack {
    gap: 6px;
  }
</style>
