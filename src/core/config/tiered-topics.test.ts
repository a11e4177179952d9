import assert from "node:assert/strict"
import { test } from "node:test"
import { tieredTopicConflict } from "./tiered-topics.js"

const valuesOf = (text: string) => new Map(text.split(" ").map((pair) => pair.split("=") as [string, string]))
const enabled = "remote.log.storage.system.enable=true"
const tiered = "remote.storage.enable=true"

const conflict = (broker: string, next: string, previous = "") =>
  tieredTopicConflict(
    { dynamicBroker: new Map(), dynamicDefaultBroker: new Map(), static: valuesOf(broker) },
    valuesOf(next),
    valuesOf(previous),
  ) ?? "valid"

test("a tiered topic is not compacted, and its local retention is within the total one", () => {
  for (const [settings, message] of [
    ["cleanup.policy=", /valid$/],
    ["cleanup.policy=delete,compact", /only supports topics with cleanup.policy=delete/],
    ["retention.ms=-1 local.retention.ms=-1 local.retention.bytes=5", /valid$/],
    ["local.retention.ms=-1", /must not be -1 as retention.ms value is set as 604800000/],
    ["retention.bytes=4 local.retention.bytes=5", /local.retention.bytes: Value must not be more than/],
    ["remote.log.copy.disable=true local.retention.ms=5", /`local.retention.ms` and `retention.ms` must be/],
    ["remote.log.copy.disable=true local.retention.ms=5 retention.ms=5", /valid$/],
  ] as const)
    assert.match(conflict(enabled, `${tiered} ${settings}`), message)
  assert.match(conflict(`${enabled} log.cleanup.policy=compact`, tiered), /only supports/)
  assert.equal(conflict(enabled, "local.retention.ms=-1"), "valid")
})

test("tiered storage of a topic ends only together with the deletion of its remote data", () => {
  assert.match(conflict(enabled, "", tiered), /invalid to disable/)
  assert.equal(conflict(enabled, "remote.log.delete.on.disable=true", tiered), "valid")
})

test("without the node's setting no topic becomes tiered, and a separate controller says that it lacks it", () => {
  assert.match(conflict("", "remote.storage.enable=TRUE"), /disabled in the broker.*storage\.$/)
  assert.match(conflict("process.roles=controller", tiered), /The controllers need/)
})

test("without the node's setting a tiered topic can be changed, but gets no new conflict", () => {
  const old = `${tiered} local.retention.ms=-1`
  assert.equal(conflict("", `${old} segment.ms=5`, old), "valid")
  assert.match(conflict("", `${old} cleanup.policy=compact`, old), /only supports/)
})
