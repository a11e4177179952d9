import assert from "node:assert/strict"
import { readFileSync } from "node:fs"
import { test } from "node:test"
import type { ProblemKind } from "../../../client/admin/diagnosis/health.js"

const rules = new Map(
  [...readFileSync("dashboards/alerts.yml", "utf8").matchAll(/alert: (\w+).*?expr: ([^\n]*)/gs)].map(
    ([, name, expression]) => [name!, expression!],
  ),
)

/** A new kind of problem does not compile without its alert. */
const alertOf: Record<ProblemKind | "silent-broker", string> = {
  "no-quorum": "OttlaNoController",
  leaderless: "OttlaOfflinePartitions",
  "under-min-isr": "OttlaUnderMinIsr",
  "fenced-broker": "OttlaNodeAbsent",
  "quorum-lag": "OttlaNodeAbsent",
  "under-replicated": "OttlaUnderReplicated",
  "silent-broker": "OttlaNodeDown",
}

test("each problem that health reports has an alert, and so has each kind and level of conditions", () => {
  for (const [kind, alert] of Object.entries(alertOf)) assert.ok(rules.has(alert), kind)
  assert.equal(rules.get("OttlaResourceNearItsEnd"), "ottla_condition >= 1")
  assert.equal(rules.get("OttlaResourceEnded"), "ottla_condition == 2")
})

test("no alert rule has a limit of its own, which could differ from that of health", () => {
  for (const [name, expression] of rules)
    for (const number of expression.replace(/\b\d+m\b/g, "").match(/\b\d[\d.e]*/g) ?? [])
      assert.match(number, /^[012]$/, name)
})
