// A preload that makes BullMQ 6 use Bun's built-in Redis client, which speaks RESP3, instead of ioredis.
const { RedisClient } = require('bun');
const { RedisConnection, createBunRedisClient } = require('bullmq6');

RedisConnection.clientFactory = ({ host, port }) => createBunRedisClient(new RedisClient(`redis://${host}:${port}`));
