// node bullmq_load.mjs PACKAGES PORT JOBS [QUEUES]
// Ten producers add jobs of 300 bytes, and each queue's worker runs twenty at a time. PACKAGES is a folder in which
// BullMQ is installed. The output is a JSON array with the milliseconds that adding each job took.
import {createRequire} from 'node:module';
import path from 'node:path';
import {performance} from 'node:perf_hooks';
import process from 'node:process';

const kProducers = 10;
const [packages, port, jobs, queueCount = '1'] = process.argv.slice(2);
const {Queue, Worker} = createRequire(path.resolve(packages, 'package.json'))('bullmq');
const connection = {host: '127.0.0.1', port: Number(port)};
const names = Array.from({length: Number(queueCount)}, (_, number) => `mail${number || ''}`);
const queues = names.map(name => new Queue(name, {connection}));
const options = {connection, concurrency: 20, removeOnComplete: {count: 1000}};
const workers = names.map(name => new Worker(name, async () => 1, options));

let left = Number(jobs);
const completed = new Promise(resolve => {
  for (const worker of workers) worker.on('completed', () => --left === 0 && resolve(undefined));
});
/** @type {number[]} */
const milliseconds = [];
let added = 0;

async function produce() {
  while (added++ < Number(jobs)) {
    const began = performance.now();
    await queues[added % queues.length].add('send', {text: 'x'.repeat(300)});
    milliseconds.push(performance.now() - began);
  }
}

await Promise.all([completed, ...Array.from({length: kProducers}, produce)]);
process.stdout.write(JSON.stringify(milliseconds), () => process.exit(0));
