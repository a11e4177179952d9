import * as v from "valibot"
import type { RecordMetadata } from "../../../client/record.js"
import { problemSchema } from "../../../core/http/problem.js"
import { storingProblem } from "../../../client/http-problems.js"
import { outputPartitionSchema } from "./payload.js"

const integer = v.pipe(v.number(), v.integer())
export const resultSchema = v.pipe(
  v.strictObject({
    index: integer,
    id: v.optional(v.string()),
    status: integer,
    partition: v.optional(outputPartitionSchema),
    offset: v.optional(integer),
    timestamp: v.optional(integer),
    error: v.optional(problemSchema),
  }),
  v.title("MessageResult"),
)

export type Place = Pick<RecordMetadata, "partition" | "timestamp"> & { readonly offset: number | bigint }

export function resultOf(
  index: number,
  id: string | undefined,
  stored: Place | undefined,
  error: unknown,
): v.InferOutput<typeof resultSchema> {
  const named = id === undefined ? {} : { id }
  if (stored !== undefined) {
    const { partition, offset, timestamp } = stored
    return { index, ...named, status: 200, partition, offset: Number(offset), timestamp }
  }
  const { status, body } = storingProblem(error)
  return { index, ...named, status, error: body }
}
