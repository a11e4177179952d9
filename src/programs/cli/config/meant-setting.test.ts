import assert from "node:assert/strict"
import { test } from "node:test"
import { meantSetting } from "./meant-setting.js"

test("a misspelt setting gets the closest name, and a known one no hint", () => {
  assert.equal(meantSetting("topic", "retention.mss"), "; did you mean retention.ms?")
  assert.equal(meantSetting("topic", "min.insync.replicas"), "")
  assert.equal(meantSetting("broker-logger", "retention.ms"), "")
})

test("a setting of another kind of resource is named with that kind", () => {
  const hint = (type: "topic" | "group", name: string) => meantSetting(type, `errors.deadletterqueue.${name}`)
  assert.equal(hint("topic", "topic.name"), " for topics; it is a setting of groups")
  assert.equal(hint("group", "group.enable"), " for groups; it is a setting of topics")
  assert.equal(hint("group", "topic.name.prefix"), " for groups; it is a setting of brokers")
})

test("the name of a topic's setting at a broker, and the other way round, still gets the similar name", () => {
  assert.match(meantSetting("broker", "retention.ms"), /did you mean log\.retention\.ms\?$/)
  assert.match(meantSetting("topic", "log.retention.ms"), /did you mean retention\.ms\?$/)
})
