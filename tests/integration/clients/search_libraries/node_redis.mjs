// The search commands of node-redis, over hashes and JSON. Each index is asked in RESP2 and RESP3 by turns.
import assert from "node:assert/strict";

import { createClient } from "redis";

import {
  BERLIN, DIMENSIONS, assertMatches, assertNeighbors, cheapestFirst, embed, idsOf, nearest, products,
} from "./catalog.mjs";
import { serve, url } from "./steps.mjs";

const clients = [await createClient({ url, RESP: 2 }).connect(), await createClient({ url, RESP: 3 }).connect()];
const blob = (text) => Buffer.from(new Float32Array(embed(text)).buffer);
const idOf = (key) => key.split(":").at(-1);
const everything = { LIMIT: { from: 0, size: 1000 } };

const fields = {
  description: { type: "TEXT", WEIGHT: 2 },
  brand: { type: "TAG" },
  colors: { type: "TAG" },
  city: { type: "TAG", SORTABLE: true },
  price: { type: "NUMERIC", SORTABLE: true },
  location: { type: "GEO" },
  embedding: { type: "VECTOR", ALGORITHM: "HNSW", TYPE: "FLOAT32", DIM: DIMENSIONS, DISTANCE_METRIC: "COSINE" },
};
const paths = Object.fromEntries(
  Object.entries(fields).map(([AS, field]) => [AS === "colors" ? "$.colors[*]" : `$.${AS}`, { ...field, AS }]),
);
const indexes = { "shop-hash": "HASH", "shop-json": "JSON" };

async function load() {
  const [client] = clients;
  await client.ft.create("shop-hash", fields, { ON: "HASH", PREFIX: "shop-hash:" });
  const multi = client.multi();
  for (const { id, description, brand, colors, city, price, location } of products) {
    const plain = { description, brand, city, price, location: location.join() };
    multi.hSet(`shop-hash:${id}`, { ...plain, colors: colors.join(), embedding: blob(description) });
    multi.json.set(`shop-json:${id}`, "$", { ...plain, colors, embedding: embed(description) });
  }
  await multi.exec();
  await client.ft.create("shop-json", paths, { ON: "JSON", PREFIX: "shop-json:" });
}

async function describe(client, index) {
  assert.ok([...(await client.ft._list())].includes(index));
  const info = await client.ft.info(index);
  assert.equal(info.index_name, index);
  assert.equal(info.num_docs, products.length);
  assert.equal(info.hash_indexing_failures, 0);
  assert.equal(info.index_definition.key_type, indexes[index]);
  assert.deepEqual(info.index_definition.prefixes, [`${index}:`]);
  assert.deepEqual(
    info.attributes.map((one) => [one.attribute, one.type, one.flags.includes("SORTABLE")]),
    Object.entries(fields).map(([name, field]) => [name, field.type, field.SORTABLE ?? false]),
  );
  assert.equal(info.attributes.at(-1).dim, DIMENSIONS);
  assert.deepEqual([...(await client.ft.tagVals(index, "city"))].sort(), ["berlin", "lisbon", "potsdam"]);
}

async function filter(client, index) {
  for (const [query, wanted] of [
    ["run", (one) => one.description.includes("running")],
    ['"forest trails" -jacket', (one) => /forest/.test(one.description) && !/jacket/.test(one.name)],
    ["water* (boots|backpack)", (one) => /waterproof b/.test(one.name)],
    ["%sturdi%", (one) => /sturdy/.test(one.name)],
    ["@colors:{dark blue | black}", (one) => /dark blue|black/.test(one.colors.join())],
    ["@brand:{$brand} @price:[(10.5 $most]", (one) => /Müller/.test(one.brand) && one.price > 10.5 && one.price <= 60],
    [`@location:[${BERLIN.join(" ")} 40 km]`, (one) => one.city !== "Lisbon"],
  ]) {
    const PARAMS = { brand: "müller-sport", most: 60 };
    const found = await client.ft.searchNoContent(index, query, { ...everything, PARAMS });
    assertMatches(found.documents.map(idOf), wanted, query);
    assert.equal(found.total, found.documents.length);
  }
}

async function sortAndRank(client, index) {
  const page = await client.ft.search(index, "*", {
    SORTBY: { BY: "price", DIRECTION: "DESC" }, LIMIT: { from: 20, size: 15 }, RETURN: ["price", "brand"],
  });
  assert.equal(page.total, products.length);
  assert.deepEqual(
    page.documents.map(({ id, value }) => [idOf(id), Number(value.price), value.brand]),
    cheapestFirst(products).reverse().slice(20, 35).map(({ id, price, brand }) => [id, price, brand]),
  );
  const ranked = await client.ft.search(index, "model7 | jacket", { WITHSCORES: true });
  assert.equal(ranked.documents[0].value.description, products[7].description);
  assert.ok(ranked.documents[0].score > ranked.documents[1].score);
}

