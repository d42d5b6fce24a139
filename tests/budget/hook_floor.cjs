// The least that a hook must do before it can send a line with an add: capture one stack, and read its frames. Nothing is sent.
const { queue } = require('../frameworks/run/open.cjs');

const original = queue.add;
const holder = {};
const isBun = 'bun' in process.versions;
if (!isBun) Error.prepareStackTrace = (_, frames) => frames[1].getFileName().length + frames[1].getPosition();
queue.add = function add(name, data) {
  if (isBun) Error.captureStackTrace(holder, add);
  exports.stack = (isBun ? holder : new Error()).stack;
  return original.call(this, name, data);
};

require('./hook.cjs');
