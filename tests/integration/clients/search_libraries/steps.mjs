// Runs a program's steps as ../search_libraries_test.py names them.
import { createInterface } from "node:readline";
import { format, inspect } from "node:util";

export const url = process.env.REDIS_URL;

export async function serve(steps) {
  // Some libraries log an error of the server and carry on.
  const logged = [];
  console.error = (...words) => logged.push(format(...words));
  for await (const name of createInterface({ input: process.stdin })) {
    await steps[name]().catch((error) => logged.push(inspect(error)));
    console.log(JSON.stringify(logged.splice(0).join("\n")));
  }
  process.exit();
}
