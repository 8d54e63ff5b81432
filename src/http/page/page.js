// The page: asks the node every few seconds and shows what it says. Other nodes are asked through it.
import { add, ask, change, drain, forget, replace, whenDone } from "/actions.js";
import { bytes, duration, element, hourChart, slotStrip, table } from "/charts.js";

const EVERY_MS = 3000;
const HOT_SECONDS = 5;
const place = (id) => document.getElementById(id);
const control = (id) => /** @type {HTMLInputElement} */ (place(id));
const cards = new Map(); // by node's id: { root, facts, buttons }
let cluster = { names: new Map(), alive: [], seeds: [], bytesPerSlot: 0, databases: ["0"] };

/** INFO's lines as fields. */
function fieldsOf(info) {
  const lines = (info ?? "").split("\n").filter((line) => line && !line.startsWith("#"));
  return Object.fromEntries(lines.map((line) => [line.slice(0, line.indexOf(":")), line.slice(line.indexOf(":") + 1)]));
}

/** The value of a line such as `a=1,b=2` as fields. */
const partsOf = (line) => Object.fromEntries(line.split(",").map((part) => part.split("=")));

/** Of each node the slots it holds: [first, last, whether it comes first there]. */
function slotsByNode(shards) {
  const held = new Map();
  for (const shard of shards ?? [])
    shard.nodes.forEach((node, i) => {
      if (!held.has(node.id)) held.set(node.id, []);
      for (let at = 0; at < shard.slots.length; at += 2)
        held.get(node.id).push([shard.slots[at], shard.slots[at + 1], i === 0]);
    });
  return held;
}

const count = (number) => Number(number ?? 0).toLocaleString("en");
const slotsIn = (ranges) => ranges.reduce((sum, [from, to]) => sum + to - from + 1, 0);
const databasesOf = (info) => Object.keys(info).filter((name) => /^db\d+$/.test(name));
const keysOf = (info) => databasesOf(info).reduce((sum, db) => sum + Number(info[db].match(/keys=(\d+)/)[1]), 0);
// A node of an older release has no such field.
const tableBytesOf = (info) => Number(info.table_bytes ?? 0);

/** The share of lookups on these nodes that found their key. */
function hitRate(infos) {
  const sum = (field) => infos.reduce((total, info) => total + Number(info[field] ?? 0), 0);
  const lookups = sum("keyspace_hits") + sum("keyspace_misses");
  return lookups ? `${(100 * sum("keyspace_hits") / lookups).toFixed(1)} % of ${count(lookups)} lookups` : "no lookups";
}

function gauge(used, whole) {
  return element("meter", { min: 0, max: Math.max(whole, 1), value: used, high: whole * 0.85, optimum: 0 });
}

/** What a card says of a node that answers. */
function figures(info, history) {
  const limit = Number(info.maxmemory) || Number(info.total_system_memory);
  const stored = Number(info.log_bytes) + tableBytesOf(info);
  const disk = stored + Number(info.disk_free_bytes);
  const rows = [
      ['Commands', `${count(info.instantaneous_ops_per_sec)} per second`],
      ['Clients', count(info.connected_clients)], ['Keys', count(keysOf(info))],
      ['Hit rate', hitRate([info])],
      ['Memory', `${bytes(info.used_memory)} of ${bytes(limit)}`, gauge(Number(info.used_memory), limit)],
      Number.isNaN(disk) ?
          ['Disk', bytes(stored)] :
          ['Disk', `${bytes(stored)}, ${bytes(info.disk_free_bytes)} free`, gauge(stored, disk)]
  ];
  if (tableBytesOf(info) > 0) rows.push(["Tables", `${count(info.table_keys)} keys in ${bytes(info.table_bytes)}`]);
  const series = (name) => (history ?? []).map((sample) => [sample.time, sample[name]]);
  return [
    element("dl", {}, ...rows.flatMap(([name, text, bar]) =>
      [element("dt", {}, name), element("dd", {}, text, bar ?? "")])),
    hourChart("Latency (p99)", series("p99-ns"), duration),
    hourChart("Commands/s", series("commands-per-second"), count),
    element("p", { className: "axis hint" }, element("span", {}, "an hour ago"), element("span", {}, "now"))];
}

