# A BullMQ application that uses Onceover instead of a redis service. See docs/redis-server.md, "In Docker Compose".
services:
  queues:
    build:
      context: ../..
      dockerfile: Containerfile
    environment:
      AUTH_TOKENS: ${QUEUE_TOKEN:?Set QUEUE_TOKEN to a secret}
      ONCEOVER_REDIS_HOST: 0.0.0.0
      # The container engine forwards the web UI's port. Every request for data still needs a token.
      BEHIND_PROXY: 'true'
    ports:
      # The web UI has no TLS here, so publish it only on loopback.
      - 127.0.0.1:6790:6790
    volumes:
      - queues:/data

  app:
    image: node:26-slim
    working_dir: /app
    command: sh -c "npm install bullmq ioredis && node app.cjs"
    environment:
      REDIS_HOST: queues
      REDIS_PASSWORD: ${QUEUE_TOKEN}
    volumes:
      - ./app.cjs:/app/app.cjs:ro
    depends_on:
      queues:
        condition: service_healthy

volumes:
  queues:
