// A rule as a program of each client, for programs that decide themselves what a repeat is. Each makes the key of the same parts
// as the rule does, the job's name among them.
import type { RuleOptions } from '../bindings/RuleOptions';
import type { Place } from '../code/code';
import { jsonString, phpString, pointString, rustString } from '../code/text';

export const RULE_LANGUAGES = [
  { id: 'typescript', label: 'TypeScript' },
  { id: 'python', label: 'Python' },
  { id: 'rust', label: 'Rust' },
  { id: 'php', label: 'PHP' },
  { id: 'go', label: 'Go' },
] as const;
export type RuleLanguage = (typeof RULE_LANGUAGES)[number]['id'];

/** The parts of a rule as paths into the data; null for all of it. */
const paths = (rule: RuleOptions) => rule.same?.map((part) => part.split('.')) ?? null;

/** `ttl`, `extend` and `replace`, as far as they are asked for, each written by `member`. */
function window(rule: RuleOptions, yes: string, member: (name: string, value: string) => string): string[] {
  return [
    ...(rule.ttlMs === null ? [] : [member('ttl', String(rule.ttlMs))]),
    ...(rule.extend ? [member('extend', yes)] : []),
    ...(rule.replace ? [member('replace', yes)] : []),
  ];
}

/** The program that adds to `queue` as the rule would have it. */
export function ruleCode(language: RuleLanguage, queue: string, rule: RuleOptions, place: Place): string {
  return { typescript, python, rust, php, go }[language](queue, rule, place);
}

function typescript(queue: string, rule: RuleOptions, { host, port }: Place): string {
  const step = (name: string) => (/^[A-Za-z_$][\w$]*$/.test(name) ? `.${name}` : `[${jsonString(name)}]`);
  const parts = paths(rule)?.map((path) => `data${path.map(step).join('')}`);
  const id = parts
    ? `JSON.stringify([name, ${parts.join(', ')}])`
    : "createHash('sha256').update(JSON.stringify([name, data])).digest('hex')";
  const options = [`id`, ...window(rule, 'true', (name, value) => `${name}: ${value}`)].join(', ');
  return `${parts ? '' : "import { createHash } from 'node:crypto';\n"}import { Queue } from 'bunqueue/client';

const queue = new Queue(${jsonString(queue)}, { connection: { host: ${jsonString(host)}, port: ${port} } });

function add(name, data) {
  const id = ${id};
  return queue.add(name, data, { deduplication: { ${options} } });
}
`;
}

function python(queue: string, rule: RuleOptions, { host, port }: Place): string {
  const parts = paths(rule)?.map((path) => `data${path.map((name) => `[${pointString(name)}]`).join('')}`);
  const id = parts
    ? `json.dumps([name, ${parts.join(', ')}])`
    : 'hashlib.sha256(json.dumps([name, data], sort_keys=True).encode()).hexdigest()';
  const options = ['"id": id', ...window(rule, 'True', (name, value) => `"${name}": ${value}`)].join(', ');
  return `${parts ? '' : 'import hashlib\n'}import json

from bunqueue import Queue

queue = Queue(${pointString(queue)}, host=${pointString(host)}, port=${port})


def add(name, data):
    id = ${id}
    return queue.add(name, data, deduplication={${options}})
`;
}

function rust(queue: string, rule: RuleOptions, { host, port }: Place): string {
  const parts = paths(rule)?.map((path) => `data${path.map((name) => `[${rustString(name)}]`).join('')}`) ?? ['data'];
  const options = [
    'id',
    ...window(rule, 'Some(true)', (name, value) => `${name}: ${name === 'ttl' ? `Some(${value})` : value}`),
  ];
  return `use bunqueue_client::{ConnectionOptions, Deduplication, Job, JobOptions, Queue, Result, Value};

fn queue() -> Queue {
    let connection = ConnectionOptions { host: ${rustString(host)}.into(), port: ${port}, ..Default::default() };
    Queue::new(${rustString(queue)}, connection)
}

fn add(queue: &Queue, name: &str, data: Value) -> Result<Job> {
    let id = format!("{name:?}${' {}'.repeat(parts.length)}", ${parts.join(', ')});
    let once = Deduplication { ${options.join(', ')}, ..Default::default() };
    queue.add(name, data, JobOptions { deduplication: Some(once), ..Default::default() })
}
`;
}

function php(queue: string, rule: RuleOptions, { host, port }: Place): string {
  const parts = paths(rule)?.map((path) => `$data${path.map((name) => `[${phpString(name)}]`).join('')}`);
  const id = parts ? `json_encode([$name, ${parts.join(', ')}])` : "hash('sha256', json_encode([$name, $data]))";
  const options = ["'id' => $id", ...window(rule, 'true', (name, value) => `'${name}' => ${value}`)].join(', ');
  return `<?php
require 'vendor/autoload.php';

use Bunqueue\\Queue;

$queue = new Queue(${phpString(queue)}, ['host' => ${phpString(host)}, 'port' => ${port}]);

function add(Queue $queue, string $name, array $data)
{
    $id = ${id};
    return $queue->add($name, $data, ['deduplication' => [${options}]]);
}
`;
}

function go(queue: string, rule: RuleOptions, { host, port }: Place): string {
  const inner = (name: string) => `.(map[string]any)[${pointString(name)}]`;
  const parts = paths(rule)?.map(([outer = '', ...rest]) => `data[${pointString(outer)}]${rest.map(inner).join('')}`);
  const options = ['"id": string(id)', ...window(rule, 'true', (name, value) => `"${name}": ${value}`)].join(', ');
  return `package main

import (
	"encoding/json"

	bunqueue "github.com/egeominotti/bunqueue/sdk/go"
)

var queue = bunqueue.NewQueue(${pointString(queue)}, bunqueue.Options{Host: ${pointString(host)}, Port: ${port}})

func add(name string, data map[string]any) (*bunqueue.Job, error) {
	id, err := json.Marshal([]any{name, ${parts?.join(', ') ?? 'data'}})
	if err != nil {
		return nil, err
	}
	return queue.Add(name, data, bunqueue.JobOptions{"deduplication": map[string]any{${options}}})
}
`;
}