function stateOf(node) {
  const style = { alive: "good", suspect: "warn" }[node.state] ?? "bad";
  const role = node.ring === "member" ? "" : `, ${node.ring === "outside" ? "not in the ring" : node.ring}`;
  return element("span", { className: style }, `${node.state}${role}`);
}

/** Buttons stay the same elements, so that who steers by keyboard keeps the place. */
function cardOf(node) {
  if (cards.has(node.id)) return cards.get(node.id);
  const button = (text, act) => element("button", { type: "button", onclick: () => act(cluster, card.node) }, text);
  const card = { facts: element("div"), root: element("article", { className: "node" }),
    drain: button("Drain …", drain), replace: button("Replace …", replace), forget: button("Forget …", forget) };
  card.root.append(card.facts, element("p", { className: "buttons" }, card.drain, card.replace, card.forget));
  card.facts.className = "node-facts";
  cards.set(node.id, card);
  return card;
}

function showNode(node, details, held, inCluster) {
  const card = cardOf(node);
  card.node = node;
  const isDown = node.state === "down" || node.state === "left";
  card.root.className = isDown ? "node down" : "node";
  const silent = node["heard-ms-ago"] === null ? "" : ` for ${Math.round(node["heard-ms-ago"] / 1000)} seconds`;
  card.facts.replaceChildren(
    element("header", {}, element("h3", {}, node.client), stateOf(node)),
    ...(inCluster ? [slotStrip(held)] : []),
    ...(details?.info ? figures(fieldsOf(details.info), details.history)
      : [element("p", { className: "faint" }, isDown ? `No heartbeat${silent}.` : details?.problem ?? "No answer yet.")]));
  card.drain.hidden = !inCluster || isDown || node.ring !== "member";
  card.replace.hidden = !inCluster || !isDown || node.ring !== "member";
  card.forget.hidden = !inCluster || node.ring !== "outside" || Boolean(node.self);
  return card.root;
}

function showWork(ring, members, nodes) {
  const lines = members.filter((node) => node.ring === "member" && node.state === "down")
    .map((node) => `${node.client} is down and is missing writes. It catches up when it returns or is replaced.`);
  if (ring.move) {
    const name = cluster.names.get(ring.move.node) ?? "A new node";
    const does = { join: "is joining", leave: "is leaving", replace: "is replacing a node" }[ring.move.kind];
    const what = ring.move.kind === "replication-factor" ? "The replication factor is changing" : `${name} ${does}`;
    lines.push(`${what}: ${ring.move["shards-done"]} of ${ring.move["shards-total"]} shards moved, ` +
      `${ring.move.seconds} seconds so far.`);
  }
  for (const { node, info } of nodes) {
    if (Number(info.hints_pending))
      lines.push(`${node.client} holds ${count(info.hints_pending)} hints (${bytes(info.hints_bytes)}) for other nodes.`);
    if (Number(info.divergent_ranges))
      lines.push(`${node.client} is repairing ${info.divergent_ranges} shards that differ from other replicas.`);
    if (Number(info.linearizable_groups_transferring))
      lines.push(`${node.client} is copying linearizable keys from the leaders of ${info.linearizable_groups_transferring} groups.`);
    if (Number(info.unsettled_shards))
      lines.push(`${node.client} is catching up with the other replicas on ${info.unsettled_shards} shards.`);
  }
  if (nodes.some(({ info }) => Number(info.colocation_moving))) lines.push("Keys are moving to the slots of new co-location rules.");
  if (!lines.length) lines.push("Idle: no shards are moving, no hints are pending, and all replicas matched when last compared.");
  const total = (/** @type {string} */ field) => nodes.reduce((sum, { info }) => sum + Number(info[field] ?? 0), 0);
  if (total("transactions_completed"))
    lines.push(`${count(total("transactions_completed"))} commands on several slots have run as transactions, with ` +
      `${count(total("transaction_retries"))} retries and ${count(total("transaction_lock_waits"))} waits for locks.`);
  const rules = Math.max(0, ...nodes.map(({ info }) => Number(info.colocation_rules ?? 0)));
  if (rules) lines.push(`Co-location rules: ${count(rules)}. TORC.RING COLOCATE LIST shows them.`);
  place("work-list").replaceChildren(...lines.map((line) => element("li", {}, line)));
}

