// The least that any hook must do: capture one stack for each add. The stack is neither read nor sent.
const { queue } = require('../frameworks/run/open.cjs');

const original = queue.add;
const holder = {};
queue.add = function add(name, data) {
  Error.captureStackTrace(holder, add);
  return original.call(this, name, data);
};

require('./hook.cjs');
