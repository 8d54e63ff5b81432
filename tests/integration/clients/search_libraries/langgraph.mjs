// A LangGraph.js graph that keeps its checkpoints on the server, and the store for its long-term memory.
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";

import { Annotation, Command, END, START, StateGraph, interrupt } from "@langchain/langgraph";
import { RedisSaver } from "@langchain/langgraph-checkpoint-redis";
import { ShallowRedisSaver } from "@langchain/langgraph-checkpoint-redis/shallow";
import { RedisStore } from "@langchain/langgraph-checkpoint-redis/store";
import { createClient } from "redis";

import { DIMENSIONS, assertMatches, assertNeighbors, embeddings, idsOf, nearest, products } from "./catalog.mjs";
import { serve, url } from "./steps.mjs";

const saver = await RedisSaver.fromUrl(url);
const shallowSaver = await ShallowRedisSaver.fromUrl(url);
const store = await RedisStore.fromConnString(url, {
  index: { dims: DIMENSIONS, embed: embeddings, fields: ["description"] },
});

const State = Annotation.Root({ log: Annotation({ reducer: (a, b) => a.concat(b), default: () => [] }) });
const order = new StateGraph(State)
  .addNode("draft", () => ({ log: ["drafted"] }))
  .addNode("approve", () => ({ log: [`approved by ${interrupt("who approves?")}`] }))
  .addEdge(START, "draft")
  .addEdge("draft", "approve")
  .addEdge("approve", END);
const graph = order.compile({ checkpointer: saver });
const thread = (thread_id) => ({ configurable: { thread_id } });
const waiting = thread("order-1@example.org");

async function load() {
  await graph.invoke({ log: ["ordered"] }, waiting);
  for (const { id, city, description, price } of products) await store.put([city, "shelf"], id, { description, price });
}

async function steps(config, options) {
  const tuples = await Array.fromAsync(saver.list(config, options));
  return tuples.map((tuple) => tuple.metadata.step).sort();
}

async function queryCheckpoints() {
  const state = await graph.getState(waiting);
  assert.deepEqual([state.values.log, state.next], [["ordered", "drafted"], ["approve"]]);
  assert.equal(state.tasks[0].interrupts[0].value, "who approves?");
  const latest = await saver.getTuple(waiting);
  assert.equal((await saver.getTuple(latest.parentConfig)).metadata.step, 0);
  assert.deepEqual(await steps(waiting), [-1, 0, 1]);
  assert.deepEqual(await steps(waiting, { filter: { source: "loop" } }), [0, 1]);
  assert.deepEqual(await steps(waiting, { filter: { step: -1 } }), [-1]);
  assert.deepEqual(await steps(waiting, { before: latest.config }), [-1, 0]);
}

async function queryStore() {
  const keys = (items) => items.map((item) => item.key);
  assert.equal((await store.get(["Potsdam", "shelf"], "p5")).value.price, products[5].price);
  assert.equal(await store.get(["Lisbon", "shelf"], "p5"), null);
  assertMatches(
    keys(await store.search(["Berlin"], { filter: { price: { $gt: 60 } }, limit: 100 })),
    (one) => one.city === "Berlin" && one.price > 60,
    "a filter",
  );
  const newest = products.filter((one) => one.city === "Lisbon").reverse();
  assert.deepEqual(keys(await store.search(["Lisbon"], { offset: 3, limit: 4 })), idsOf(newest.slice(3, 7)));
  const text = "sturdy backpack for climbing";
  const similar = await store.search(["Lisbon"], { query: text, limit: 5 });
  assertNeighbors(
    similar.map(({ key, score }) => [key, 2 - 2 * score]).sort((a, b) => a[1] - b[1]),
    nearest(text, (one) => one.city === "Lisbon").slice(0, 5),
  );
  assert.deepEqual(
    await store.listNamespaces({ suffix: ["shelf"] }),
    ["Berlin", "Lisbon", "Potsdam"].map((city) => [city, "shelf"]),
  );
}

async function query() {
  await queryCheckpoints();
  await queryStore();
}

async function cycle() {
  for (const [checkpointer, kept] of [[saver, 4], [shallowSaver, 1]]) {
    const id = randomUUID();
    const compiled = order.compile({ checkpointer });
    await compiled.invoke({ log: [] }, thread(id));
    const { log } = await compiled.invoke(new Command({ resume: "Ann" }), thread(id));
    assert.deepEqual(log, ["drafted", "approved by Ann"]);
    assert.equal((await Array.fromAsync(compiled.getStateHistory(thread(id)))).length, kept);
    await checkpointer.deleteThread(id);
    assert.deepEqual(await steps(thread(id)), []);
  }
  // Each put searches for the item that it replaces.
  const user = ["users", `u${randomUUID().replaceAll("-", "")}`];
  await store.put(user, "likes: tea", { description: "green tea" });
  await store.put(user, "likes: tea", { description: "black tea" });
  assert.deepEqual((await store.search(user)).map((item) => item.value), [{ description: "black tea" }]);
  await store.delete(user, "likes: tea");
  assert.equal(await store.get(user, "likes: tea"), null);
}

async function remove() {
  const { log } = await graph.invoke(new Command({ resume: "Bob" }), waiting);
  assert.deepEqual(log, ["ordered", "drafted", "approved by Bob"]);
  const client = await createClient({ url }).connect();
  for (const index of ["checkpoints", "checkpoint_blobs", "checkpoint_writes", "store", "store_vectors"]) {
    await client.ft.dropIndex(index, { DD: true });
  }
}

await serve({ load, query, cycle, remove });
