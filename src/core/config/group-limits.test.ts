import assert from "node:assert/strict"
import { test } from "node:test"
import { groupOverrideProblem, limitedGroupValue } from "./group-limits.js"
import { loadServerConfig } from "./server-config.js"

const errorsOf = (overrides: Record<string, string>): readonly string[] => loadServerConfig({ overrides }).errors

test("contradicting settings of groups are refused with both names", () => {
  const cases: { overrides: Record<string, string>; names: string[] }[] = [
    {
      overrides: { "group.consumer.heartbeat.interval.ms": "3000" },
      names: ["group.consumer.min.heartbeat.interval.ms", "group.consumer.heartbeat.interval.ms"],
    },
    {
      overrides: { "group.consumer.session.timeout.ms": "70000" },
      names: ["group.consumer.session.timeout.ms", "group.consumer.max.session.timeout.ms"],
    },
    {
      overrides: { "group.consumer.assignment.interval.ms": "20000" },
      names: ["group.consumer.assignment.interval.ms", "group.consumer.max.assignment.interval.ms"],
    },
    {
      overrides: { "group.consumer.min.session.timeout.ms": "1000", "group.consumer.session.timeout.ms": "5000" },
      names: ["group.consumer.heartbeat.interval.ms", "group.consumer.session.timeout.ms"],
    },
    { overrides: { "group.consumer.assignors": "uniform,sticky" }, names: ["group.consumer.assignors", "sticky"] },
    {
      overrides: { "group.coordinator.rebalance.protocols": "consumer" },
      names: ["group.coordinator.rebalance.protocols"],
    },
    {
      overrides: { "group.share.record.lock.duration.ms": "1000" },
      names: ["group.share.min.record.lock.duration.ms", "group.share.record.lock.duration.ms"],
    },
    {
      overrides: { "group.share.max.share.sessions": "100" },
      names: ["group.share.max.size", "group.share.max.share.sessions"],
    },
    { overrides: { "group.share.assignors": "range" }, names: ["group.share.assignors", "range"] },
    { overrides: { "offsets.topic.compression.codec": "5" }, names: ["offsets.topic.compression.codec"] },
  ]
  for (const { overrides, names } of cases) {
    const errors = errorsOf(overrides)
    assert.equal(errors.length, 1, JSON.stringify(overrides))
    for (const name of names) assert.ok(errors[0]!.includes(name), errors[0])
  }
})

test("class names of Kafka's assignors are accepted as names of assignors", () => {
  assert.deepEqual(
    errorsOf({ "group.consumer.assignors": "org.apache.kafka.coordinator.group.assignor.RangeAssignor, uniform" }),
    [],
  )
})

test("shorter timeouts are possible if their lower limits allow it", () => {
  assert.deepEqual(
    errorsOf({
      "group.consumer.min.session.timeout.ms": "6000",
      "group.consumer.session.timeout.ms": "6000",
      "group.consumer.min.heartbeat.interval.ms": "1000",
      "group.consumer.heartbeat.interval.ms": "1000",
    }),
    [],
  )
})

test("the setting of a group stays within the broker's limits", () => {
  const limits: Record<string, number> = {
    "group.consumer.min.session.timeout.ms": 45000,
    "group.consumer.max.session.timeout.ms": 60000,
  }
  const limit = (name: string) => limits[name]!
  const name = "consumer.session.timeout.ms"
  for (const value of [44999, 60001])
    assert.equal(
      groupOverrideProblem(name, value, limit),
      "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive.",
    )
  assert.equal(groupOverrideProblem(name, 45000, limit), undefined)
  assert.equal(groupOverrideProblem("share.auto.offset.reset", Number.NaN, limit), undefined)
  assert.deepEqual(
    [1, 50000, 90000].map((value) => limitedGroupValue(name, value, limit)),
    [45000, 50000, 60000],
  )
})
