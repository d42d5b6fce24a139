// The programs on the Start screen. Each adds the same job twice. tests/readme.py runs them.
import type { Endpoint } from '../lib/endpoint';

export interface Snippet {
  id: 'bullmq' | 'typescript' | 'python' | 'rust' | 'node' | 'http';
  label: string;
  language: 'typescript' | 'python' | 'rust' | 'shell';
  /** The command that installs the client library, if the program needs one. */
  install: string | null;
  /** Explains the install command, or why there is none. */
  setup: string;
  code: string;
}

/** The environment variable from which the programs read the broker's token. */
export const TOKEN_VARIABLE = 'ONCEOVER_TOKEN';
/** The file from which the programs read the CA certificate. */
export const CA_FILE = 'ca.pem';

/** Returns the programs for a broker. The last two need the HTTP API. */
export function snippets(endpoint: Endpoint): Snippet[] {
  const http = endpoint.httpUrl === null ? [] : [node(endpoint), curl(endpoint)];
  return [...bullmq(endpoint), bun(endpoint), python(endpoint), rust(endpoint), ...http];
}

const when = (condition: boolean, text: string): string => (condition ? text : '');

function bullmq({ redis, needsToken }: Endpoint): Snippet[] {
  if (!redis) return [];
  const password = when(needsToken, `, password: process.env.${TOKEN_VARIABLE}`);
  const code = `import { Queue } from 'bullmq';

const connection = { host: '${redis.host}', port: ${redis.port}${password} };
const queue = new Queue('emails', { connection });
const once = { deduplication: { id: 'user-42', ttl: 60_000 } };
await queue.add('welcome', { user: 42 }, once); // created
await queue.add('welcome', { user: 42 }, once); // deduplicated
await queue.close();`;
  const setup = 'Save this as add.mjs, and install:';
  return [
    { id: 'bullmq', label: 'BullMQ', language: 'typescript', install: 'npm install bullmq ioredis', setup, code },
  ];
}

function bun({ host, port, needsToken, needsTls }: Endpoint): Snippet {
  const security =
    when(needsToken, `, token: process.env.${TOKEN_VARIABLE}`) + when(needsTls, `, tls: { caFile: '${CA_FILE}' }`);
  return {
    id: 'typescript',
    label: 'Bun',
    language: 'typescript',
    install: 'bun add bunqueue',
    setup: 'Install the client for Bun:',
    code: `import { Queue } from 'bunqueue/client';

const connection = { host: '${host}', port: ${port}${security} };
const queue = new Queue('emails', { connection });
const once = { deduplication: { id: 'user-42', ttl: 60_000 } };
await queue.add('welcome', { user: 42 }, once); // created
await queue.add('welcome', { user: 42 }, once); // deduplicated
queue.close();`,
  };
}

function python({ host, port, needsToken, needsTls }: Endpoint): Snippet {
  const security =
    when(needsToken, `, token=os.environ["${TOKEN_VARIABLE}"]`) + when(needsTls, `, tls={"ca_file": "${CA_FILE}"}`);
  return {
    id: 'python',
    label: 'Python',
    language: 'python',
    install: 'pip install bunqueue-client',
    setup: 'Install the client for Python:',
    code: `${when(needsToken, 'import os\n')}from bunqueue import Queue

queue = Queue("emails", host="${host}", port=${port}${security})
once = {"id": "user-42", "ttl": 60_000}
# The second add is deduplicated.
queue.add("welcome", {"user": 42}, deduplication=once)
queue.add("welcome", {"user": 42}, deduplication=once)
queue.close()`,
  };
}

function rust({ host, port, needsToken, needsTls }: Endpoint): Snippet {
  const security =
    when(needsToken, `\n        token: std::env::var("${TOKEN_VARIABLE}").ok(),`) +
    when(needsTls, `\n        tls: Some(TlsOptions { ca_file: Some("${CA_FILE}".into()) }),`);
  return {
    id: 'rust',
    label: 'Rust',
    language: 'rust',
    install: 'cargo add bunqueue-client',
    setup: 'Install the client for Rust:',
    code: `use bunqueue_client::*;

fn main() -> Result<()> {
    let queue = Queue::new("emails", ConnectionOptions {
        host: "${host}".into(),
        port: ${port},${security}
        ..Default::default()
    });
    let once = JobOptions {
        deduplication: Some(Deduplication {
            id: "user-42".into(),
            ttl: Some(60_000),
            ..Default::default()
        }),
        ..Default::default()
    };
    queue.add("welcome", Value::from(42), once.clone())?;
    queue.add("welcome", Value::from(42), once)?; // deduplicated
    Ok(())
}`,
  };
}

function node({ httpUrl, needsToken }: Endpoint): Snippet {
  const token = when(needsToken, `\n      Authorization: 'Bearer ' + process.env.${TOKEN_VARIABLE},`);
  return {
    id: 'node',
    label: 'Node',
    language: 'typescript',
    install: null,
    setup: 'No package is needed. Save this as add.mjs and run it with Node.',
    code: `const url = '${httpUrl}/queues/emails/jobs';
const add = async () => {
  const response = await fetch(url, {
    method: 'POST',
    headers: {
      'Content-Type': 'application/json',
      'Idempotency-Key': 'user-42',${token}
    },
    body: JSON.stringify({ name: 'welcome', data: { user: 42 } }),
  });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
};
console.log((await add()).decision.why); // created
console.log((await add()).decision.why); // deduplicated`,
  };
}

function curl({ httpUrl, needsToken }: Endpoint): Snippet {
  const token = when(needsToken, `\n  -H "Authorization: Bearer $${TOKEN_VARIABLE}" \\`);
  return {
    id: 'http',
    label: 'HTTP',
    language: 'shell',
    install: null,
    setup: 'The HTTP API works from any language.',
    code: `# Run this twice. The second add is deduplicated.
curl '${httpUrl}/queues/emails/jobs' \\${token}
  -H 'Content-Type: application/json' \\
  -d '{"name": "welcome", "data": {"user": 42},
       "deduplication": {"id": "user-42", "ttl": 60000}}'`,
  };
}
