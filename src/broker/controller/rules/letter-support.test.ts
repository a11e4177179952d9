import assert from "node:assert/strict"
import { test } from "node:test"
import { kafkaLetterSettings } from "../../../core/config/kafka-letters.js"
import { resourceTypes } from "../../metadata/image.js"
import { supportedFeatures } from "../../requests/features.js"
import { ClusterTest } from "./fixtures/cluster-test.js"
import { letterSupportProblem, letterSupportWarning } from "./letter-support.js"

const current = supportedFeatures.map((feature) => ({ ...feature }))
const earlier = current.map((each) =>
  each.name === "share.version" ? { ...each, maxSupportedVersion: 1 as const } : each,
)
const named = new Map([[kafkaLetterSettings.topic, "dlq.jobs"]])

test("a group gets a dead-letter topic only when all brokers know the setting, and can always lose it", () => {
  const t = new ClusterTest()
  t.register(1, { features: current })
  t.register(2, { features: earlier })
  assert.match(letterSupportProblem(t.image, named, new Map())!, /broker 2 has an earlier version/)
  assert.equal(letterSupportProblem(t.image, named, named), undefined)
  assert.equal(letterSupportProblem(t.image, new Map(), named), undefined)
  t.register(2, { features: current })
  assert.equal(letterSupportProblem(t.image, named, new Map()), undefined)
})

test("a broker of an earlier version can return while a group has the setting, with a warning", () => {
  const t = new ClusterTest()
  const broker = { brokerId: 1, features: earlier }
  assert.equal(letterSupportWarning(t.image, broker), undefined)
  const value = {
    resourceType: resourceTypes.group,
    resourceName: "g",
    name: kafkaLetterSettings.topic,
    value: "dlq.g",
  }
  t.apply([{ type: "ConfigRecord", value }])
  assert.match(letterSupportWarning(t.image, broker)!, /records of the group g without a dead letter/)
  assert.ok("ok" in t.register(1, { features: earlier }))
})
