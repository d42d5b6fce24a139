import 'reflect-metadata';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { BullModule, OnWorkerEvent, Processor, WorkerHost, getQueueToken } from '@nestjs/bullmq';
import { Test } from '@nestjs/testing';
import * as bullmq from 'bullmq';
import { startBroker } from 'onceover';

class Reminders extends WorkerHost {
  saved = [];

  async onCompleted(job) {
    await sleep(100);
    this.saved.push(job.returnvalue);
  }

  async process(job) {
    return `reminded ${job.data.user}`;
  }
}
// Node has no decorator syntax.
Processor('reminders')(Reminders);
OnWorkerEvent('completed')(Reminders.prototype, 'onCompleted', Object.getOwnPropertyDescriptor(Reminders.prototype, 'onCompleted'));

async function remind(broker) {
  const imports = [BullModule.forRoot({ connection: broker.redis }), BullModule.registerQueue({ name: 'reminders' })];
  const module = await Test.createTestingModule({ imports, providers: [Reminders] }).compile();
  await module.init();
  await module.get(getQueueToken('reminders')).add('remind', { user: 42 }, { delay: 3_000_000 });
  await broker.runFor('1d');
  const saved = [...module.get(Reminders).saved];
  await module.close();
  assert.deepEqual(saved, ['reminded 42']);
}

test("NestJS's testing module", async (t) => {
  const broker = await startBroker({ shiftDate: true });
  t.after(() => broker.stop());
  assert.equal((await broker.explore(bullmq, () => remind(broker))).orders, 3);
  broker.trackListeners(bullmq);
  await remind(broker);
});
