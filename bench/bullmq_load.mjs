// node bullmq_load.mjs PACKAGES PORT[,PORT...] JOBS [QUEUES [JOBS-PER-SECOND]]
// Ten producers add jobs of 300 bytes, and each queue's worker runs twenty at a time. PACKAGES is a folder in which
// BullMQ is installed. The queues are dealt out to the ports. Without a rate, the producers never pause. The output is
// a JSON array with the milliseconds that adding each job took.
import {createRequire} from 'node:module';
import path from 'node:path';
import {performance} from 'node:perf_hooks';
import process from 'node:process';
import {setTimeout as sleep} from 'node:timers/promises';

const kProducers = 10;
const [packages, portList, jobs, queueCount = '1', rate] = process.argv.slice(2);
const {Queue, Worker} = createRequire(path.resolve(packages, 'package.json'))('bullmq');
const connections = portList.split(',').map(port => ({host: '127.0.0.1', port: Number(port)}));
const names = Array.from({length: Number(queueCount)}, (_, number) => `mail${number || ''}`);
const queues = names.map((name, number) => new Queue(name, {connection: connections[number % connections.length]}));
const options = {concurrency: 20, removeOnComplete: {count: 1000}};
const workers = names.map((name, number) =>
  new Worker(name, async () => 1, {...options, connection: connections[number % connections.length]}));

let left = Number(jobs);
const completed = new Promise(resolve => {
  for (const worker of workers) worker.on('completed', () => --left === 0 && resolve(undefined));
});
/** @type {number[]} */
const milliseconds = [];
let added = 0;
const start = performance.now();

async function produce() {
  while (added++ < Number(jobs)) {
    const number = added;
    if (rate) await sleep(Math.max(0, start + number * 1000 / Number(rate) - performance.now()));
    const began = performance.now();
    await queues[number % queues.length].add('send', {text: 'x'.repeat(300)});
    milliseconds.push(performance.now() - began);
  }
}

await Promise.all([completed, ...Array.from({length: kProducers}, produce)]);
process.stdout.write(JSON.stringify(milliseconds), () => process.exit(0));
