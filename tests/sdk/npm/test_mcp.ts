// `onceoverd mcp` answers the official client of the Model Context Protocol what an assistant would ask.
//
//     bun test_mcp.ts ONCEOVERD PORT
import { deepStrictEqual as same, match, rejects } from 'node:assert';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StdioClientTransport } from '@modelcontextprotocol/sdk/client/stdio.js';
import { Queue } from 'bunqueue/client';

const [program, port] = process.argv.slice(2);
const LOOKING = ['check', 'explain_key', 'list_adds', 'list_jobs', 'list_keys', 'list_queues', 'show_job'];
const CHANGING = ['promote_job', 'release_key', 'remove_job', 'replay_add', 'retry_job'];

async function assistant(...flags: string[]) {
  const client = new Client({ name: 'test', version: '1' });
  // The SDK passes on only a few variables, and the activity log must stay out of the user's home folder.
  const env = { ONCEOVER_ACTIVITY_LOG: process.env.ONCEOVER_ACTIVITY_LOG ?? '', ONCEOVER_SAVED_JOBS: 'off' };
  await client.connect(new StdioClientTransport({ command: program, args: ['mcp', '--port', port, ...flags], env }));
  const ask = async (name: string, asked = {}) => {
    const answer = await client.callTool({ name, arguments: asked });
    const text = (answer.content as { text: string }[]).map((part) => part.text).join('\n');
    return answer.isError ? `refused: ${text}` : text;
  };
  const tools = (await client.listTools()).tools.map((tool) => tool.name).sort();
  return { ask, tools, close: () => client.close() };
}

const queue = new Queue('orders', { connection: { host: '127.0.0.1', port: Number(port) } });
const add = async (amount: number) => (await queue.add('charge', { amount }, { deduplication: { id: 'order-42' } })).id;
const first = await add(10);
same(await add(20), first);

const looker = await assistant();
same(looker.tools, LOOKING);
const why = await looker.ask('explain_key', { queue: 'orders', key: 'order-42' });
match(why, new RegExp(`are blocked in \\S+ Job .${first}. is waiting and holds the key`));
match(why, /To release the key:\n.+\n +onceoverd release .+\n\nTo prevent this:\n.+its own key.+\n.+\n\nRecent adds, newest first:\n.*Deduplicated.*\n.*Created/);
match(await looker.ask('list_keys'), /^order-42 in orders/);
same(await looker.ask('list_keys', { stuck: true }), 'None found.');
match(await looker.ask('list_adds', { key: 'order-42', limit: 1 }), /Deduplicated.*\nThere are more than 1/);
match(await looker.ask('list_queues'), /orders: 1 waiting/);
match(await looker.ask('list_jobs', { words: 'charge' }), new RegExp(`^${first} charge \\(waiting\\) in orders`));
match(await looker.ask('show_job', { queue: 'orders', id: first }), /"amount":10/);
match(await looker.ask('list_jobs', { state: 'fail' }), /^refused: state must be .*\. Did you mean failed\?/);
await rejects(looker.ask('release_key', { queue: 'orders', key: 'order-42', owner: first }), /release_key|tool/i);
same(await add(30), first);
await looker.close();

const changer = await assistant('--allow-changes');
same(changer.tools, [...LOOKING, ...CHANGING].sort());
match(await changer.ask('release_key', { queue: 'orders', key: 'order-42', owner: 'another' }), /^refused: Key order-42 is not held by job another/);
match(await changer.ask('release_key', { queue: 'orders', key: 'order-42', owner: first }), /^Released\.\nWarning: .+ both will run/);
const second = await add(40);
match(await changer.ask('explain_key', { queue: 'orders', key: 'order-42' }), new RegExp(`Job .${second}. is waiting and holds the key`));
same(await changer.ask('remove_job', { queue: 'orders', id: second }), 'Removed.');
match(await changer.ask('explain_key', { queue: 'orders', key: 'order-42' }), /^Not blocked\n.*No job holds that key or ID/);
await changer.close();
process.exit(0);
