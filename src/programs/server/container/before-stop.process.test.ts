import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { test } from "node:test"

const hook = new URL("../../../../../deploy/helm/ottla/files/before-stop.mjs", import.meta.url)

/** Runs the chart's hook without a network. In its first round, `step` fails with `error`. */
function roundsAfter(step: "lookup" | "fetch", error: object): number {
  const script = `
    let rounds = 0
    const answer = (step, value) => step === "${step}" && rounds === 1 ? Promise.reject(${JSON.stringify(error)}) : value
    require("node:dns/promises").lookup = async () => (rounds++, answer("lookup", [{ address: "pod" }]))
    require("node:timers/promises").setTimeout = async () => {}
    globalThis.fetch = async () => answer("fetch", { text: async () => "ottla_under_replicated_partitions 0" })
    process.on("exit", () => console.log(String(rounds)))
    import("${hook}")`
  return Number(spawnSync(process.execPath, ["-e", script, "hook", "60"], { encoding: "utf8" }).stdout)
}

test("a pod does not stop while DNS fails or a leader is too busy to report its replicas", () => {
  assert.deepEqual(
    [roundsAfter("lookup", { code: "EAI_AGAIN" }), roundsAfter("fetch", { name: "TimeoutError" })],
    [2, 2],
  )
})

test("a pod waits neither for an uninstalled cluster nor for the metrics of a stopped pod", () => {
  assert.deepEqual([roundsAfter("lookup", { code: "ENOTFOUND" }), roundsAfter("fetch", { name: "TypeError" })], [1, 1])
})
