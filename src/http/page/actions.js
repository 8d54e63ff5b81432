// Adding, draining, replacing and forgetting nodes: first what will move, then a person's word, then a POST.
import { bytes, element, table } from "/charts.js";

const dialog = /** @type {HTMLDialogElement} */ (document.getElementById("dialog"));
const confirm = /** @type {HTMLButtonElement} */ (document.getElementById("confirm"));
const problem = document.getElementById("dialog-problem");
document.getElementById("cancel").onclick = () => dialog.close();

export async function ask(path, fields = {}) {
  const answer = await fetch(`${path}?${new URLSearchParams(fields)}`);
  return read(answer);
}

async function read(answer) {
  const text = await answer.text();
  if (answer.headers.get("Content-Type") !== "application/json") throw new Error(text.trim());
  const body = JSON.parse(text);
  if (!answer.ok) throw new Error(body.error.replace(/^ERR /, ""));
  return body;
}

export async function change(path, fields) {
  const token = /** @type {HTMLMetaElement} */ (document.querySelector("meta[name=torc-token]")).content;
  return read(await fetch(path, { method: "POST", headers: { "X-Torc-Token": token }, body: new URLSearchParams(fields) }));
}

/** Opens the dialog. `act` runs when the person confirms; null: there's nothing to confirm. */
function open(title, content, verb, act) {
  document.getElementById("dialog-title").textContent = title;
  document.getElementById("dialog-text").replaceChildren(...content);
  document.getElementById("cancel").textContent = act ? "Cancel" : "Close";
  problem.textContent = "";
  confirm.hidden = !act;
  confirm.disabled = false;
  confirm.textContent = verb;
  confirm.form.onsubmit = async (event) => {
    event.preventDefault();
    confirm.disabled = true;
    problem.textContent = "";
    try {
      await act();
      dialog.close();
      dialog.dispatchEvent(new Event("done"));
    } catch (error) {
      problem.textContent = error.message;
      confirm.disabled = false;
    }
  };
  if (!dialog.open) dialog.showModal();
}

/** The plan in words and as a table. `bytesPerSlot`: what one copy of one slot takes, as far as is known.
 * The node refuses to plan a change that would take a majority away. */
async function plan(cluster, fields) {
  const planned = await ask("/api/plan", fields);
  const size = (slots) => (slots ? bytes(slots * cluster.bytesPerSlot) : "nothing");
  const percent = (slots) => Math.round((slots * 100) / 16384);
  const name = (id) => (id === "new" ? "the new node" : cluster.names.get(id) ?? id);
  const rows = planned.members.map((member) =>
    [name(member.id), `${percent(member["slots-held"])} → ${percent(member["slots-then"])} %`, size(member["slots-received"])]);
  const absent = planned.members.filter((member) =>
    member["slots-received"] && member.id !== "new" && !cluster.alive.includes(member.id));
  const caveat = absent.length ? ` The move waits for ${absent.map((member) => name(member.id)).join(", ")} to come back.` : "";
  return [element("p", {}, `Estimated data to move: ${size(planned["slots-moved"])}. The cluster keeps serving clients.${caveat}`),
    table([["Node", "address"], ["Slots", "number"], ["Receives", "number"]], rows)];
}

async function openPlanned(title, before, cluster, fields, after, verb, act) {
  try {
    open(title, [...before, ...(await plan(cluster, fields)), ...after], verb, act);
  } catch (error) {
    open(title, [element("p", {}, `This can't be done now: ${error.message}.`)], "", null);
  }
}

export function drain(cluster, node) {
  const after = element("p", {}, "Keep the node running until it has left the ring and delivered its hints. " +
    "Then stop it and choose Forget on its card.");
  return openPlanned(`Drain ${node.client}?`, [], cluster, { kind: "leave", node: node.id }, [after], "Drain node",
    () => change("/api/drain", { node: node.id }));
}

export function add(cluster) {
  const host = element("input", { name: "host", required: true, autocomplete: "off", placeholder: "10.0.0.4" });
  const port = element("input", { name: "port", required: true, inputMode: "numeric", value: "6379", size: 6 });
  const before = [
    element("p", {}, "Start torc-server on the new machine with cluster-enabled yes and the same cluster-secret and " +
      "requirepass, then enter its address. Set its cluster-seeds once it has joined."),
    element("label", {}, "Address", host), element("label", {}, "Port", port)];
  const after = element("p", { className: "hint" }, "The estimate assumes the same rack and vnodes as the node that serves this page.");
  return openPlanned("Add a node", before, cluster, { kind: "join" }, [after], "Add node", () =>
    change("/api/meet", { host: host.value.trim(), port: port.value.trim() }));
}

export function replace(cluster, node) {
  const command = `torc-server --dir /data --cluster-enabled yes --cluster-seeds ${cluster.seeds.join(",")} ` +
    `--cluster-replace ${node.id}`;
  const after = [element("p", {}, "Run this command with an empty data directory, adding your own options " +
    "(port, requirepass, cluster-secret). The new node then replaces this one automatically:"), element("pre", {}, command)];
  return openPlanned(`Replace ${node.client}`, [], cluster, { kind: "replace", node: node.id }, after, "", null);
}

export function forget(cluster, node) {
  const text = `All nodes will remove ${node.client} from their member lists. Data that only this node holds is not handed over.`;
  open(`Forget ${node.client}?`, [element("p", {}, text)], "Forget node", async () => {
    for (const at of cluster.alive) if (at !== node.id) await change("/api/forget", { node: node.id, at });
  });
}

export function whenDone(then) {
  dialog.addEventListener("done", then);
}
