/**
 * Builds the response to a request with several items, some of which have failed.
 *
 * Its status is an error, so that no caller takes it for a success. HTTP libraries do not repeat a request with this
 * status, which would carry out the other items twice.
 */
import * as v from "valibot"
import { Problem, type ProblemInput, problemSchema } from "../../core/http/problem.js"
import { type Answer, plainProblem } from "../../core/http/route.js"
import type { SimpleAnswer } from "../../core/http/simple-requests.js"

export const partialStatus = 422

interface Result {
  readonly status: number
  readonly error?: { readonly detail: string } | undefined
}

/** `list`: the field of the request that has the items. At least one result has an error. */
export function partialAnswer(
  list: string,
  results: readonly Result[],
  advice: Pick<ProblemInput, "remedy" | "stored">,
): SimpleAnswer {
  const failed = results.filter(({ error }) => error !== undefined)
  const problem = new Problem({
    status: partialStatus,
    slug: "partly-failed",
    title: "A part of the request has failed",
    field: `${list}.${results.indexOf(failed[0]!)}`,
    detail: `${failed.length} of ${results.length} ${list} have failed. The first: ${failed[0]!.error!.detail}`,
    ...advice,
  })
  return { ...plainProblem(problem), body: JSON.stringify({ ...problem.body, results }) }
}

/** Declares that response. `title` is the name of its type in generated clients. */
export const partialAnswerOf = (title: string, result: v.GenericSchema, description: string): Answer => ({
  description,
  contentTypes: ["application/problem+json"],
  schema: v.pipe(
    v.strictObject({
      ...problemSchema.entries,
      results: v.pipe(
        v.optional(v.array(result)),
        v.description("One for each item, in their order. Those with `error` have failed."),
      ),
    }),
    v.title(title),
  ),
})
