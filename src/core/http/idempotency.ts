/** Checks the header Idempotency-Key, and has the problems about it. `gateway/keys/` carries out its requests. */
import * as v from "valibot"
import { badField, Problem } from "./problem.js"

export const idempotencyKeyLengthMax = 255
export const idempotencyKeySchema = v.pipe(v.string(), v.minLength(1), v.maxLength(idempotencyKeyLengthMax))

/** Errors: Problem. */
export function checkKey(key: string): void {
  if (v.is(idempotencyKeySchema, key)) return
  const remedy = `write 1 to ${idempotencyKeyLengthMax} characters`
  throw badField("header Idempotency-Key", "it is empty or too long", remedy)
}

export const otherBody = (): Problem =>
  new Problem({
    status: 422,
    slug: "idempotency-key-reused",
    title: "The key was used for another request",
    field: "header Idempotency-Key",
    detail: "the key was used with another body",
    remedy: "use a new key for each different request",
  })

export const tooManyKeys = (where: string): Problem =>
  new Problem({
    status: 429,
    slug: "too-many",
    title: "Too many requests",
    field: "header Idempotency-Key",
    detail: `the memory for idempotency keys is used up in ${where}`,
    remedy: "try again later with the same key; keys expire after ten minutes",
    kafka: "THROTTLING_QUOTA_EXCEEDED",
    retriable: true,
  })
