// Redis OM for Node.js, with a repository of hashes and one of JSON documents.
import assert from "node:assert/strict";

import { Client, EntityId, Repository, Schema } from "redis-om";

import { BERLIN, assertMatches, cheapestFirst, idsOf, products } from "./catalog.mjs";
import { serve, url } from "./steps.mjs";

const client = await new Client().open(url);
const fields = {
  description: { type: "text" },
  brand: { type: "string" },
  colors: { type: "string[]" },
  price: { type: "number", sortable: true },
  available: { type: "boolean" },
  released: { type: "date", sortable: true },
  location: { type: "point" },
};
const repositories = ["HASH", "JSON"].map(
  (dataStructure) => new Repository(new Schema(`om-${dataStructure}`, fields, { dataStructure }), client),
);
const entityIds = (entities) => entities.map((entity) => entity[EntityId]);

function entityOf({ description, brand, colors, price, available, released, location: [longitude, latitude] }) {
  return { description, brand, colors, price, available, released, location: { longitude, latitude } };
}

async function load() {
  for (const repository of repositories) {
    await repository.createIndex();
    await Promise.all(products.map((product) => repository.save(product.id, entityOf(product))));
  }
}

const march = new Date(Date.UTC(2024, 2, 1));
const searches = [
  [(all) => all.where("brand").equals("o'neill & sons"), (one) => one.brand === "o'neill & sons"],
  [(all) => all.where("brand").not.equals("North Peak"), (one) => one.brand !== "North Peak"],
  [(all) => all.where("colors").containsOneOf("dark blue", "black"), (one) => /dark|black/.test(one.colors.join())],
  [(all) => all.where("available").false(), (one) => !one.available],
  [(all) => all.where("released").before(march), (one) => one.released < march],
  [(all) => all.where("description").matches("climb"), (one) => /climbing/.test(one.description)],
  [(all) => all.where("description").matches("water*"), (one) => /waterproof/.test(one.name)],
  [(all) => all.where("description").matches("boots light"), (one) => one.name === "light boots"],
  [(all) => all.where("description").matchesExactly("warm jacket"), (one) => one.name === "warm jacket"],
  [
    (all) => all.where("description").matches("bakpack", { fuzzyMatching: true, levenshteinDistance: 1 }),
    (one) => /backpack/.test(one.name),
  ],
  [
    (all) => all.where("location").inRadius((circle) => circle.origin(...BERLIN).radius(10).miles),
    (one) => one.city === "Berlin",
  ],
  [
    (all) => all.where("price").between(20, 60).and("available").true().or("colors").contains("black"),
    (one) => (one.price >= 20 && one.price <= 60 && one.available) || one.colors.includes("black"),
  ],
  [
    (all) => all.where("price").gt(30.5).and((some) => some.where("colors").contains("blue").or("price").gte(110)),
    (one) => one.price > 30.5 && (one.colors.includes("blue") || one.price >= 110),
  ],
];

async function query() {
  const byPrice = cheapestFirst(products);
  for (const repository of repositories) {
    await repository.createIndex();
    for (const [narrow, wanted] of searches) {
      const search = narrow(repository.search());
      assertMatches(await search.return.allIds({ pageSize: 50 }), wanted, search.query);
    }
    assert.equal(await repository.search().return.count(), products.length);
    assertMatches(entityIds(await repository.search().return.all()), () => true, "*");
    const page = await repository.search().sortAscending("price").return.page(30, 12);
    assert.deepEqual(entityIds(page), idsOf(byPrice.slice(30, 42)));
    assert.deepEqual(Object.entries(page[0]).sort(), Object.entries(entityOf(byPrice[30])).sort());
    assert.equal(await repository.search().return.maxId("released"), products.at(-1).id);
    assert.equal((await repository.searchRaw("@price:[50 +inf]").return.min("price")).price, 50.5);
  }
}

/** A schema that gains a field makes the library drop the index and create it again. */
async function cycle() {
  const title = { type: "text" };
  const before = new Repository(new Schema("album", { title }), client);
  const after = new Repository(new Schema("album", { title, year: { type: "number", path: "$.about.year" } }), client);
  await before.dropIndex();
  await before.createIndex();
  await before.save("1", { title: "Songs of the sea", about: { year: 1984 } });
  await before.save("2", { title: "A song for you", about: { year: 1999 } });
  assert.equal(await before.search().where("title").matches("song").return.count(), 2);
  await after.createIndex();
  const album = await after.search().where("year").lt(1990).return.first();
  assert.equal(album.title, "Songs of the sea");
  album.about.year = 2004;
  await after.save(album);
  assert.deepEqual(await after.search().where("year").gt(2000).return.allIds(), ["1"]);
  await after.remove("1");
  await after.expire("2", 0);
  assert.equal(await after.search().return.count(), 0);
  await after.dropIndex();
}

async function remove() {
  for (const repository of repositories) {
    await repository.remove(await repository.search().return.allIds());
    await repository.dropIndex();
  }
}

await serve({ load, query, cycle, remove });
