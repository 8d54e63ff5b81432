// Adds numbers to a set through a library's Sentinel mode, and prints each that was acknowledged.
//
//   node sentinel_writer.mjs LIBRARY SETTINGS      see sentinel_clients_test.py
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import { createSentinel } from "redis";

const library = process.argv[2];
const { sentinels, password, sentinelPassword } = JSON.parse(process.argv[3]);
const complain = (error) => console.error(String(error));
const print = (number) => process.stdout.write(`${number}\n`);
console.log = console.error; // node-redis logs its own errors there

function ioredis(role) {
  const client = new Redis({
    sentinels, password, sentinelPassword, role, name: "mymaster",
    failoverDetector: true, sentinelCommandTimeout: 1000, connectTimeout: 2000, commandTimeout: 3000,
  }).on("error", complain);
  // ioredis stops reconnecting if +switch-master arrives while it asks a Sentinel for the address.
  client.on("end", () => client.connect().catch(complain));
  return (number) => client.sadd(library, number);
}

async function nodeRedis(socket) {
  const client = createSentinel({
    name: "mymaster", sentinelRootNodes: sentinels,
    nodeClientOptions: { password, socket },
    // Without pings, the idle subscription times out while the library waits for a frozen Sentinel, and it starts over.
    sentinelClientOptions: { password: sentinelPassword, socket, pingInterval: 250 },
  }).on("error", complain);
  await client.connect();
  return (number) => client.sAdd(library, String(number));
}

const add = await {
  ioredis: () => ioredis("master"),
  "ioredis-replica": () => ioredis("slave"),
  "node-redis": () => nodeRedis({ socketTimeout: 2000, reconnectStrategy: false }),
  // The default strategy dials the primary that it was given for ever. This timeout makes the client ask for one
  // before a silent primary is declared down.
  "node-redis-default": () => nodeRedis({ socketTimeout: 800 }),
}[library]();
for (let number = 0; ; ++number) {
  await add(number).then(() => print(number), complain);
  await sleep(50);
}