/** Each group's line of INFO as fields: its leader's line, or else that of any node. */
function groupsOf(nodes) {
  const groups = new Map();
  for (const { info } of nodes)
    for (const [name, line] of Object.entries(info).filter(([name]) => name.startsWith("group_"))) {
      const group = partsOf(line);
      if (group.role === "leader" || !groups.has(name)) groups.set(name, { ...group, name: name.slice("group_".length) });
    }
  return [...groups.values()];
}

function showGroups(nodes) {
  const most = (field) => Math.max(0, ...nodes.map(({ info }) => Number(info[field] ?? 0)));
  const total = most("linearizable_groups");
  place("groups").hidden = !total;
  if (!total) return;
  const leaders = nodes.filter(({ info }) => Number(info.linearizable_groups_led));
  const unled = Math.max(total - leaders.reduce((sum, { info }) => sum + Number(info.linearizable_groups_led), 0), 0);
  const sentences = leaders.map(({ node, info }) => `${node.client} leads ${count(info.linearizable_groups_led)} of ${count(total)}.`);
  if (unled) sentences.push(`Groups without a leader: ${count(unled)}.`);
  sentences.push(`The largest lag is ${count(most("linearizable_groups_max_lag"))} entries.`);
  place("groups-state").className = unled ? "bad" : "";
  place("groups-state").textContent = sentences.join(" ");
  place("groups-choice").hidden = total === 1;
  const rows = groupsOf(nodes).map((group) =>
    [group.name, cluster.names.get(group.leader) ?? group.leader, group.term, count(group.committed), count(group.lag)]);
  const columns = [["Group", ""], ["Leader", ""], ["Term", ""], ["Committed", "number"], ["Lag", "number"]];
  place("group-list").replaceChildren(...(rows.length ? [table(columns, rows)] : []));
}

function indexStateOf(index) {
  if (Number(index.built_percent) < 100) return `${index.built_percent} % built`;
  return Number(index.unlinked_vectors) ? `linking ${count(index.unlinked_vectors)} vectors` : "ready";
}

/** Each node has a row for its copy of each index. */
function showIndexes(nodes) {
  const copies = nodes.flatMap(({ node, info }) => Object.entries(info)
    .filter(([field]) => /^search_index\d+$/.test(field)).map(([, line]) => ({ node, index: partsOf(line) })));
  place("indexes").hidden = !copies.length;
  copies.sort((a, b) => a.index.name.localeCompare(b.index.name, "en"));
  const rows = copies.map(({ node, index }) => [decodeURIComponent(index.name), node.client,
    `${count(index.documents)} documents`, bytes(index.bytes), indexStateOf(index)]);
  const columns = [["Index", "foreign"], ["Node", ""], ["Size", "number"], ["Memory", "number"], ["State", ""]];
  place("index-list").replaceChildren(table(columns, rows, "wide"));
  const sentences = (field, says) => nodes.filter(({ info }) => Number(info[field]))
    .map(({ node, info }) => `${node.client} has ${count(info[field])} ${says}.`);
  const unreadable = sentences("search_unreadable_keys", "unreadable keys, which make queries fail");
  const waiting = sentences("search_backlog_keys", "changed keys to index");
  place("indexes-backlog").className = unreadable.length ? "bad" : "";
  place("indexes-backlog").textContent = [...unreadable, ...waiting].join(" ") || "No changed key waits to be indexed.";
}

