import assert from "node:assert/strict"
import { test } from "node:test"
import { aboutOption, AuthenticationError, ClientError, optionError } from "../../client/errors.js"
import { limitOption, parseBootstrap } from "../../client/options/options.js"
import { reasonOf } from "./session.js"

const hasReason = (reason: RegExp) => (error: unknown) => reason.test(reasonOf(error))

test("an error about an option names the flag", () => {
  assert.throws(() => parseBootstrap("a:b"), hasReason(/^--bootstrap-server: "a:b" is not an address/))
  assert.throws(() => limitOption("retry.attempts", 0, 5, 1), hasReason(/^--attempts: 0 is not a whole number/))
  assert.equal(reasonOf(optionError("registry", "give a token")), "--registry: give a token")
  const missing = new ClientError("X", "the topic deadLetterTopic is missing. Name another in deadLetterTopic", false)
  assert.equal(
    reasonOf(aboutOption("deadLetterTopic", missing)),
    "the topic deadLetterTopic is missing. Name another in --dead-letter-topic",
  )
})

test("an option without a flag keeps its name", () => {
  assert.equal(reasonOf(optionError("linger", "too long")), "linger: too long")
})

test("an error about missing security says where to configure it", () => {
  const error = new AuthenticationError("TLS_FAILED", "a:1 requires TLS, but TLS is not configured")
  assert.equal(reasonOf(error), `${error.message}; set security.protocol in the file of --command-config`)
})
