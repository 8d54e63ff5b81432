// Well-known packages that live on Redis, each doing its job while the server is killed and started once.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import KeyvRedis from "@keyv/redis";
import { createAdapter } from "@socket.io/redis-adapter";
import BeeQueue from "bee-queue";
import { FlowProducer, Queue, QueueEvents, Worker } from "bullmq";
import { RedisStore } from "connect-redis";
import session from "express-session";
import Redis from "ioredis";
import Keyv from "keyv";
import { RateLimiterRedis } from "rate-limiter-flexible";
import { createClient } from "redis";
import Redlock from "redlock";
import { Server as SocketServer } from "socket.io";
import { io as connectSocket } from "socket.io-client";

import { startServer } from "../node/server.mjs";

/** cluster_consumers_test.py starts a cluster and stops its nodes. TORC_PORT is that of a node that stays up. */
const cluster = { port: Number(process.env.TORC_PORT ?? 0), restart: async () => {}, stop: async () => {} };

let server;
before(async () => {
  server = cluster.port ? cluster : await startServer("--appendonly", "yes", "--notify-keyspace-events", "Ex");
});
after(async () => {
  await server.stop();
  // What a failed test left open would hold the process.
  setTimeout(() => process.exit(), 1000).unref();
});

const address = () => ({ host: "127.0.0.1", port: server.port });

/** A client of ioredis that doesn't complain on stderr about the kill. */
function ioredis(options = {}) {
  const client = new Redis({ ...address(), ...options });
  client.on("error", () => {});
  return client;
}

async function nodeRedis() {
  const client = createClient({ url: `redis://127.0.0.1:${server.port}` });
  client.on("error", () => {});
  await client.connect();
  return client;
}

async function until(condition, what, seconds = 30) {
  for (const end = Date.now() + seconds * 1000; Date.now() < end; await pause(20)) {
    if (await insist(condition)) return;
  }
  assert.fail(`timed out: ${what}`);
}

/** Says it again when a node died with the answer: who asked is told that a write is in doubt, and decides. */
async function insist(action) {
  for (;;) {
    try {
      return await action();
    } catch (error) {
      if (!process.env.TORC_NODE_DIES || !error.message.startsWith("INDOUBT")) throw error;
    }
  }
}

test("BullMQ: work, retry, delay, priority, schedule and flows", async () => {
  const connection = { ...address(), maxRetriesPerRequest: null };
  const queue = new Queue("letters", { connection });
  const flows = new FlowProducer({ connection });
  const events = new QueueEvents("letters", { connection });
  const done = new Map();
  const worker = new Worker(
    "letters",
    async (job) => {
      if (job.name === "flaky" && job.attemptsMade < 2) throw new Error("not yet");
      if (job.name === "parent") done.set("children", Object.values(await job.getChildrenValues()).sort());
      done.set(job.name + (job.data.number ?? ""), (done.get(job.name + (job.data.number ?? "")) ?? 0) + 1);
      return job.data.number ?? job.name;
    },
    { connection, concurrency: 5, stalledInterval: 1000, lockDuration: 2000 },
  );
  for (const one of [queue, flows, events, worker]) one.on("error", () => {});
  const completed = new Set();
  events.on("completed", ({ jobId }) => completed.add(jobId));
  await events.waitUntilReady();

  await insist(() => queue.addBulk(Array.from({ length: 200 }, (_, number) => ({ name: "plain", data: { number } }))));
  await insist(() => queue.add("flaky", {}, { attempts: 3, backoff: { type: "fixed", delay: 50 } }));
  await insist(() => queue.add("late", {}, { delay: 300 }));
  await insist(() => queue.add("urgent", {}, { priority: 1 }));
  const twice = await Promise.all([1, 2].map(() => insist(() => queue.add("once", {}, { jobId: "once" }))));
  assert.equal(twice[0].id, twice[1].id);
  await insist(() => queue.upsertJobScheduler("clock", { every: 200 }, { name: "tick" }));
  const children = [1001, 1002].map((number) => ({ name: "child", queueName: "letters", data: { number } }));
  await insist(() => flows.add({ name: "parent", queueName: "letters", children }));
  await until(() => done.has("plain0") && done.has("tick"), "the first jobs");
  // A job that a slow restart finds at work loses its lock, and rightly runs again.
  if (!cluster.port) await until(() => twice[0].isCompleted(), "the job that was added twice");
  await server.restart();
  await insist(() => queue.addBulk(Array.from({ length: 200 }, (_, i) => ({ name: "plain", data: { number: 200 + i } }))));
  await until(
    async () => Object.values(await queue.getJobCounts("wait", "active", "prioritized", "waiting-children")).every((n) => n === 0),
    "all jobs are done",
  );
  await until(() => ["flaky", "late", "urgent", "parent"].every((name) => done.has(name)), "every kind of job");
  for (let number = 0; number < 400; ++number) assert.ok(done.has(`plain${number}`), `job ${number}`);
  assert.deepEqual(done.get("children"), [1001, 1002]);
  assert.equal(done.get("once"), 1);
  await until(() => completed.size > 200, "events of jobs on both sides of the crash");
  // A worker that was told that its word about a job is in doubt counts the job as failed.
  const tryAgain = async () => {
    await insist(() => queue.retryJobs({ state: "failed" }));
    return (await queue.getFailedCount()) === 0;
  };
  if (process.env.TORC_NODE_DIES) await until(tryAgain, "jobs that a dying node left in doubt");
  assert.equal(await insist(() => queue.getFailedCount()), 0);
  await insist(() => queue.removeJobScheduler("clock"));
  await worker.close();
  await insist(() => queue.obliterate({ force: true }));
  await Promise.all([queue.close(), flows.close(), events.close()]);
});

