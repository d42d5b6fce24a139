import { BullModule, InjectQueue } from '@nestjs/bullmq';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { Queue } from 'bullmq';

@Injectable()
class Mailer {
  constructor(@InjectQueue('mail') private readonly queue: Queue) {}

  async send(): Promise<void> {
    await this.queue.add('nest', {});
  }
}

@Module({
  imports: [BullModule.forRoot({ connection: { url: process.env.REDIS_URL } }), BullModule.registerQueue({ name: 'mail' })],
  providers: [Mailer],
})
class App {}

const app = await NestFactory.createApplicationContext(App, { logger: false });
await app.get(Mailer).send();
await app.close();
