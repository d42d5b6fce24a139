// The processor that sandboxed.js runs outside its main thread.
const { isMainThread } = require('node:worker_threads');

module.exports = async (job) => {
  await job.updateProgress(50);
  await job.log(isMainThread && process.send ? 'in a child process' : `in ${isMainThread ? 'the parent' : 'a thread'}`);
  if (!job.data.amount) throw new Error('no amount');
  return job.data.amount * 2;
};
