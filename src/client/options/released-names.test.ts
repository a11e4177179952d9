import assert from "node:assert/strict"
import { test } from "node:test"
import { checkedOptions } from "./option-names.js"
import { withReleasedNames } from "./released-names.js"

test("present names become the released ones, and texts become milliseconds", () => {
  const given = { group: "g", sessionTimeout: "1m 30s", maxWait: 250, heartbeatIntervalMs: 100, maxBlock: Infinity }
  assert.deepEqual(checkedOptions("consumer of a group", given), {
    groupId: "g",
    sessionTimeoutMs: 90_000,
    maxWaitMs: 250,
    heartbeatIntervalMs: 100,
    maxBlockMs: Infinity,
  })
  assert.deepEqual(withReleasedNames("stream application", { group: "g", timeout: "2s", requestTimeout: "1s" }), {
    applicationId: "g",
    functionTimeoutMs: 2000,
    requestTimeoutMs: 1000,
  })
})

test("a present name wins over a default with the released name", () => {
  assert.deepEqual(withReleasedNames("producer", { lingerMs: 0, linger: "5ms" }), { lingerMs: 5 })
})

test("a mistake is refused with the name that the program has used", () => {
  for (const [given, message] of [
    [{ maxWait: "soon" }, /^ConfigError: maxWait: "soon" is not a duration/],
    [{ maxWaitMs: "5s" }, /^ConfigError: maxWaitMs: .* For a text, use maxWait$/],
    [{ group: "a", groupId: "b" }, /^ConfigError: groupId: it is the earlier name of group/],
  ] as const)
    assert.throws(() => checkedOptions("consumer of a group", given), message)
})

test("the list of options in an error has only the present names", () => {
  assert.throws(() => checkedOptions("retry", { pause: 1 }), /Its options are attempts, delay, maxDelay, when$/)
})