test("Bee-Queue: work, retry and delay", async () => {
  const settings = { redis: address(), activateDelayedJobs: true, nearTermWindow: 5000 };
  const open = () => new BeeQueue("bees", settings).on("error", () => {});
  const done = new Set();
  let tries = 0;
  const work = async (job) => {
    if (job.data.flaky && ++tries < 3) throw new Error("not yet");
    done.add(job.data.name);
  };
  const queue = open();
  queue.process(4, work);
  await insist(() => queue.createJob({ name: "flaky", flaky: true }).retries(3).save());
  await insist(() => queue.createJob({ name: "late" }).delayUntil(Date.now() + 300).save());
  await Promise.all(Array.from({ length: 100 }, (_, i) => insist(() => queue.createJob({ name: i }).save())));
  await until(() => done.size === 102, "the first jobs");
  await queue.close(20000);

  const producer = open();
  await insist(() => producer.createJob({ name: "left waiting" }).save());
  await insist(() => producer.createJob({ name: "left for later" }).delayUntil(Date.now() + 300).save());
  await producer.close(20000);
  await server.restart();
  // It loads its scripts when it opens, so it has to open anew.
  const heir = open();
  heir.process(4, work);
  await until(() => done.has("left waiting") && done.has("left for later"), "the jobs from before the crash");
  await heir.close(20000);
});

test("connect-redis: sessions of express", async () => {
  const client = await nodeRedis();
  const store = new RedisStore({ client, prefix: "session:", ttl: 100 });
  const middleware = session({ store, secret: "s", resave: false, saveUninitialized: false });
  const web = createServer((request, response) => {
    middleware(request, response, () => {
      request.session.visits = (request.session.visits ?? 0) + 1;
      response.end(String(request.session.visits));
    });
  });
  await once(web.listen(0, "127.0.0.1"), "listening");
  const url = `http://127.0.0.1:${web.address().port}/`;
  const first = await fetch(url);
  assert.equal(await first.text(), "1");
  const cookie = first.headers.get("set-cookie").split(";")[0];
  const visit = async () => (await fetch(url, { headers: { cookie } })).text();
  assert.equal(await visit(), "2");
  await server.restart();
  await until(() => client.ping().then(() => true, () => false), "the client is back");
  assert.equal(await visit(), "3");
  assert.equal((await store.all()).length, 1);
  await store.clear();
  assert.equal(await store.length(), 0);
  web.closeAllConnections();
  web.close();
  client.destroy();
});

