import assert from "node:assert/strict"
import { test } from "node:test"
import { errorOf, inAdminWorld } from "./fixtures/admin-world.js"

const place = { topic: "t", partition: 0 }
const wrongPlaces = [
  5,
  new Date(5),
  "lastest",
  "toString",
  null,
  {},
  { timestamp: null },
  { timestamp: NaN },
] as never[]

test("a wrong position is refused with the right forms, and is not taken as the start", () =>
  inAdminWorld(async (_t, admin, client) => {
    const consumer = client.consumer({ partitions: [place] })
    for (const at of wrongPlaces) {
      assert.match(
        await errorOf(admin.listOffsets([{ ...place, at }])),
        /^INVALID_CONFIG: at: .*"latest".*{ timestamp }/,
      )
      assert.throws(() => consumer.seek("t", 0, at), /ConfigError: seek: .*bigint.*{ timestamp }/)
      assert.throws(() => client.consumer({ topics: ["t"], from: at }), /ConfigError: from: .*{ timestamp }/)
      assert.throws(() => client.consumer({ topics: ["t"], until: at }), /ConfigError: until: .*{ timestamp }/)
    }
  }))

test("an offset that is no whole number is refused, and is not taken as 0", () =>
  inAdminWorld(async (_t, admin) => {
    for (const offset of ["lastest", undefined, null, new Date(5), { timestamp: 5 }] as never[]) {
      const offsets = [{ ...place, offset }]
      assert.match(await errorOf(admin.deleteRecords([{ ...place, before: offset }])), /^INVALID_CONFIG: before: /)
      assert.match(await errorOf(admin.alterGroupOffsets("g", offsets)), /^INVALID_CONFIG: offset: /)
      assert.match(await errorOf(admin.alterShareGroupOffsets("s", offsets)), /^INVALID_CONFIG: offset: /)
    }
  }))

test("an unknown type or operation is refused, and is not taken as the first one", () =>
  inAdminWorld(async (_t, admin) => {
    const wrong = "remove" as never
    const changes = [{ name: "cleanup.policy", operation: wrong, value: "compact" }]
    for (const call of [
      () => admin.incrementalAlterConfigs([{ type: "topic", name: "t", changes }]),
      () => admin.incrementalAlterConfigs([{ type: wrong, name: "t", changes: [] }]),
      () => admin.describeConfigs([{ type: wrong, name: "t" }]),
      () => admin.listConfigResources([wrong]),
      () => admin.electLeaders([place], { type: wrong }),
      () => admin.updateFeatures([{ name: "group.version", level: 1, type: wrong }]),
    ])
      assert.match(await errorOf(call()), /^INVALID_CONFIG: (type|operation): 'remove' is not one of /)
  }))
