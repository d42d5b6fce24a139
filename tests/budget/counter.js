// Injected before the page's own scripts: counts what the page does. A slow machine does the same, only later.
(() => {
  const counts = { hints: 0, timers: 0, mutations: 0, created: 0, rows: 0, asked: {} };
  let pending = 0;
  let heard = () => undefined;
  const channel = new MessageChannel();
  /** Goes on after everything that is due now. Not a timer: the test holds those. */
  const turn = () => new Promise((resolve) => {
    channel.port2.onmessage = resolve;
    channel.port1.postMessage(0);
  });
  window.counter = {
    counts,
    /** Waits until more than `seen` hints have come. */
    hint: async (seen) => {
      while (counts.hints <= seen) await new Promise((resolve) => (heard = resolve));
    },
    /** Waits until every answer has come and is on the screen. */
    settled: async () => {
      for (let calm = 0; calm < 5; calm += 1) {
        if (pending > 0) calm = 0;
        await turn();
      }
    },
  };

  const ask = window.fetch;
  const setUncountedInterval = window.setInterval;
  /** Counts the hints in the stream that has no end. */
  const listened = (answer) => {
    const hints = new TransformStream({
      // The broker's heartbeats follow the real clock, so this repeats them on the page's.
      start: (out) => void setUncountedInterval(() => out.enqueue(new TextEncoder().encode(':\n\n')), 10_000),
      transform: (part, out) => {
        const told = new TextDecoder().decode(part).split('data:').length - 1;
        out.enqueue(part);
        counts.hints += told;
        if (told > 0) heard();
      },
    });
    return new Response(answer.body.pipeThrough(hints), answer);
  };
  window.fetch = async (path, options) => {
    if (path === '/changes') return listened(await ask(path, options));
    const what = path === '/rpc' ? JSON.parse(options.body).type : path;
    counts.asked[what] = (counts.asked[what] ?? 0) + 1;
    pending += 1;
    try {
      const answer = await ask(path, options);
      const body = await answer.arrayBuffer();
      return new Response(answer.status === 204 ? null : body, answer);
    } finally {
      pending -= 1;
    }
  };
  for (const name of ['setTimeout', 'setInterval', 'requestAnimationFrame']) {
    const begin = window[name];
    window[name] = (run, ...rest) => begin((...args) => {
      counts.timers += 1;
      run(...args);
    }, ...rest);
  }
  new MutationObserver((changes) => {
    counts.mutations += changes.length;
    for (const node of changes.flatMap((change) => [...change.addedNodes])) {
      counts.created += 1;
      counts.rows += node.nodeType === 1 && node.matches('[role="row"]') ? 1 : 0;
    }
  }).observe(document, { subtree: true, childList: true, attributes: true, characterData: true });
})();