async function compareVectors(client, index) {
  const text = "warm boots for hiking";
  const search = async (query, more) => {
    const options = { PARAMS: { vector: blob(text), ...more }, SORTBY: "distance", RETURN: "distance", ...everything };
    const { documents } = await client.ft.search(index, query, options);
    return documents.map(({ id, value }) => [idOf(id), Number(value.distance)]);
  };
  assertNeighbors(await search("*=>[KNN 5 @embedding $vector AS distance]"), nearest(text).slice(0, 5));
  assertNeighbors(
    await search("(@city:{Lisbon} @price:[0 80])=>[KNN 7 @embedding $vector AS distance]"),
    nearest(text, (one) => one.city === "Lisbon" && one.price <= 80).slice(0, 7),
  );
  assertNeighbors(
    await search("@embedding:[VECTOR_RANGE $radius $vector]=>{$YIELD_DISTANCE_AS: distance}", { radius: 0.5 }),
    nearest(text).filter(([, distance]) => distance <= 0.5),
  );
}

async function aggregate(client, index) {
  const REDUCE = [{ type: "COUNT", AS: "count" }, { type: "SUM", property: "@price", AS: "sum" }];
  const groups = await client.ft.aggregate(index, "@price:[0 100]", {
    STEPS: [
      { type: "GROUPBY", properties: "@city", REDUCE },
      { type: "APPLY", expression: "floor(@sum / @count)", AS: "mean" },
      { type: "SORTBY", BY: "@city" },
    ],
  });
  const expected = Object.entries(Object.groupBy(products.filter((one) => one.price <= 100), (one) => one.city));
  assert.deepEqual(
    groups.results.map(({ city, count, mean }) => [city.toLowerCase(), Number(count), Number(mean)]),
    expected.sort().map(([city, all]) => [
      city.toLowerCase(), all.length, Math.floor(all.reduce((sum, one) => sum + one.price, 0) / all.length),
    ]),
  );

  const options = { LOAD: ["@__key", "@price"], STEPS: [{ type: "SORTBY", BY: "@price", MAX: 1000 }], COUNT: 50 };
  let batch = await client.ft.aggregateWithCursor(index, "*", options);
  assert.equal(batch.results.length, 50);
  const rows = [...batch.results];
  while (batch.cursor !== 0) {
    batch = await client.ft.cursorRead(index, batch.cursor);
    rows.push(...batch.results);
  }
  assert.deepEqual(rows.map((row) => idOf(row.__key)), idsOf(cheapestFirst(products)));
  const { cursor } = await client.ft.aggregateWithCursor(index, "*", options);
  assert.equal(await client.ft.cursorDel(index, cursor), "OK");
  await assert.rejects(client.ft.cursorRead(index, cursor), /Cursor not found/);
}

async function countInOneTransaction(client, index) {
  const count = { LIMIT: { from: 0, size: 0 } };
  const replies = await client.multi().ft.search(index, "*", count).ft.search(index, "boots", count).exec();
  assert.deepEqual(replies.map((reply) => reply.total), [products.length, products.length / 3]);
}

let turn = 0;

async function query() {
  turn += 1;
  for (const [n, index] of Object.keys(indexes).entries()) {
    for (const check of [describe, filter, sortAndRank, compareVectors, aggregate, countInOneTransaction]) {
      await check(clients[(n + turn) % 2], index);
    }
  }
}

/** Replaces an index behind its alias, as applications do to change a schema. */
async function cycle() {
  const client = clients[turn % 2];
  const find = async (query) => (await client.ft.searchNoContent("notes", query)).documents.sort();
  for (const index of await client.ft._list()) if (index.startsWith("notes-")) await client.ft.dropIndex(index);
  await client.ft.create("notes-1", { text: "TEXT" }, { PREFIX: "note:" });
  await assert.rejects(client.ft.create("notes-1", { text: "TEXT" }), /Index already exists/);
  await client.ft.aliasAdd("notes", "notes-1");
  await client.multi()
    .hSet("note:1", { text: "buy apples", due: 5, owner: "ann" })
    .hSet("note:2", { text: "sell apples", due: 9, owner: "bob" })
    .exec();
  assert.deepEqual(await find("apple"), ["note:1", "note:2"]);
  await client.ft.alter("notes-1", { due: "NUMERIC" });
  assert.deepEqual(await find("@due:[6 10]"), ["note:2"]);
  await client.ft.create("notes-2", { text: "TEXT", owner: "TAG" }, { PREFIX: "note:" });
  await client.ft.aliasUpdate("notes", "notes-2");
  await client.ft.dropIndex("notes-1");
  const [, pears] = await Promise.all([client.hSet("note:1", "text", "buy pears"), find("pear @owner:{ann}")]);
  assert.deepEqual(pears, ["note:1"]);
  await client.ft.dropIndex("notes-2", { DD: true });
  assert.equal(await client.exists(["note:1", "note:2"]), 0);
  await assert.rejects(find("*"), /no such index/);
}

async function remove() {
  for (const index of Object.keys(indexes)) await clients[1].ft.dropIndex(index, { DD: true });
}

await serve({ load, query, cycle, remove });