function showSlow(nodes) {
  const entries = nodes.flatMap(({ node, slow }) => (slow ?? []).map((entry) => ({ node, entry })));
  entries.sort((a, b) => b.entry[1] - a.entry[1]);
  const rows = entries.slice(0, 20).map(({ node, entry: [, time, microseconds, words, client, name] }) =>
    [new Date(time * 1000).toLocaleTimeString(), duration(microseconds * 1000), words.join(" "),
      `${name ? `${name}, ` : ""}${client} at ${node.client}`]);
  const columns = [["When", ""], ["Took", "number"], ["Command", "foreign"], ["Client", "foreign"]];
  place("slow").replaceChildren(rows.length ? table(columns, rows, "wide")
    : element("p", { className: "hint" }, "No command took longer than slowlog-log-slower-than."));
}

function showState(members) {
  const down = members.filter((node) => node.ring !== "outside" && node.state !== "alive");
  const total = members.filter((node) => node.ring !== "outside").length;
  const text = down.length ? `${down.length} of ${total} nodes ${down.length > 1 ? "are" : "is"} not responding`
    : total > 1 ? `${total} nodes, all alive` : "alive";
  place("state").className = down.length ? "bad" : "good";
  if (place("state").textContent !== text) place("state").textContent = text; // read aloud once
  document.title = down.length ? `(!) ${text} – Torc` : "Torc";
}

async function refresh() {
  const { ring, members, shards, problem } = await ask("/api/overview");
  const alone = [{ id: "", client: location.host, state: "alive", ring: "member", self: 1 }];
  const nodes = (members ?? alone).sort((a, b) => a.client.localeCompare(b.client, "en", { numeric: true }));
  const answers = await Promise.all(nodes.map((node) => {
    if (node.state !== "alive") return null;
    const wish = { ...(members && !node.self && { id: node.id }), ...(control("each-group").checked && { groups: "all" }) };
    return ask("/api/node", wish).catch((error) => ({ problem: error.message }));
  }));
  const held = slotsByNode(shards);
  const answered = nodes.map((node, i) => ({ node, slow: answers[i]?.slow, info: fieldsOf(answers[i]?.info) }));
  const live = answered.filter(({ info }) => info.log_bytes !== undefined);
  const sum = (what) => live.reduce((total, one) => total + what(one), 0);
  cluster = {
    names: new Map(nodes.map((node) => [node.id, node.client])),
    alive: nodes.filter((node) => node.state === "alive").map((node) => node.id),
    seeds: nodes.filter((node) => node.state === "alive").slice(0, 3).map((node) => node.bus),
    bytesPerSlot: sum(({ info }) => Number(info.log_live_bytes) + tableBytesOf(info)) / Math.max(sum(({ node }) => slotsIn(held.get(node.id) ?? [])), 1),
    databases: members ? ["0"] : databasesOf(live[0]?.info ?? {}).map((name) => name.slice(2)),
  };
  const shown = nodes.map((node, i) => showNode(node, answers[i], held.get(node.id) ?? [], Boolean(members)));
  const list = place("nodes");
  if (shown.length !== list.children.length || shown.some((card, i) => card !== list.children[i])) list.replaceChildren(...shown);
  for (const part of ["add", "legend", "work"]) place(part).hidden = !ring;
  if (ring) showWork(ring, nodes, live);
  place("hit-rate").textContent = `Hit rate since the start: ${hitRate(live.map(({ info }) => info))}.`;
  showGroups(live);
  showIndexes(live);
  showSlow(answered);
  showState(nodes);
  if (!members && problem && !problem.includes("cluster support disabled")) place("state").textContent = problem;
}

