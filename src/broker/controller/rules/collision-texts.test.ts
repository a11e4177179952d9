import assert from "node:assert/strict"
import { test } from "node:test"
import { collidesInCase, collidesInSeparators, withoutHiddenTopic } from "./collision-texts.js"

test("each refusal of a colliding name has the other topic only if the user may see it", () => {
  for (const message of [collidesInSeparators("pay_roll", "pay.roll"), collidesInCase("Pay.roll", "pay.roll")]) {
    assert.equal(
      withoutHiddenTopic(message, (topic) => topic === "pay.roll"),
      message,
    )
    assert.doesNotMatch(
      withoutHiddenTopic(message, () => false),
      /pay\.roll/,
    )
  }
})
