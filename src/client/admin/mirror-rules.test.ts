import assert from "node:assert/strict"
import { test } from "node:test"
import { mirrorText } from "../../core/config/mirror-configs.js"
import {
  copiedSettings,
  groupFilter,
  matching,
  ownedSettings,
  patternsOf,
  settingChanges,
  topicFilter,
} from "./mirror-rules.js"

test("a pattern matches whole names, and a list keeps the comma of a count", () => {
  const patterns = patternsOf(" orders, eu\\..{1,3} ,,logs-.*")
  assert.deepEqual(patterns, ["orders", "eu\\..{1,3}", "logs-.*"])
  const names = ["orders", "orders2", "eu.de", "eu.west", "logs-", "my-logs-1"]
  assert.deepEqual(names.filter(matching(patterns)), ["orders", "eu.de", "logs-"])
})

test("wrong and expensive patterns are refused with the reason", () => {
  assert.throws(() => matching(["*"]), /Write \.\* for any text/)
  assert.throws(() => matching(["(a{100}){100}"]), /too expensive/)
})

test("internal topics are never mirrored, topics of vendors by name only, and schemas like other topics", () => {
  const topics = ["__consumer_offsets", "a.checkpoints.internal", "mm2-offsets.a.internal", "_confluent-metrics"]
  assert.deepEqual([...topics, "_schemas", "a", "b"].filter(topicFilter([".*"], ["b"])), ["_schemas", "a"])
  assert.deepEqual(topics.filter(topicFilter(topics)), ["_confluent-metrics"])
})

test("groups of console consumers are left out unless the exclusions are replaced", () => {
  const groups = ["billing", "console-consumer-1", "connect-s3"]
  const byDefault = groupFilter(".*", mirrorText(new Map(), "mirror.groups.exclude"))
  assert.deepEqual(groups.filter(byDefault), ["billing", "connect-s3"])
  assert.deepEqual(groups.filter(groupFilter("con.*", "")), ["console-consumer-1", "connect-s3"])
})

test("retention is copied even as a default, and settings of replication never", () => {
  const wanted = copiedSettings([
    { name: "retention.ms", value: "-1", source: "static-broker" },
    { name: "segment.ms", value: "5", source: "default" },
    { name: "compression.type", value: "zstd", source: "topic" },
    { name: "min.insync.replicas", value: "3", source: "topic" },
  ])
  assert.deepEqual(wanted, { "retention.ms": "-1", "compression.type": "zstd" })
  const current = new Map(Object.entries({ "compression.type": "zstd", "segment.ms": "9", "min.insync.replicas": "2" }))
  assert.deepEqual(settingChanges(wanted, current), [
    { name: "retention.ms", value: "-1" },
    { name: "segment.ms", operation: "delete" },
  ])
  assert.deepEqual(settingChanges(wanted, current, ownedSettings(matching(["retention.*", "segment.*"]))), [])
})

test("a pattern selects the topics of users, however their names begin or end", () => {
  const topics = ["orders.replica", ".orders", "orders.internal"]
  assert.deepEqual(topics.filter(topicFilter([".*"])), topics)
})
