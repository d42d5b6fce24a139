// Delays each request, response and change hint of the web UI, so that they arrive in an unusual order.
// A delay depends on the seed, the request's type and its number, so an extra poll does not change the other delays.
/* global window, history, addEventListener */
window.delayRequests = (seed) => {
  const DELAY_MAX_MS = 1000;
  // A test may replace both functions later, to count requests or to stop the clock.
  const [send, startTimer] = [window.fetch.bind(window), window.setTimeout.bind(window)];
  const pageLoad = history.length;
  const counts = new Map();
  const unloading = new Promise((resolve) => addEventListener('pagehide', resolve));
  /** The number of requests whose response the UI has not received yet. */
  window.delayedRequests = 0;

  /** Hashes text to a number in [0, 1). */
  function fraction(text) {
    let hash = 0;
    for (const character of text) {
      hash = Math.imul(hash ^ character.codePointAt(0), 0x9e3779b1);
      hash ^= hash >>> 15;
    }
    return (hash >>> 0) / 2 ** 32;
  }

  /** Half of the delays are under 65ms. The longest ones outlast the UI's refresh interval and its debounce timers. */
  function delay(event) {
    counts.set(event, (counts.get(event) ?? 0) + 1);
    const ms = DELAY_MAX_MS * fraction(`${counts.get(event)} ${pageLoad} ${event} ${seed}`) ** 4;
    return new Promise((resolve) => startTimer(resolve, ms));
  }

  async function openHints(path, options) {
    await delay('subscription');
    const response = await send(path, options);
    await delay('subscribed');
    const hints = new TransformStream({ transform: (chunk, output) => delay('hint').then(() => output.enqueue(chunk)) });
    return new Response(response.body.pipeThrough(hints), response);
  }

  window.fetch = async (path, options) => {
    const endpoint = String(path).split('/').at(-1);
    if (endpoint === 'changes') return openHints(path, options);
    const type = endpoint === 'rpc' ? JSON.parse(options.body).type : endpoint;
    window.delayedRequests += 1;
    try {
      // Timers stop when the page unloads, but a `keepalive` request must still be sent.
      await Promise.race([delay(`${type} request`), ...(options?.keepalive ? [unloading] : [])]);
      return await send(path, options);
    } finally {
      await delay(`${type} response`);
      window.delayedRequests -= 1;
    }
  };
};
