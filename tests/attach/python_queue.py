"""BullMQ's Python client, which records no version and accepts any job ID."""
import asyncio
from concurrent.futures import ThreadPoolExecutor

from bullmq import Queue
from redis.exceptions import ResponseError


def call(url, queue, method, *arguments):
    async def run():
        client = Queue(queue, {"connection": url})
        try:
            return await getattr(client, method)(*arguments)
        finally:
            await client.close()

    # Playwright keeps an event loop running in the main thread.
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(asyncio.run, run()).result()


def attempt(url, queue, data, options):
    """Adds a job, and returns the ID of the created or existing job. Returns None if the add fails."""
    try:
        return call(url, queue, "add", "ship", data, options).id
    except ResponseError:
        return None
