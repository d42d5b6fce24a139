// Each job name occurs on one line, which the add must record.
const { queue, flows } = require('./open.cjs');

const circular = {};
circular.self = circular;
const [data, opts] = process.env.LIBRARY === 'bunqueue' ? [{}, { group: { id: {} } }] : [circular, {}];

async function main() {
  await queue.add('first', { total: 1 }, { jobId: 'order-7' });
  await queue.add('again', { total: 2 }, { jobId: 'order-7' });
  const concurrent = [];
  for (let user = 0; user < 50; user++) {
    concurrent.push(queue.add('left', { user }));
    concurrent.push(queue.add('right', { user }, { priority: 1 }));
  }
  console.log((await Promise.all(concurrent)).length);
  await queue.addBulk([1, 2].map((user) => ({ name: 'bulk', data: { user } })));
  const node = (name) => ({ name, queueName: 'mail', data: {}, opts: { jobId: name } });
  await flows?.add({ ...node('parent'), children: [node('child')] });
  await queue.addBulk([{ name: 'innocent', data: {} }, { name: 'guilty', data, opts }]).catch((error) => console.log(error.stack));
  try {
    await queue.add('thrown', data, opts);
  } catch (error) {
    console.log(error.stack, Error.stackTraceLimit);
    process.exit(0);
  }
}

main();
