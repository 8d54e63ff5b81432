// Both vector stores of LangChain.js, on the version of node-redis that it depends on.
import assert from "node:assert/strict";
import { createRequire } from "node:module";

import { FluentRedisVectorStore, Geo, Num, RedisVectorStore, Tag, Text, Timestamp } from "@langchain/redis";

import { BERLIN, assertNeighbors, embeddings, nearest, products } from "./catalog.mjs";
import { serve, url } from "./steps.mjs";

const { createClient } = createRequire(import.meta.resolve("@langchain/redis"))("redis");
const redisClient = await createClient({ url }).connect();

const classic = new RedisVectorStore(embeddings, {
  redisClient,
  indexName: "classic",
  customSchema: { city: { type: "TAG" }, price: { type: "NUMERIC", SORTABLE: true }, name: { type: "TEXT" } },
});
const types = { id: "text", name: "text", colors: "tag", price: "numeric", released: "numeric", location: "geo" };
const fluent = new FluentRedisVectorStore(embeddings, {
  redisClient,
  indexName: "fluent",
  indexOptions: { ALGORITHM: "FLAT", DISTANCE_METRIC: "COSINE" },
  customSchema: Object.entries(types).map(([name, type]) => ({ name, type })),
});

async function load() {
  // The classic store numbers the keys of each batch from the count in FT.INFO.
  for (let first = 0; first < products.length; first += 30) {
    const batch = products.slice(first, first + 30);
    await classic.addDocuments(batch.map(({ description, id, name, city, price }) => ({
      pageContent: description, metadata: { id, name, city, price, note: `sold in ${city} only` },
    })));
    await fluent.addDocuments(batch.map(({ description, id, name, colors, price, released, location }) => ({
      pageContent: description, metadata: { id, name, colors, price, released, location: location.join() },
    })));
  }
}

const text = "light jacket for sailing";

function assertBest(found, wanted) {
  assertNeighbors(found.map(([{ metadata }, distance]) => [metadata.id, distance]), nearest(text, wanted).slice(0, 6));
}

async function queryClassic() {
  assertBest(await classic.similaritySearchWithScore(text, 6));
  assertBest(await classic.similaritySearchWithScore(text, 6, ["berlin", "lisbon"]), (one) => one.city !== "Potsdam");
  const vector = await embeddings.embedQuery(text);
  for (const [filter, wanted] of [
    [{ city: "Lisbon" }, (one) => one.city === "Lisbon"],
    [{ city: ["Lisbon", "Potsdam"] }, (one) => one.city !== "Berlin"],
    [{ price: { min: 100 } }, (one) => one.price >= 100],
    [{ name: "boots" }, (one) => /boots/.test(one.name)],
    [{ city: "Berlin", price: { max: 70 } }, (one) => one.city === "Berlin" && one.price <= 70],
  ]) {
    assertBest(await classic.similaritySearchVectorWithScoreAndMetadata(vector, 6, filter), wanted);
  }
  const documents = await classic.asRetriever(200).invoke(products[41].description);
  assert.equal(documents.length, products.length);
  assert.equal(documents[0].pageContent, products[41].description);
}

async function queryFluent() {
  const april = new Date(Date.UTC(2024, 3, 1));
  for (const [filter, wanted] of [
    [undefined, undefined],
    [Tag("colors").eq(["dark blue", "black"]), (one) => /dark|black/.test(one.colors)],
    [Tag("colors").ne("red").and(Num("price").lt(50)), (one) => !one.colors.includes("red") && one.price < 50],
    [Text("name").eq("warm boots").or(Num("price").gte(115)), (one) => one.name === "warm boots" || one.price >= 115],
    [Text("name").wildcard("*pack"), (one) => /backpack/.test(one.name)],
    [Text("name").fuzzy("stardi"), (one) => /sturdy/.test(one.name)],
    [Geo("location").outside(...BERLIN, 100, "km"), (one) => one.city === "Lisbon"],
    [Timestamp("released").gt(april), (one) => one.released > april],
  ]) {
    assertBest(await fluent.similaritySearchWithScore(text, 6, filter), wanted);
  }
}

async function query() {
  await queryClassic();
  await queryFluent();
}

async function cycle() {
  const store = new RedisVectorStore(embeddings, { redisClient, indexName: "memos", ttl: 3600 });
  const add = (pageContent) => store.addDocuments([{ pageContent, metadata: { source: "a-b:c" } }]);
  const find = async (words) => (await store.similaritySearch(words, 5)).map((one) => one.pageContent);
  await store.delete({ deleteAll: true });
  await add("red apples");
  await add("green apples");
  await add("green tea");
  assert.deepEqual(await find("red apples"), ["red apples", "green apples", "green tea"]);
  await store.delete({ ids: ["0"] });
  assert.deepEqual(await find("red apples"), ["green apples", "green tea"]);
  assert.equal(await store.dropIndex(true), true);
  assert.equal(await store.checkIndexExists(), false);
}

async function remove() {
  await classic.delete({ deleteAll: true });
  await fluent.delete({ deleteAll: true });
}

await serve({ load, query, cycle, remove });
