// A first program for each SDK, and a line for all other languages: two adds with the same key, of which the second makes no
// job. Shown on Start. They name the addresses that the broker really has.

export interface Snippet {
  id: string;
  label: string;
  /** How to get the SDK, where there is one. */
  install: string | null;
  code: string;
}

export function snippets(host: string, port: number, httpUrl: string | null): Snippet[] {
  const http = httpUrl === null ? [] : [node(httpUrl), curl(httpUrl)];
  return [
    {
      id: 'typescript',
      label: 'Bun',
      install: 'bun add bunqueue',
      code: `import { Queue } from 'bunqueue/client';

const queue = new Queue('emails', { connection: { host: '${host}', port: ${port} } });
const once = { deduplication: { id: 'user-42', ttl: 60000 } };
const first = await queue.add('welcome', { user: 42 }, once);
const again = await queue.add('welcome', { user: 42 }, once);
console.log(first.id === again.id); // true: one job`,
    },
    {
      id: 'python',
      label: 'Python',
      install: 'pip install bunqueue-client',
      code: `from bunqueue import Queue

queue = Queue("emails", host="${host}", port=${port})
once = {"id": "user-42", "ttl": 60000}
first = queue.add("welcome", {"user": 42}, deduplication=once)
again = queue.add("welcome", {"user": 42}, deduplication=once)
print(first.id == again.id)  # True: one job`,
    },
    {
      id: 'rust',
      label: 'Rust',
      install: 'cargo add bunqueue-client',
      code: `use bunqueue_client::{ConnectionOptions, Deduplication, JobOptions, Queue, Value};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let connection = ConnectionOptions { host: "${host}".into(), port: ${port}, ..Default::default() };
    let queue = Queue::new("emails", connection);
    let once = Deduplication { id: "user-42".into(), ttl: Some(60_000), ..Default::default() };
    let options = JobOptions { deduplication: Some(once), ..Default::default() };
    let first = queue.add("welcome", Value::from(42), options.clone())?;
    let again = queue.add("welcome", Value::from(42), options)?;
    println!("{}", first.id() == again.id()); // true: one job
    Ok(())
}`,
    },
    ...http,
  ];
}

function node(httpUrl: string): Snippet {
  return {
    id: 'node',
    label: 'Node',
    install: null,
    code: `// Save as add.mjs and run it with Node 18 or later.
// bunqueue's client for Node and Deno is bunqueue-client (untested).
const add = async () => {
  const response = await fetch('${httpUrl}/queues/emails/jobs', {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', 'Idempotency-Key': 'user-42' },
    body: JSON.stringify({ name: 'welcome', data: { user: 42 } }),
  });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
};
const first = await add();
const again = await add();
console.log(first.id === again.id); // true: one job`,
  };
}

function curl(httpUrl: string): Snippet {
  return {
    id: 'http',
    label: 'HTTP',
    install: null,
    code: `# Run this twice: only one job is created
curl ${httpUrl}/queues/emails/jobs \\
  -H 'Content-Type: application/json' \\
  -d '{"name": "welcome", "data": {"user": 42}, "deduplication": {"id": "user-42", "ttl": 60000}}'`,
  };
}
