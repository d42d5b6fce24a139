// The desktop window's door: one command for requests, one channel for change hints. It cannot get lost while the window lives.
import { Channel, invoke } from '@tauri-apps/api/core';
import type { Changed } from '../bindings/Changed';
import type { ApiError } from '../bindings/ApiError';
import { HostError, type Host, type Shell, type ShellReply } from './types';

export function tauriHost(): Host {
  const shell = theShell();
  return {
    shell,
    save: (name, parts) => save(shell, name, parts.join('')),
    async rpc(request) {
      try {
        return await invoke('rpc', { request });
      } catch (reason) {
        throw asHostError(reason);
      }
    },
    onChanged(changed, link) {
      let open = true;
      const channel = new Channel<Changed>();
      channel.onmessage = (hint) => {
        if (open) changed(hint);
      };
      invoke('subscribe', { channel }).then(
        () => link({ state: 'connected' }),
        () => link({ state: 'lost', since: Date.now(), attempts: 0 }),
      );
      return () => {
        open = false;
      };
    },
  };
}

/** A message to the program has at most so many characters of a file: each is copied several times on its way. */
const PART_CHARS = 4 * 1024 * 1024;

async function save(shell: Shell, name: string, text: string): Promise<string | null> {
  const extension = name.slice(name.lastIndexOf('.') + 1);
  const filter = { name: `${extension.toUpperCase()} files`, extensions: [extension] };
  const { path } = await shell.ask({ type: 'chooseSavePath', title: 'Save file', name, filter });
  if (!path) return null;
  let at = 0;
  for (;;) {
    // Both halves of a character go together.
    const half = /[\ud800-\udbff]/.test(text[at + PART_CHARS - 1] ?? '') ? 1 : 0;
    const part = text.slice(at, at + PART_CHARS + half);
    const [first, last] = [at === 0, at + part.length >= text.length];
    const reply = await shell.ask({ type: 'save', name, text: part, first, last, path });
    if (last) return reply.saved ?? path;
    at += part.length;
  }
}

function theShell(): Shell {
  return {
    ask: (request) =>
      invoke<ShellReply>('shell', { request }).catch((reason: unknown) => Promise.reject(new Error(String(reason)))),
    onClosing(closing) {
      addEventListener('onceover-closing', closing);
      return () => removeEventListener('onceover-closing', closing);
    },
  };
}

function asHostError(reason: unknown): HostError {
  const failure = reason as Partial<ApiError> | null;
  if (failure && typeof failure === 'object' && failure.code && failure.message) {
    return new HostError(failure.code, failure.message, failure.field);
  }
  return new HostError('unreachable', String(reason));
}
