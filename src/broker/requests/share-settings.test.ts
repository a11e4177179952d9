import assert from "node:assert/strict"
import { test } from "node:test"
import { configKey, emptyImage, type MetadataImage, resourceTypes } from "../metadata/image.js"
import { ConfigView } from "./config-view.js"
import { shareSettings } from "./share-settings.js"

function world(file: Record<string, string> = {}) {
  let image: MetadataImage = emptyImage
  const configs = new ConfigView(1, new Map(Object.entries(file)), () => image)
  const set = (groupId: string, values: Record<string, string>) => {
    const own = new Map(Object.entries(values))
    image = { ...image, configs: image.configs.set(configKey(resourceTypes.group, groupId), own) }
  }
  return { configs, set, of: shareSettings(configs, () => image) }
}

test("a share group has the broker's settings until it has its own", () => {
  const { of, set } = world({ "group.share.delivery.count.limit": "7" })
  const usual = {
    lockMs: 30_000,
    deliveryLimit: 7,
    maxLocks: 2000,
    renewEnabled: true,
    queue: undefined,
    isolation: "read_uncommitted",
    offsetReset: { type: "latest" },
  }
  assert.deepEqual(of("jobs"), usual)
  set("jobs", {
    "share.record.lock.duration.ms": "20000",
    "share.delivery.count.limit": "3",
    "share.partition.max.record.locks": "500",
    "share.renew.acknowledge.enable": "false",
    "share.isolation.level": "read_committed",
    "share.auto.offset.reset": "by_duration:PT1H30M",
  })
  assert.deepEqual(of("jobs"), {
    lockMs: 20_000,
    deliveryLimit: 3,
    maxLocks: 500,
    renewEnabled: false,
    queue: undefined,
    isolation: "read_committed",
    offsetReset: { type: "duration", durationMs: 5_400_000 },
  })
  assert.deepEqual(of("other"), usual)
  set("jobs", { "share.auto.offset.reset": "earliest" })
  assert.deepEqual(of("jobs"), { ...usual, offsetReset: { type: "earliest" } })
})

test("a value outside the broker's limits is refused, and one that is stored already becomes the limit", () => {
  const { of, set, configs } = world()
  assert.equal(
    configs.rules.problem(resourceTypes.group, "share.delivery.count.limit", "11"),
    "share.delivery.count.limit must be in the range 2 to 10 inclusive.",
  )
  set("jobs", { "share.record.lock.duration.ms": "1000", "share.partition.max.record.locks": "9000" })
  assert.deepEqual([of("jobs").lockMs, of("jobs").maxLocks], [15_000, 4000])
})

test("the session of a group must be longer than its heartbeat interval", () => {
  const { configs } = world({ "group.share.min.session.timeout.ms": "1000" })
  const conflict = (timeout: string) =>
    configs.rules.conflict(resourceTypes.group, new Map([["share.session.timeout.ms", timeout]]), new Map())
  assert.equal(conflict("5000"), "share.session.timeout.ms must be greater than share.heartbeat.interval.ms")
  assert.equal(conflict("5001"), undefined)
})
