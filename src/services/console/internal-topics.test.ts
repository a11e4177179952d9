import assert from "node:assert/strict"
import { test } from "node:test"
import { isOttlaTopic } from "./internal-topics.js"

test("the topics with Ottla's state are internal, and dead letters belong to the user", () => {
  const own = ["_schemas", "_ottla_sql", "__ottla-mirrors", "shop-sums-changelog", "shop-by-id-repartition"]
  own.push("shop-ottla-codecs", "mails.redriven.jobs", "mails.redrive-progress")
  const users = ["orders", "orders-changelog", "_orders", "mails.dead-letters", "_ottla_x.dead-letters"]
  assert.deepEqual([...own, ...users].filter(isOttlaTopic), own)
})