async function findKeys() {
  const button = control("find-keys");
  button.disabled = true;
  let largest = [], seen = 0;
  try {
    for (const db of cluster.databases)
      for (let cursor = "0", first = true; first || cursor !== "0"; first = false) {
        const step = await ask("/api/keys", { db, cursor });
        cursor = step.cursor;
        seen += step["keys-seen"];
        largest = [...largest, ...step.largest].sort((a, b) => b.bytes - a.bytes).slice(0, 20);
        place("keys-state").textContent = `${count(seen)} keys scanned …`;
      }
    place("keys-state").textContent = `Scanned ${count(seen)} keys.`;
  } catch (error) {
    place("keys-state").textContent = `Stopped after ${count(seen)} keys: ${error.message}`;
  }
  const columns = [["Memory", "number"], ["Type", ""], ["Key", "foreign"]];
  const rows = largest.map((key) => [bytes(key.bytes), key.type, cluster.databases.length > 1 ? `${key.key} (db ${key.db})` : key.key]);
  place("keys").replaceChildren(...(rows.length ? [table(columns, rows, "wide")] : []));
  button.disabled = false;
}

/** Measures on one node, and returns its report. A measurement that is under way is shown, not replaced. */
async function measureHotKeys(id) {
  const node = id ? { id } : {};
  const [earlier] = (await ask("/api/hot-keys", node)) ?? [];
  if (!earlier?.["tracking-active"]) await change("/api/track-hot-keys", { ...node, seconds: HOT_SECONDS });
  await new Promise((resolve) => setTimeout(resolve, HOT_SECONDS * 1000));
  return ((await ask("/api/hot-keys", node)) ?? [{}])[0];
}

async function findHotKeys() {
  const button = control("find-hot");
  button.disabled = true;
  place("hot-state").textContent = "Measuring …";
  const results = await Promise.allSettled(cluster.alive.map(measureHotKeys));
  const reports = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  const ranking = (field, title, format) => {
    const sums = new Map();
    for (const list of reports.map((report) => report[field] ?? []))
      for (let at = 0; at < list.length; at += 2) sums.set(list[at], (sums.get(list[at]) ?? 0) + list[at + 1]);
    const rows = [...sums].sort((a, b) => b[1] - a[1]).slice(0, 10).map(([key, sum]) => [format(sum), key]);
    return rows.length ? [table([[title, "number"], ["Key", "foreign"]], rows, "wide")] : [];
  };
  const tables = [...ranking("by-cpu-time-us", "CPU time", (us) => duration(us * 1000)),
    ...ranking("by-net-bytes", "Network", bytes)];
  place("hot").replaceChildren(...tables);
  const failure = results.find((result) => result.status === "rejected");
  place("hot-state").textContent = failure ? `${reports.length} of ${results.length} nodes measured: ${failure.reason.message}`
    : tables.length ? "Done." : "No command used a key.";
  button.disabled = false;
}

async function watch() {
  if (!document.hidden) {
    try {
      await refresh();
    } catch (error) {
      place("state").className = "bad";
      place("state").textContent = `The node that serves this page is not responding: ${error.message}`;
    }
  }
  setTimeout(watch, EVERY_MS);
}

function showHealth({ survives, verdict, findings }) {
  place("verdict").className = survives === null ? "warn" : survives ? "good" : "bad";
  place("verdict").textContent = verdict;
  place("findings").replaceChildren(...findings.map(({ severity, problem, nodes, remedy }) => element("li", {},
    element("strong", { className: severity === "critical" ? "bad" : "warn" }, `${severity}: `), problem,
    element("div", { className: "hint" }, nodes.length ? `On ${nodes.join(", ")}. ` : "", remedy))));
}

/** It has its own loop, since it may wait for a frozen node. An unchanged report stays, so that it can be copied. */
async function watchHealth(shown = "") {
  if (!document.hidden) {
    const report = await ask("/api/doctor")
      .catch((error) => ({ survives: null, verdict: `The check failed: ${error.message}`, findings: [] }));
    if (JSON.stringify(report) !== shown) showHealth(report);
    shown = JSON.stringify(report);
  }
  setTimeout(watchHealth, EVERY_MS, shown);
}

place("add").onclick = () => add(cluster);
place("each-group").onchange = () => refresh().catch(() => {});
place("find-keys").onclick = findKeys;
place("find-hot").onclick = findHotKeys;
whenDone(() => refresh().catch(() => {}));
watch();
watchHealth();
