// Starts the server that TORC_SERVER names on a free port, with its own data directory.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createConnection, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

/** A connection to it stays open, so that nobody but a server who asks for it gets the port (see harness/ports.py). */
export async function freePort() {
  const probe = createServer();
  await once(probe.listen(0, "127.0.0.1"), "listening");
  const { port } = probe.address();
  createConnection(port, "127.0.0.1").unref();
  const [accepted] = await once(probe, "connection");
  accepted.unref();
  probe.close();
  return port;
}

function answersPing(port) {
  return new Promise((resolve) => {
    const socket = createConnection(port, "127.0.0.1", () => socket.write("PING\r\n"));
    socket.on("data", (data) => {
      resolve(data.toString() === "+PONG\r\n");
      socket.destroy();
    });
    socket.on("error", () => resolve(false));
  });
}

export async function startServer(...options) {
  const port = await freePort();
  const directory = await mkdtemp(join(tmpdir(), "torc-node-"));
  let child;
  async function start() {
    child = spawn(process.env.TORC_SERVER, ["--port", String(port), "--dir", directory, ...options], { stdio: "ignore" });
    for (let i = 0; i < 6000 && !(await answersPing(port)); ++i) await pause(10);
  }
  async function kill() {
    const gone = new Promise((resolve) => child.once("exit", resolve));
    child.kill("SIGKILL");
    await gone;
  }
  await start();
  return {
    port,
    /** As after a crash: killed, and started with what the log has. */
    async restart() {
      await kill();
      await start();
    },
    async stop() {
      await kill();
      await rm(directory, { recursive: true, force: true });
    },
  };
}
