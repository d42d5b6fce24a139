// Usage: nest.mjs URL
// Starts a NestJS application with a queue, a flow producer, a processor and an event listener, and prints what they saw as JSON.
import 'reflect-metadata';
import {
  BullModule,
  OnQueueEvent,
  Processor,
  QueueEventsHost,
  QueueEventsListener,
  WorkerHost,
  getFlowProducerToken,
  getQueueToken,
} from '@nestjs/bullmq';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';

const results = [];
let finish;
const finished = new Promise((resolve) => (finish = resolve));

class MailProcessor extends WorkerHost {
  async process(job) {
    return job.name === 'digest' ? Object.values(await job.getChildrenValues()) : `sent to ${job.data.to}`;
  }
}

class MailEvents extends QueueEventsHost {
  onCompleted({ returnvalue }) {
    if (results.push(returnvalue) === 3) finish();
  }
}

class AppModule {}

// Node has no decorator syntax, so the decorators are called as functions.
Processor('mail')(MailProcessor);
QueueEventsListener('mail', { lastEventId: '0' })(MailEvents);
OnQueueEvent('completed')(MailEvents.prototype, 'onCompleted', Object.getOwnPropertyDescriptor(MailEvents.prototype, 'onCompleted'));
Module({
  imports: [
    BullModule.forRoot({ connection: { url: process.argv[2] } }),
    BullModule.registerQueue({ name: 'mail' }),
    BullModule.registerFlowProducer({ name: 'flows' }),
  ],
  providers: [MailProcessor, MailEvents],
})(AppModule);

const app = await NestFactory.createApplicationContext(AppModule, { logger: ['error'] });
const queue = app.get(getQueueToken('mail'));
const ids = [];
for (const to of ['ada', 'bob']) {
  ids.push((await queue.add('welcome', { to }, { deduplication: { id: 'welcome', ttl: 3_600_000 } })).id);
}
const children = [{ name: 'part', queueName: 'mail', data: { to: 'eve' } }];
await app.get(getFlowProducerToken('flows')).add({ name: 'digest', queueName: 'mail', children });
await finished;
await app.close();
process.stdout.write(JSON.stringify({ ids, results }), () => process.exit(0));
