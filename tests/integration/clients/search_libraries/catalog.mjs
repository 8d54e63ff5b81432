// The documents that the programs index, and the plain computations that their results are compared with.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";

export const DIMENSIONS = 96;
export const BERLIN = [13.405, 52.52];

const places = [["Berlin", BERLIN], ["Potsdam", [13.064, 52.391]], ["Lisbon", [-9.139, 38.722]]];
const uses = ["running on forest trails", "climbing in winter", "sailing", "cycling to work", "a week of hiking"];

export const products = Array.from({ length: 120 }, (_, n) => {
  const name = `${["light", "warm", "waterproof", "sturdy"][n % 4]} ${["jacket", "boots", "backpack"][n % 3]}`;
  const [city, location] = places[Math.floor(n / 4) % 3];
  return {
    id: `p${n}`,
    name,
    description: `${name} for ${uses[n % 5]} model${n}`,
    brand: ["North Peak", "o'neill & sons", "Müller-Sport"][Math.floor(n / 7) % 3],
    colors: [["red"], ["red", "blue"], ["green", "dark blue"], ["black"]][Math.floor(n / 3) % 4],
    price: ((n * 37) % 120) + 0.5,
    available: n % 6 !== 0,
    released: new Date(Date.UTC(2024, 0, 1 + n)),
    city,
    location,
  };
});

export const idsOf = (items) => items.map((item) => item.id);
export const cheapestFirst = (items) => items.toSorted((a, b) => a.price - b.price);

/** Texts that share words get vectors that are close. */
export function embed(text) {
  const vector = new Array(DIMENSIONS).fill(0);
  for (const word of text.toLowerCase().split(" ")) {
    const bytes = createHash("shake128", { outputLength: DIMENSIONS }).update(word).digest();
    bytes.forEach((byte, i) => (vector[i] += (byte - 127.5) / 128));
  }
  return vector;
}

export const embeddings = {
  embedQuery: async (text) => embed(text),
  embedDocuments: async (texts) => texts.map(embed),
};

export function cosineDistance(a, b) {
  const dot = (x, y) => x.reduce((sum, value, i) => sum + value * y[i], 0);
  return 1 - dot(a, b) / Math.sqrt(dot(a, a) * dot(b, b));
}

/** Returns pairs of an id and a distance, the nearest first. */
export function nearest(text, wanted = () => true) {
  const vector = embed(text);
  const pairs = products.filter(wanted).map((one) => [one.id, cosineDistance(vector, embed(one.description))]);
  return pairs.sort((a, b) => a[1] - b[1]);
}

export function assertNeighbors(found, expected) {
  assert.ok(expected.length > 0);
  assert.deepEqual(found.map(([id]) => id), expected.map(([id]) => id));
  found.forEach(([id, distance], i) => assert.ok(Math.abs(distance - expected[i][1]) < 1e-4, `${id} at ${distance}`));
}

/** The ids must be those of the wanted products, in any order. */
export function assertMatches(ids, wanted, query) {
  const expected = idsOf(products.filter(wanted));
  assert.ok(expected.length > 0);
  assert.deepEqual(ids.toSorted(), expected.sort(), `${query} finds ${ids.length} products of ${expected.length}`);
}