test("rate-limiter-flexible: points run out, blocks stay", async () => {
  const client = ioredis();
  const limiter = new RateLimiterRedis({ storeClient: client, points: 5, duration: 60, blockDuration: 60 });
  const results = await Promise.allSettled(Array.from({ length: 20 }, () => limiter.consume("visitor")));
  assert.equal(results.filter(({ status }) => status === "fulfilled").length, 5);
  await server.restart();
  await client.ping();
  await assert.rejects(limiter.consume("visitor"), (refused) => refused.msBeforeNext > 1000);
  assert.equal((await limiter.consume("another")).remainingPoints, 4);
  client.disconnect();
});

test("Redlock: one holder at a time, also over a crash", async () => {
  const clients = [ioredis(), ioredis()];
  const [one, other] = clients.map((client) => new Redlock([client], { retryCount: 0 }));
  for (const locks of [one, other]) locks.on("clientError", () => {});
  const lock = await one.lock("resource", 20000);
  await assert.rejects(other.lock("resource", 1000));
  await server.restart();
  await Promise.all(clients.map((client) => client.ping()));
  await assert.rejects(other.lock("resource", 1000));
  await (await lock.extend(20000)).unlock();
  await (await other.lock("resource", 1000)).unlock();
  for (const client of clients) client.disconnect();
});

test("Socket.IO's adapter: rooms over two servers", async () => {
  const clients = [];
  const servers = [];
  for (let i = 0; i < 2; ++i) {
    const [publisher, subscriber] = [ioredis(), ioredis()];
    clients.push(publisher, subscriber);
    const web = createServer();
    const sockets = new SocketServer(web, { adapter: createAdapter(publisher, subscriber) });
    sockets.on("connection", (socket) => socket.join("room"));
    await once(web.listen(0, "127.0.0.1"), "listening");
    servers.push({ sockets, port: web.address().port });
  }
  const visitors = servers.map(({ port }) => connectSocket(`http://127.0.0.1:${port}`, { transports: ["websocket"] }));
  const heard = [new Set(), new Set()];
  visitors.forEach((visitor, i) => visitor.on("news", (text) => heard[i].add(text)));
  const everybodyHears = (text) =>
    until(() => {
      servers[0].sockets.to("room").emit("news", text);
      return heard.every((texts) => texts.has(text));
    }, `everybody hears "${text}"`);
  await everybodyHears("before");
  assert.equal((await servers[0].sockets.in("room").fetchSockets()).length, 2);
  await server.restart();
  await everybodyHears("after");
  for (const visitor of visitors) visitor.disconnect();
  for (const { sockets } of servers) await sockets.close();
  // The adapter doesn't wait for its last commands, and disconnect() would reject those that are unanswered.
  await Promise.all(clients.map((client) => client.quit()));
});

test("Keyv: values, expiry, namespaces", async () => {
  const keyv = new Keyv({ store: new KeyvRedis(`redis://127.0.0.1:${server.port}`), namespace: "shop" });
  keyv.on("error", () => {});
  await keyv.set("plain", { price: 12 });
  await keyv.set("short", 1, 100);
  await until(async () => (await keyv.get("short")) === undefined, "it expires");
  await server.restart();
  await until(async () => (await keyv.get("plain"))?.price === 12, "the value is there after a crash");
  await keyv.set("other", 1);
  const names = [];
  for await (const [name] of keyv.iterator()) names.push(name);
  assert.deepEqual(names.sort(), ["other", "plain"]);
  assert.equal(await keyv.delete("plain"), true);
  await keyv.clear();
  assert.equal(await keyv.get("other"), undefined);
  await keyv.disconnect();
});

test("node-redis and expired events: who listens hears a session end", async () => {
  const client = await nodeRedis();
  const listener = await nodeRedis();
  const ended = [];
  await listener.subscribe("__keyevent@0__:expired", (key) => ended.push(key));
  // A failover may lose an event, so most of them will do.
  for (let index = 0; index < 200; index++) await insist(() => client.set(`early:${index}`, "x", { PX: 100 }));
  await until(() => ended.filter((key) => key.startsWith("early:")).length > 150, "the first sessions end");
  await server.restart();
  let number = 1;
  await until(async () => {
    await client.set(`visit:${number++}`, "x", { PX: 50 }).catch(() => {});
    return ended.some((key) => key.startsWith("visit:"));
  }, "a session after the crash ends");
  client.destroy();
  listener.destroy();
});
