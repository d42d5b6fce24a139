import 'reflect-metadata';
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BullModule, Processor, WorkerHost, getQueueToken } from '@nestjs/bullmq';
import { Test } from '@nestjs/testing';
import { startBroker } from 'onceover';

class Reminders extends WorkerHost {
  async process(job) {
    return `reminded ${job.data.user}`;
  }
}
// Node has no decorator syntax.
Processor('reminders')(Reminders);

test("NestJS's testing module", async () => {
  const broker = await startBroker({ shiftDate: true });
  const imports = [BullModule.forRoot({ connection: broker.redis }), BullModule.registerQueue({ name: 'reminders' })];
  const module = await Test.createTestingModule({ imports, providers: [Reminders] }).compile();
  await module.init();
  await module.get(getQueueToken('reminders')).add('remind', { user: 42 }, { delay: 86_400_000 });
  await broker.runFor('1d');
  const jobs = await broker.jobs();
  await module.close();
  await broker.stop();
  assert.deepEqual([jobs.length, jobs[0].result], [1, 'reminded 42']);
});
